// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The frequency and duration of each kind of fault.
public struct FaultProfile: Hashable, Sendable {
    /// The kinds of fault that a generated schedule can contain.
    public enum Kind: Hashable, Sendable, CaseIterable {
        /// One process is killed.
        case kill
        /// One machine loses power.
        case powerCut
        /// One process is shut down gracefully, or started a second time.
        case stop
        /// All members crash at once.
        case crashAll
        /// A process is paused.
        case pause
        /// One or more members are partitioned from the rest.
        case partition
        /// The link between two members fails in one direction.
        case oneWay
        /// Connections are reset.
        case reset
        /// The network splits into two halves that share one member.
        case bridge
        /// Each member can reach only its neighbors.
        case ring
        /// A member can reach some members, but not a quorum.
        case quorumLoss
        /// A member can send but not receive, or receive but not send.
        case oneWayIsolation
        /// A link or a member's connectivity goes down and up in quick succession.
        case flapping
        /// Traffic in one direction is held back.
        case clog
        /// A link is slow in one direction.
        case slowLink
        /// An address reaches the wrong member.
        case wrongAddress
        /// Addresses reach another cluster.
        case foreignCluster
        /// A follower with many missing entries, or many that no other member has, returns to a new
        /// leader.
        case gap
        /// Leaders fail one after another, and each returns while its successor leads.
        case leaderChurn
        /// A follower crashes twice in a row, while its leader cannot hear from it.
        case lapse
        /// A former leader returns with the longest log and is elected again. It is then deposed while it reads entries
        /// from disk for its followers.
        case setback
        /// A disk stalls.
        case diskStall
        /// A disk operation fails.
        case diskError
        /// A wall clock jumps.
        case clockStep
        /// A process is killed, or a machine loses power, during a log write.
        case crashWriting
        /// A member crashes repeatedly during startup.
        case restartStorm
        /// A member's data directory is erased.
        case wipe
        /// Bits flip on a disk.
        case rot
        /// A write is lost although it was acknowledged and synced.
        case lostWrite
        /// A write lands at the wrong location.
        case misdirectedWrite
        /// Part of a file becomes unreadable.
        case unreadable
        /// One read fails.
        case readError
        /// A disk is temporarily full.
        case diskFull
        /// A disk is temporarily slow.
        case diskSlow
        /// A clock runs fast or slow.
        case clockDrift
        /// A wall clock stops.
        case clockFreeze
        /// A member receives a message with an impossible value.
        case lie
        /// A leadership transfer is requested.
        case transfer
        /// A membership change is requested.
        case membership
        /// A member is upgraded, or occasionally downgraded.
        case upgrade
    }

    /// The average rate of each kind of fault, in the order in which the kinds are generated.
    public var rates: [Rate] = []
    /// One in this many targetable faults is aimed at the leader. Zero disables this.
    public var leaderOneIn: UInt64 = 2
    /// The number of members that may be lost permanently.
    public var budget = FaultBudget.minority
    /// The distribution of fault durations.
    public var lasting = Delay(.milliseconds(20), .milliseconds(2000), oddOneIn: 8, stretch: 3)

    /// The frequency of one kind of fault.
    public struct Rate: Hashable, Sendable {
        /// The kind of fault.
        public var kind: Kind
        /// The average number of faults per ten seconds.
        public var perTenSeconds: UInt64

        /// Creates a rate.
        public init(_ kind: Kind, perTenSeconds: UInt64) {
            self.kind = kind
            self.perTenSeconds = perTenSeconds
        }
    }

    /// Creates a profile without faults.
    public init() {}
}

extension FaultProfile {
    /// Generates a schedule of faults, in time order.
    /// - Parameters:
    ///   - members: The members that faults can affect.
    ///   - duration: The period during which faults occur.
    ///   - random: The generator that chooses the faults and their times.
    public func schedule(
        members: [MemberID], duration: Interval, random: SplitMix64
    ) -> [DatedFault] {
        var faults: [DatedFault] = []
        let victims = victims(among: members, random)
        for rate in rates where rate.perTenSeconds > 0 {
            // Each kind has its own random stream, so that changing one kind's rate does not shift the other kinds.
            var stream = random.split("\(rate.kind)")
            let mean = 10_000_000_000 / rate.perTenSeconds
            var time = stream.next(below: 2 * mean)
            while time < duration.nanoseconds {
                faults += draw(
                    rate.kind, at: Interval(nanoseconds: time), members, victims, &stream)
                time += 1 + stream.next(below: 2 * mean)
            }
        }
        // Sort by time. Faults with equal times keep the order in which their kinds were generated.
        return faults.enumerated()
            .sorted { ($0.element.time, $0.offset) < ($1.element.time, $1.offset) }
            .map(\.element)
    }

    private func draw(
        _ kind: Kind, at time: Interval, _ members: [MemberID], _ victims: [MemberID],
        _ random: inout SplitMix64
    ) -> [DatedFault] {
        if kind == .leaderChurn { return drawChurn(at: time, members, &random) }
        if kind == .lapse { return drawLapse(at: time, members, &random) }
        if kind == .setback { return drawSetback(at: time, members, &random) }
        if kind == .gap { return drawGap(at: time, members, &random) }
        guard let fault = drawShared(kind, members, &random) else {
            return drawMachine(kind, at: time, members, victims: victims, &random)
        }
        return [DatedFault(at: time, fault)]
    }

    private func drawShared(
        _ kind: Kind, _ members: [MemberID], _ random: inout SplitMix64
    ) -> Fault? {
        let time = lasting.draw(&random)
        let target = target(members, &random)
        switch kind {
        case .kill: return .crash(target, .kill, downFor: time)
        case .powerCut: return .crash(target, .powerCut(.draw(&random)), downFor: time)
        case .stop:
            guard random.next(below: 4) > 0 else { return .startTwice(target) }
            return .crash(target, .stop, downFor: time)
        case .crashAll:
            let crash: CrashKind =
                random.next(below: 2) == 0 ? .kill : .powerCut(.draw(&random))
            return .crashAll(crash, downFor: time)
        case .pause: return .pause(target, lasting: time)
        case .partition:
            guard members.count > 3, random.next(below: 2) == 0 else {
                return .partition(.isolate(target), lasting: time)
            }
            let half = members.filter { _ in random.next(below: 2) == 0 }
            return .partition(.halves(half), lasting: time)
        case .oneWay:
            let other = self.target(members, &random)
            return .partition(.oneWay(from: target, to: other), lasting: time)
        case .reset: return .reset(from: target, to: self.target(members, &random))
        case .bridge, .ring, .quorumLoss, .oneWayIsolation, .flapping, .clog, .slowLink,
            .wrongAddress, .foreignCluster:
            return drawNetworkFault(
                kind, target, self.target(members, &random), members, time, &random)
        case .diskStall: return .stallDisk(target, lasting: time)
        case .diskError:
            let operations: [SimulatedDisk.Operation] = [.write, .sync, .create, .rename]
            let operation = operations[Int(random.next(below: 4))]
            let isFull = operation == .write && random.next(below: 2) == 0
            return .failDisk(
                target, operation, isFull ? .noSpace : .inputOutput, downFor: time)
        case .clockStep:
            let step = Int64(random.next(below: 20_000)) - 10_000
            return .stepClock(target, milliseconds: step)
        case .crashWriting, .restartStorm, .wipe, .rot, .lostWrite, .misdirectedWrite,
            .unreadable, .readError, .diskFull, .diskSlow, .clockDrift, .clockFreeze,
            .leaderChurn, .lapse, .setback, .gap, .lie, .transfer, .membership, .upgrade:
            return nil
        }
    }

    func target(_ members: [MemberID], _ random: inout SplitMix64) -> FaultTarget {
        let member = members[Int(random.next(below: UInt64(members.count)))]
        let isAimed = leaderOneIn > 0 && random.next(below: leaderOneIn) == 0
        return isAimed ? .leader : .member(member)
    }
}
