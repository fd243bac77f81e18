// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftSimulation

extension NamedProfile {
    /// The profiles of `raftsim`. All but `calm` and `steady` add the users of ``Workloads`` to most seeds, and run
    /// ``CachingWorkloads`` in some.
    static var withWorkloads: [NamedProfile] {
        let unchanged = [calm.name, steady.name]
        return all.map { unchanged.contains($0.name) ? $0 : $0.addingWorkloads }
            + [
                transactions, caching, tieredWithWorkloads, damagedValues, crashing.addingWorkloads,
                hosted, upkeep.addingWorkloads,
            ]
    }

    /// A profile that draws like this one, and then changes the result.
    func variant(
        _ name: String, summary: String,
        change: @escaping @Sendable (inout SimulationProfile, _ seed: UInt64) -> Void
    ) -> NamedProfile {
        NamedProfile(name, summary: summary) { [draw] seed in
            var profile: SimulationProfile = draw(seed)
            change(&profile, seed)
            return profile
        }
    }

    private var addingWorkloads: NamedProfile {
        NamedProfile(name, summary: summary) { [draw] seed in
            var profile = draw(seed)
            // Runs with hardly any writes show whether timers fire and repairs finish without them.
            let isQuiet = profile.clients.pause.longest >= .milliseconds(300)
            var random = SplitMix64(seed: seed).split("workloads")
            if isQuiet { return profile }
            var caching: SplitMix64 = SplitMix64(seed: seed).split("caching")
            if caching.isOne(in: 6) { return profile.withCachingWorkloads(&caching) }
            if random.isOne(in: 5) { return profile }
            profile.clients.count += Workloads.userCount
            // The profile's own clients make a third fewer calls, so that the run takes about as long.
            let longest = profile.clients.pause.longest.nanoseconds
            if profile.clients.callLimit == .max {
                profile.clients.pause.longest = Interval(nanoseconds: longest + longest / 2)
            } else {
                profile.clients.callLimit -= profile.clients.callLimit / 3
            }
            if random.isOne(in: 3) { profile.leaveMembersBehind() }
            return profile
        }
    }

    private static var tieredWithWorkloads: NamedProfile {
        tiered.addingWorkloads.variant(tiered.name, summary: tiered.summary) { profile, _ in
            profile.clients.exceedCaches = true
            // The state is several times as large as in other runs.
            profile.options.snapshotPartBytes = max(profile.options.snapshotPartBytes, 800)
        }
    }

    private static var damagedValues: NamedProfile {
        tieredWithWorkloads.variant(
            "damaged-values", summary: "like tiered, with damaged values on a majority"
        ) { profile, seed in
            var random: SplitMix64 = SplitMix64(seed: seed).split("damaged values")
            (profile.members, profile.spares) = (max(3, profile.members), 0)
            // Drills damage other files, or change the members.
            profile.drills = false
            profile.valueFiles.damagesMajority = true
            profile.faults.budget = .minority
            // A member that starts without its budget reads all values at once, and cannot repair any.
            profile.valueFiles.redrawOneIn = 0
            if random.isOne(in: 2) {
                profile.valueFiles.scrubInterval = .milliseconds(500 + random.next(below: 8000))
            }
            let damage: [FaultProfile.Kind] = [.rot, .lostWrite, .misdirectedWrite, .unreadable]
            profile.faults.rates.removeAll { (damage + [.kill, .membership]).contains($0.kind) }
            profile.faults.rates += (damage + [.kill]).map {
                FaultProfile.Rate($0, perTenSeconds: 3)
            }
            // A member stays down for several snapshots of the others.
            if random.isOne(in: 3) {
                profile.faults.lasting = Delay(.milliseconds(20), .seconds(8))
            }
        }
    }

    private static var transactions: NamedProfile {
        NamedProfile("transactions", summary: "like swarm, with only the transaction workload") {
            var profile = SimulationProfile.swarm(seed: $0)
            profile.clients.count = Workloads.userCount + 1
            profile.clients.pipeline = 0
            return profile
        }
    }

    private static var caching: NamedProfile {
        NamedProfile("caching", summary: "like swarm, with field expiry, eviction and tracking") {
            var random: SplitMix64 = SplitMix64(seed: $0).split("caching")
            return SimulationProfile.swarm(seed: $0).withCachingWorkloads(&random)
        }
    }
}

extension SimulationProfile {
    /// Replaces all clients by the users of ``CachingWorkloads``.
    fileprivate func withCachingWorkloads(_ random: inout SplitMix64) -> SimulationProfile {
        var profile: SimulationProfile = self
        profile.clients.count = CachingWorkloads.userCount
        profile.clients.pipeline = 0
        profile.clients.callLimit = .max
        // The keys of sessions would fill the memory.
        profile.sessions.count = 0
        guard random.isOne(in: 2) else { return profile }
        profile.leaveMembersBehind()
        guard random.isOne(in: 2) else { return profile }
        // A member must miss a compaction and get its snapshot before it counts as cut off.
        profile.options.snapshotLogBytes = 500
        profile.options.snapshotPartBytes = 16 << 10
        profile.faults.lasting = Delay(.milliseconds(600), .milliseconds(1600))
        return profile
    }

    /// Adds partitions and shortens the log segments, so that running members often need a snapshot to catch up.
    fileprivate mutating func leaveMembersBehind() {
        member.segmentBytes = 2048
        faults.lasting = Delay(.milliseconds(20), .milliseconds(3000))
        guard !faults.rates.contains(where: { $0.kind == .partition }) else { return }
        faults.rates.append(FaultProfile.Rate(.partition, perTenSeconds: 2))
    }
}
