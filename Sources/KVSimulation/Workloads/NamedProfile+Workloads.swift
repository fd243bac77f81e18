// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftSimulation

extension NamedProfile {
    /// The profiles of `raftsim`. All but `calm` and `steady` add the users of ``Workloads`` to most seeds.
    static var withWorkloads: [NamedProfile] {
        let unchanged = [calm.name, steady.name]
        return all.map { unchanged.contains($0.name) ? $0 : $0.addingWorkloads } + [transactions]
    }

    private var addingWorkloads: NamedProfile {
        NamedProfile(name, summary: summary) { [draw] seed in
            var profile = draw(seed)
            // Runs with hardly any writes show whether timers fire and repairs finish without them.
            let isQuiet = profile.clients.pause.longest >= .milliseconds(300)
            var random = SplitMix64(seed: seed).split("workloads")
            if isQuiet || random.isOne(in: 5) { return profile }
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

    private static var transactions: NamedProfile {
        NamedProfile("transactions", summary: "like swarm, with only the transaction workload") {
            var profile = SimulationProfile.swarm(seed: $0)
            profile.clients.count = Workloads.userCount + 1
            profile.clients.pipeline = 0
            return profile
        }
    }
}

extension SimulationProfile {
    /// Adds partitions and shortens the log segments, so that running members often need a snapshot to catch up.
    fileprivate mutating func leaveMembersBehind() {
        member.segmentBytes = 2048
        faults.lasting = Delay(.milliseconds(20), .milliseconds(3000))
        guard !faults.rates.contains(where: { $0.kind == .partition }) else { return }
        faults.rates.append(FaultProfile.Rate(.partition, perTenSeconds: 2))
    }
}
