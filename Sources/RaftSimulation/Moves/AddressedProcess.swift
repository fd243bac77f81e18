// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

/// Runs a `Member` on one machine of an ``AddressedNetwork``. It has a log, but no state machine, and takes no snapshots.
final class AddressedProcess {
    let peer: Peer
    let disk: SimulatedDisk
    /// The replica options that the process uses from its next start on.
    var options: ReplicaOptions
    /// The address that the process advertises from its next start on.
    ///
    /// It can be an alias of ``peer``'s address, which appears in no log.
    var advertisedAddress: String
    /// The running member; nil while the process is stopped.
    private(set) var member: Member?
    /// The error with which the process stopped itself, if it did.
    private(set) var exit: RaftError?
    /// The index of the last entry that the process has applied since its start, and the members in the last
    /// configuration that it has applied.
    private(set) var applied: (index: LogIndex, members: [Peer]) = (.zero, [])

    private unowned let network: AddressedNetwork
    private let checker: MoveChecker
    private let group: SimulatedGroup
    private let initialMembers: [Peer]
    private var endpoint: AddressedEndpoint?
    private var writer: LogWriter?
    private var reader: LogReader?
    private var writes: [LogWriter.Job] = []
    /// The incarnation number, with which events that were scheduled before a restart are ignored.
    private var life: Int = 0
    private var timer: MonotonicTime?
    private var isTurnPlanned: Bool = false

    private var moment: Moment {
        let now: MonotonicTime = network.scheduler.now
        return Moment(
            monotonic: now,
            wall: ClusterTime(
                milliseconds: SimulatedClock.epoch + Int64(now.nanoseconds / 1_000_000)))
    }

    /// Creates a stopped process.
    /// - Parameter group: The simulated group whose options the process uses. The process does not join it.
    init(
        _ peer: Peer, among initialMembers: [Peer], disk: SimulatedDisk,
        on network: AddressedNetwork,
        _ checker: MoveChecker, like group: SimulatedGroup
    ) {
        (self.peer, self.initialMembers, self.disk) = (peer, initialMembers, disk)
        (self.network, self.checker, self.group) = (network, checker, group)
        (options, advertisedAddress) = (group.profile.options, peer.address)
    }

    func start() {
        guard member == nil else { return }
        log("starts")
        var configuration: NodeConfiguration = NodeConfiguration(
            member: peer.id, initialMembers: initialMembers)
        configuration.options = options
        var new: Member = Member(
            configuration, abilities: Abilities(machine: group.programs),
            logOptions: group.logOptions, location: "its directory",
            random: SplitMix64(seed: network.random.next()), secret: 0)
        new.advertisedAddress = advertisedAddress
        writer = LogWriter(
            fileSystem: disk, member: peer.id, group: configuration.options.group,
            restore: group.machines.restoration(running: group.programs, values: nil))
        (member, exit, applied) = (new, nil, (.zero, []))
        planTurn()
    }

    func kill() {
        guard member.take() != nil else { return }
        log("stops")
        life += 1
        endpoint.take()?.stop()
        (writer, reader, writes, timer, isTurnPlanned) = (nil, nil, [], nil, false)
        disk.kill()
    }

    /// Returns the process's term if it is a leader that would answer a read under its lease now, or else nil.
    func leaseTerm() -> Term? {
        let now: Moment = moment
        guard member?.replica?.currentLease(at: now) != nil else { return nil }
        return member?.replica?.glance().hardState.term
    }

    /// Makes the process append an entry if it is the leader.
    func write() {
        change { member, now in
            guard member.isParticipating, let time = member.replica?.clusterTime(at: now) else {
                return
            }
            member.replica?.advanceClock(to: time + .milliseconds(1), at: now)
        }
    }

    func move(_ moved: Peer) {
        log("is asked to move member \(moved.id) to \(moved.address)")
        let token: UInt64 = network.random.next(below: 1 << 32)
        change { member, now in
            try? member.changeMembers(
                [.move(moved.id, to: moved.address)], after: nil, for: token, at: now)
        }
    }

    private func change(_ body: (inout Member, Moment) -> Void) {
        guard var running = member.take() else { return }
        body(&running, moment)
        member = running
        planTurn()
    }

    private func after(_ delay: Interval, _ body: @escaping (AddressedProcess) -> Void) {
        network.scheduler.after(delay) { [weak self, life] in
            if let self, self.life == life { body(self) }
        }
    }

    private func log(_ text: String) {
        network.scheduler.log("member \(peer.id) at \(peer.address) \(text)")
    }

    // MARK: The event loop

    private func planTurn() {
        guard !exchange(&isTurnPlanned, with: true) else { return }
        after(Interval(nanoseconds: 10_000)) { $0.turn() }
    }

    private func turn() {
        isTurnPlanned = false
        let now: Moment = moment
        finishTurn(at: now)
        let (entries, reads): ([LogEntry], [LogReader.Job]) = member?.takeCommitted() ?? ([], [])
        reads.forEach(read)
        for entry in entries {
            checker.applied(entry, by: peer)
            applied = (
                entry.index,
                (entry.kind == .configuration ? try? entry.configuration().members : nil)
                    ?? applied.members
            )
            member?.applied(entry, own: nil, deadline: nil, digest: { _ in nil }, at: now)
        }
        if !entries.isEmpty { planTurn() }
        guard let deadline = member?.nextDeadline(at: now), timer.map({ deadline < $0 }) ?? true
        else { return }
        timer = deadline
        after(max(deadline, now.monotonic) - now.monotonic) { process in
            guard process.timer == deadline else { return }
            process.timer = nil
            process.planTurn()
        }
    }

    private func finishTurn(at now: Moment) {
        member?.endTurn(at: now)
        repeat {
            while let action = member?.nextAction() { perform(action) }
            if let output = member?.takeOutput(at: now) { carryOut(output) }
        } while member?.hasActions == true
    }

    private func perform(_ action: Member.Action) {
        switch action {
        case .startTransport(let introduction, let peers):
            endpoint = AddressedEndpoint(
                at: peer.address, advertising: advertisedAddress, as: introduction, on: network
            ) { [unowned self] in take($0, from: $1) }
            endpoint?.connect(by: AddressBook(members: peers))
        case .introduce(let introduction): endpoint?.introduce(as: introduction)
        case .connect(let peers): connect(to: peers)
        case .stopTransport: endpoint?.stop()
        case .send(let frame): endpoint?.send(frame)
        case .write(let job): submit(job)
        case .read(let job): read(job)
        case .openReader(let identity):
            reader = LogReader(fileSystem: disk, identity: identity, options: group.logOptions)
        case .carryOut(let output): carryOut(output)
        case .close: member?.closed(because: nil)
        case .end(let error):
            log("exits: \(error?.message ?? "")")
            kill()
            exit = error
        case .advertise, .refuse, .begin, .discardState, .rest, .tell, .report, .correctClock: break
        }
    }

    private func carryOut(_ output: ReplicaOutput) {
        for frame in output.frames { endpoint?.send(frame) }
        for job in output.logJobs { submit(.perform(job)) }
        output.readerJobs.forEach(read)
        if let peers = output.peers { connect(to: peers) }
        for state in output.roleChanges where state.role == .leader {
            log("leads term \(state.term)")
            checker.elected(peer, in: state.term)
        }
    }

    private func connect(to peers: [Peer]) {
        log("knows the addresses \(peers.map(\.address))")
        endpoint?.connect(by: AddressBook(members: peers, version: member?.addressVersion))
        checker.onAddresses?(peer, peers)
    }

    private func take(_ event: TransportEvent, from sender: String?) {
        if case .received(let frame) = event, let sender {
            checker.received(
                from: Peer(id: frame.peer, address: sender), by: peer, after: applied.members)
        }
        // As in `RaftNode`, an event that the transport reports during an iteration is handled in the next one.
        after(Interval(nanoseconds: 0)) { $0.change { $0.take(event, at: $1) } }
    }

    // MARK: The disk

    private func submit(_ job: LogWriter.Job) {
        writes.append(job)
        guard writes.count == 1 else { return }
        after(Interval(nanoseconds: network.random.next(below: 3_000_000))) { process in
            var results: [LogWriter.Done] = []
            process.writer?.run(exchange(&process.writes, with: [])) { results.append($0) }
            for done in results { process.change { $0.take(done, at: $1) } }
        }
    }

    private func read(_ job: LogReader.Job) {
        after(.milliseconds(1)) { process in
            if let done = process.reader?.run(job) { process.change { $0.take(done, at: $1) } }
        }
    }
}
