// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The members and links that a fault affects, and its duration.
struct FaultExtent {
    typealias Link = SimulationRecording.FaultSpan.Link

    var members: [MemberID] = []
    var links: [Link] = []
    /// The fault's duration: nil if it lasts until it is repaired, and zero if it is instantaneous.
    var lasting: Interval?
    /// True if the fault has no effect on a member that is down.
    var needsProcess = false
}

extension Fault {
    /// Returns the members and links that this fault affects if it is injected now, and its duration.
    /// - Parameters:
    ///   - members: All members of the group.
    ///   - leader: The member that ``FaultTarget/leader`` currently refers to.
    func extent(members: [MemberID], leader: MemberID) -> FaultExtent {
        func id(_ target: FaultTarget) -> MemberID {
            switch target {
            case .member(let id): id
            case .leader: leader
            }
        }
        let none = Interval(nanoseconds: 0)
        switch self {
        case .crash(let target, _, let time):
            return FaultExtent(members: [id(target)], lasting: time, needsProcess: true)
        case .crashAll(_, let time):
            return FaultExtent(members: members, lasting: time, needsProcess: true)
        case .pause(let target, let time), .stallDisk(let target, let time),
            .fillDisk(let target, _, let time), .slowDisk(let target, _, let time),
            .freezeClock(let target, let time), .wrongAddress(let target, _, let time):
            return FaultExtent(members: [id(target)], lasting: time)
        case .partition(let partition, let time), .flap(let partition, _, _, let time):
            let cuts = partition.cuts(among: members, resolving: id)
            return FaultExtent(
                links: cuts.map { .init(from: $0.from, to: $0.to) }, lasting: time)
        case .clog(let from, let to, let time), .slow(let from, let to, _, let time):
            return FaultExtent(links: [.init(from: id(from), to: id(to))], lasting: time)
        case .reset(let from, let to):
            return FaultExtent(links: [.init(from: id(from), to: id(to))], lasting: none)
        case .foreignCluster(let members, let time):
            return FaultExtent(members: members, lasting: time)
        case .fallReading: return FaultExtent(members: [leader], lasting: none)
        case .upgrade(let target, _, let time):
            return FaultExtent(members: [id(target)], lasting: time, needsProcess: true)
        // The timeline draws these faults as instants. For a disk failure, it is not known yet if
        // or when the failing operation runs.
        case .failDisk(let target, _, _, _), .stepClock(let target, _),
            .crashWriting(let target, _, _, _), .driftClock(let target, _),
            .damageDisk(let target, _), .wipe(let target, _), .startTwice(let target),
            .lie(let target), .transfer(let target, _), .changeMembers(let target, _, _, _, _):
            return FaultExtent(members: [id(target)], lasting: none)
        }
    }
}
