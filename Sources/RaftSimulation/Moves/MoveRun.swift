// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A simulation that moves members to copies of their data directories at new addresses. The old processes go on
/// running, under partitions and restarts.
///
/// The other simulations have one process for each member, so this one has its own processes and network.
package final class MoveRun {
    private let group: SimulatedGroup
    private let scheduler: Scheduler
    private let network: AddressedNetwork
    private let checker: MoveChecker
    private let initialMembers: [Peer]
    private var random: SplitMix64
    private var processes: [AddressedProcess] = []
    private var hasFaults: Bool = true
    private var counts: (oldProcessStopped: Int, moveOverwritten: Int) = (0, 0)
    /// For each process, the latest member addresses in its log. The dictionary is never iterated.
    private var books: [Peer: [Peer]] = [:]
    /// The old addresses of members that some process's log has moved elsewhere, whether or not the move was committed.
    /// A process at such an address may stop itself. The set is never iterated.
    private var replaced: Set<Peer> = []

    /// Creates a simulation of member moves.
    /// - Parameter cluster: Provides the seed, the options and the scheduler. Its own members never start.
    package init<Machine: ~Copyable>(on cluster: SimulatedCluster<Machine>) {
        (group, scheduler) = (cluster.group, cluster.scheduler)
        random = SplitMix64(seed: cluster.seed).split("moves")
        network = AddressedNetwork(scheduler, random: random.split("network"))
        initialMembers = group.peers.map { Peer(id: $0.id, address: "first-\($0.id):7000") }
        checker = MoveChecker(initialMembers, scheduler.docket)
    }

    package func run() -> ScriptResult {
        for peer in initialMembers { addProcess(peer, on: SimulatedDisk()).start() }
        checker.onAddresses = { [unowned self] in observe($1, of: $0) }
        write()
        expectProgress()
        var timeouts: TimeoutChange = TimeoutChange(network, random: random.split("timeouts"))
        if group.profile.options.core.usesLeases {
            timeouts.run(on: processes, ending: group.profile.options)
        }
        for round in 0..<3 where !scheduler.isOver { moveMember(to: "copy-\(round):7000") }
        heal()
        var result: ScriptResult = ScriptResult()
        result.acknowledged = Int(checker.lastCommitted.rawValue)
        result.totals = [("moves", checker.moveCount)]
        result.points = [
            ("memberMoved", checker.moveCount), ("oldProcessStopped", counts.oldProcessStopped),
            ("moveOverwritten", counts.moveOverwritten),
            ("timeoutChangedUnderLease", timeouts.leaseCount),
        ]
        for process in processes { process.kill() }
        return result
    }

    private func addProcess(_ peer: Peer, on disk: SimulatedDisk) -> AddressedProcess {
        let process: AddressedProcess = AddressedProcess(
            peer, among: initialMembers, disk: disk, on: network, checker, like: group)
        processes.append(process)
        return process
    }

    /// Every 40 ms, checks the leader leases, and proposes a write on every process that considers itself the leader.
    private func write() {
        for process in processes {
            if let term = process.leaseTerm() { checker.holdsLease(process.peer, in: term) }
            process.write()
        }
        scheduler.after(.milliseconds(40)) { [weak self] in self?.write() }
    }

    // MARK: The operator

    /// Stops a random member, copies its directory to a new address, and requests the move.
    ///
    /// The old process usually restarts as well, and the copy may start before the move has been requested.
    private func moveMember(to address: String) {
        guard let original = random.pick(processes.filter { checker.members.contains($0.peer) })
        else { return }
        original.kill()
        if random.next(below: 3) == 0 {
            original.advertisedAddress = "alias-" + original.peer.address
        }
        let copy: AddressedProcess = addProcess(
            Peer(id: original.peer.id, address: address), on: original.disk.clone())
        if random.next(below: 5) > 0 { original.start() }
        if random.next(below: 3) > 0 { copy.start() }
        network.separate([])
        pause()
        for _ in 0..<3 {
            if !checker.members.contains(copy.peer) {
                random.pick(processes.filter { $0.member != nil })?.move(copy.peer)
            }
            if random.next(below: 2) == 0 { strike() }
            pause()
            copy.start()
        }
    }

    private func pause() {
        let timeout: UInt64 = group.profile.options.core.electionTimeoutMaximum.nanoseconds
        scheduler.run(for: Interval(nanoseconds: timeout / 2 + random.next(below: 4 * timeout)))
    }

    // MARK: Faults

    /// Records a change of the addresses in a process's log.
    ///
    /// It sometimes injects a fault right afterwards, while only some of the logs contain the move.
    private func observe(_ members: [Peer], of process: Peer) {
        guard let old = books.updateValue(members, forKey: process), old != members else { return }
        replaced.formUnion(old.filter { !members.contains($0) })
        if checker.hasHad(members), !checker.hasHad(old) { counts.moveOverwritten += 1 }
        guard random.next(below: 3) == 0 else { return }
        scheduler.after(Interval(nanoseconds: random.next(below: 4_000_000))) { [weak self] in
            self?.strike()
        }
    }

    private func strike() {
        guard hasFaults else { return }
        if random.next(below: 4) == 0, let process = random.pick(processes) {
            noteExit(of: process)
            process.kill()
            return scheduler.after(.milliseconds(random.next(below: 500))) { [weak process] in
                process?.start()
            }
        }
        // After a move, several processes can share a member id. Put them on alternating sides of the partition, so
        // that each could complete a majority on its side.
        let sides: [Bool] = initialMembers.map { _ in random.next(below: 2) == 0 }
        network.separate(
            zip(initialMembers, sides).flatMap { member, side in
                processes.filter { $0.peer.id == member.id }.enumerated()
                    .filter { $0.offset.isMultiple(of: 2) == side }.map(\.element.peer.address)
            })
    }

    private func noteExit(of process: AddressedProcess) {
        guard let error = process.exit else { return }
        guard !replaced.contains(process.peer) else {
            return counts.oldProcessStopped += 1
        }
        group.fail(
            "only a process that was moved away exits",
            found: "\(process.peer.address) exits: \(error.message)",
            expected: "it keeps running")
    }

    // MARK: Healing

    private func heal() {
        hasFaults = false
        network.separate([])
        expectProgress()
        processes.forEach(noteExit)
    }

    /// Starts the processes at the members' committed addresses, and requires that all of them apply new entries.
    private func expectProgress() {
        let goal: LogIndex = checker.lastCommitted + 20
        func lagging() -> [AddressedProcess] {
            processes.filter { checker.members.contains($0.peer) && $0.applied.index < goal }
        }
        for _ in 0..<60 where !scheduler.isOver {
            for process in lagging() {
                noteExit(of: process)
                process.start()
            }
            if scheduler.run(for: .milliseconds(500), until: { lagging().isEmpty }) { return }
        }
        group.fail(
            "the processes at the logged addresses serve",
            found: "\(lagging().map(\.peer.address)) have not applied entry \(goal) after 30 s",
            expected: "progress")
    }
}
