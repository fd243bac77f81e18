// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Requests snapshots and backups while clients work, and aims faults at members that are handling a snapshot.
///
/// It runs only if ``SimulationProfile/drills`` is set.
struct Maintenance {
    private var random: SplitMix64
    /// The longest time between two snapshot requests, in nanoseconds.
    private let longestPause: UInt64
    private let kinds: [FaultProfile.Kind]
    /// How many more faults the run may aim at members that are handling a snapshot.
    private var remainingFaults = 6

    init(_ profile: SimulationProfile, random: SplitMix64) {
        self.random = random
        longestPause = 1_000_000_000 << self.random.next(below: 4)
        kinds = profile.faults.rates.filter { $0.perTenSeconds > 0 }.map(\.kind)
    }

    /// Requests a snapshot on a random member, and sometimes checks a backup of it.
    /// - Returns: The time until the next request.
    mutating func request(in group: SimulatedGroup) -> Interval {
        let chosen = group.members[random.below(group.members.count)]
        let member = random.below(3) == 0 ? group.leader ?? chosen : chosen
        if random.below(4) == 0 { group.snapshots.checkBackup(of: member, &random) }
        if member.isServing { group.snapshots.startSnapshot(on: member) }
        // Sometimes wait only briefly before the next snapshot request, so that it arrives while this snapshot is in
        // progress, or before any new entry is applied.
        let limit = random.below(3) == 0 ? 3_000_000 : longestPause
        return Interval(nanoseconds: 1 + random.next(below: limit))
    }

    /// Sometimes returns a fault that hits a member during a disk job for a snapshot, or just after it.
    mutating func fault(during job: LogReader.SnapshotJob, on member: MemberID) -> DatedFault? {
        let oneIn: Int
        switch job {
        case .adopt, .keepOnly: oneIn = 4
        case .receive(_, let offset): oneIn = offset == 0 ? 4 : 64
        case .write(.finish): oneIn = 64
        case .difference: oneIn = 32
        case .shipping(.install): oneIn = 8
        case .write, .read, .close, .lend, .verify, .find, .shipping: return nil
        }
        guard remainingFaults > 0, random.below(oneIn) == 0 else { return nil }
        let allowed = Self.interruptions(of: member, &random).filter { kinds.contains($0.kind) }
        guard let fault = random.pick(allowed)?.fault else { return nil }
        remainingFaults -= 1
        return DatedFault(at: Interval(nanoseconds: random.next(below: 1_000_000)), fault)
    }

    /// The brief faults that can interrupt a member's work on a snapshot.
    static func interruptions(
        of member: MemberID, _ random: inout SplitMix64
    ) -> [(kind: FaultProfile.Kind, fault: Fault)] {
        let target = FaultTarget.member(member)
        let time = Interval.milliseconds(1 + random.next(below: 400))
        return [
            (.kill, .crash(target, .kill, downFor: time)),
            (.powerCut, .crash(target, .powerCut(.draw(&random)), downFor: time)),
            (.stop, .crash(target, .stop, downFor: time)),
            (.diskFull, .fillDisk(target, .everything, lasting: time)),
            (.reset, .reset(from: .leader, to: target)),
            (.partition, .partition(.isolate(target), lasting: time)),
            (.transfer, .transfer(asking: .leader, to: nil)),
        ]
    }
}
