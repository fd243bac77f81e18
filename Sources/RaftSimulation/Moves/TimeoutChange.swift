// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Raises and then lowers the election timeout by rolling restarts, and isolates the leaseholder during each change.
struct TimeoutChange {
    /// How often a leader was cut off while it held a lease.
    private(set) var leaseCount: Int = 0
    private let network: AddressedNetwork
    private var random: SplitMix64

    init(_ network: AddressedNetwork, random: SplitMix64) {
        (self.network, self.random) = (network, random)
    }

    /// Raises the election timeout with one rolling restart, and lowers it again with another.
    /// - Parameter usual: The options that all processes have afterwards.
    mutating func run(on processes: [AddressedProcess], ending usual: ReplicaOptions) {
        var raised: ReplicaOptions = usual
        raised.core.setElectionTimeout(
            usual.core.electionTimeoutMinimum * (2 + random.next(below: 14)))
        for options in [raised, usual] {
            restart(processes, with: options)
            network.scheduler.run(for: raised.core.electionTimeoutMaximum)
            network.separate([])
            network.scheduler.run(for: raised.core.electionTimeoutMaximum * 2)
        }
    }

    /// Performs a rolling restart with new options: first the followers, some of them twice, and then the leader, which
    /// is isolated at a random point along the way.
    private mutating func restart(_ processes: [AddressedProcess], with options: ReplicaOptions) {
        let leader: AddressedProcess? = processes.first { $0.leaseTerm() != nil }
        let followers: [AddressedProcess] = processes.filter { $0 !== leader }
        let cut: Int = random.below(followers.count + 1)
        for (position, process) in followers.enumerated() {
            if position == cut { isolate(leader) }
            for _ in 0...random.below(2) { restart(process, with: options) }
        }
        if cut == followers.count { isolate(leader) }
        network.scheduler.run(for: options.core.electionTimeoutMaximum * 3)
        if let leader { restart(leader, with: options) }
    }

    private mutating func restart(_ process: AddressedProcess, with options: ReplicaOptions) {
        process.kill()
        process.options = options
        process.start()
        network.scheduler.run(for: .milliseconds(random.next(below: 200)))
    }

    private mutating func isolate(_ leader: AddressedProcess?) {
        guard let leader else { return }
        if leader.leaseTerm() != nil { leaseCount += 1 }
        network.separate([leader.peer.address])
    }
}
