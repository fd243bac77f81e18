// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The shape of a network partition.
public enum Partition: Hashable, Sendable {
    /// A member can neither send to nor receive from any other.
    case isolate(FaultTarget)
    /// The given members and the remaining members cannot reach each other.
    case halves([MemberID])
    /// The network splits into two halves, except for one member that both halves can reach.
    case bridge([MemberID], over: FaultTarget)
    /// The members form a ring in id order, and each can reach only its two neighbors.
    case ring
    /// A member, usually the leader, can reach fewer members than a quorum, counting itself.
    ///
    /// It stays connected to as many of the `keeping` members as that allows. Those members can
    /// still reach all others.
    case quorumLoss(FaultTarget, keeping: [MemberID])
    /// A member can send but not receive.
    case deaf(FaultTarget)
    /// A member can receive but not send.
    case mute(FaultTarget)
    /// Frames from one member to another are lost; the other direction works.
    case oneWay(from: FaultTarget, to: FaultTarget)

    /// Returns the directed links that the partition cuts, each once, sorted by sender and
    /// receiver.
    /// - Parameters:
    ///   - members: All members, sorted by id.
    ///   - resolve: Returns the member that a target currently refers to.
    public func cuts(
        among members: [MemberID], resolving resolve: (FaultTarget) -> MemberID
    ) -> [(from: MemberID, to: MemberID)] {
        let isCut: (MemberID, MemberID) -> Bool
        switch self {
        case .isolate(let target):
            let member = resolve(target)
            isCut = { $0 == member || $1 == member }
        case .halves(let half): isCut = { half.contains($0) != half.contains($1) }
        case .bridge(let half, let target):
            let bridge = resolve(target)
            isCut = { half.contains($0) != half.contains($1) && $0 != bridge && $1 != bridge }
        case .ring: isCut = { !Self.areNeighbours($0, $1, in: members) }
        case .quorumLoss(let target, let keeping):
            let member = resolve(target)
            // Limit the peers that the member can still reach, so that it and they are at least one short of a quorum.
            let kept = keeping.filter { $0 != member && members.contains($0) }
                .prefix(max(0, members.count / 2 - 1))
            isCut = { ($0 == member && !kept.contains($1)) || ($1 == member && !kept.contains($0)) }
        case .deaf(let target):
            let member = resolve(target)
            isCut = { $1 == member }
        case .mute(let target):
            let member = resolve(target)
            isCut = { from, _ in from == member }
        case .oneWay(let from, let to):
            let pair = (resolve(from), resolve(to))
            isCut = { ($0, $1) == pair }
        }
        return members.flatMap { from in
            members.filter { $0 != from && isCut(from, $0) }.map { (from, $0) }
        }
    }

    private static func areNeighbours(
        _ a: MemberID, _ b: MemberID, in members: [MemberID]
    ) -> Bool {
        guard let first = members.firstIndex(of: a), let second = members.firstIndex(of: b) else {
            return false
        }
        let distance = abs(first - second)
        return distance == 1 || distance == members.count - 1
    }

    /// The coverage point for this shape of partition.
    var mark: SimulationMark {
        switch self {
        case .isolate: .isolated
        case .halves: .halved
        case .bridge: .bridged
        case .ring: .ringed
        case .quorumLoss: .leaderLostQuorum
        case .deaf: .deafened
        case .mute: .muted
        case .oneWay: .cutOneWay
        }
    }
}

extension Partition: CustomStringConvertible {
    /// A short description for the trace.
    public var description: String {
        switch self {
        case .isolate(let target): "isolate \(target)"
        case .halves(let half): "split \(half)"
        case .bridge(let half, let target): "split \(half) bridged by \(target)"
        case .ring: "ring"
        case .quorumLoss(let target, let keeping): "\(target) without quorum, keeping \(keeping)"
        case .deaf(let target): "\(target) deaf"
        case .mute(let target): "\(target) mute"
        case .oneWay(let from, let to): "cut \(from) → \(to)"
        }
    }
}
