// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns the state machines of all members, the clients' workload, and the servers in front of the members.
final class Machines<Machine: StateMachine & ~Copyable>: MachineHost {
    /// Owns one state machine. It is a class because an array cannot hold noncopyable values.
    final class Station {
        var applier: Applier<Machine>
        var outputs: [AppliedCommand<Machine.Output>] = []
        var server: SimulatedServer<Machine>?
        /// The index of the snapshot that the member was last restored from.
        var restoredAt: LogIndex?

        init(
            _ environment: Machine.Environment, _ limits: SessionLimits,
            _ versions: ClosedRange<MachineVersion>
        ) {
            // Apply each entry without pausing. Members that apply entries in parts must get the same result.
            applier = Applier(
                environment, sessions: limits, abilities: Abilities(machine: versions),
                steps: 1 << 40)
        }
    }

    let environment: Machine.Environment
    let limits: SessionLimits
    /// The number of steps after which a member pauses within an entry; see ``ApplyContext/steps``.
    let steps: Int
    private(set) var ids: [MemberID]
    private(set) var stations: [Station]
    /// Each member's server, accessible without generic code.
    private(set) var seats: [ServerSeat]
    /// The reference machine, which every member must match. It applies each entry on commit, and never restarts.
    let reference: Station
    /// Two extra state machines that test snapshot restores and deadlines. nil for state machines behind servers,
    /// because those are large, and their members restart often enough.
    var twins: Twins<Machine>?
    let log: CommittedLog<Machine>
    /// The committed entries that carry parts of a source cluster's state to a standby, since the last installation.
    var copyParts: [LogEntry] = []
    private var codecs: CodecChecker
    let workload: SimulationWorkload<Machine>
    private let hasInvariants: Bool
    let isDurable: Bool = Machine._durable != nil
    let staysOnDisk = Machine._disk != nil
    /// Whether reading a member's state can fail.
    private let readsFromDisk: Bool
    let front: SimulatedFront<Machine>?
    var users: [any SimulatedUser] = []
    /// The commands that clients have proposed, by call number. Never iterated.
    private var commands: [Int: Machine.Command] = [:]
    /// The stateful clients by number, and the last answer that each has got.
    private var minds: [SimulationWorkload<Machine>.Mind] = []
    private var answers: [SimulationWorkload<Machine>.Answer?] = []
    let audits: [any StepAudit]
    private var observations: [Int: (borrowing Machine) -> String] = [:]
    /// The results of calls that did not go through a server, by call number. Never iterated.
    private(set) var outputs: [Int: Machine.Output] = [:]
    private(set) var results: [Int: CommandOutcome<Machine.Output>] = [:]
    private(set) var observed: [Int: String] = [:]
    private let docket: Docket
    /// Records calls and outputs in the run's timeline; nil unless a timeline was requested.
    var recorder: SimulationRecorder?

    init(
        members: [MemberID], environment: Machine.Environment,
        workload: SimulationWorkload<Machine>, profile: SimulationProfile, random: SplitMix64,
        docket: Docket
    ) {
        self.docket = docket
        readsFromDisk = Machine._disk != nil || profile.valueFiles.isEnabled
        let limits = profile.sessions.limits
        self.limits = limits
        steps = profile.member.applySteps
        self.environment = environment
        self.workload = workload
        hasInvariants = !workload.invariants.isEmpty
        ids = members
        let programs = Upgrades.newestProgram(of: Machine.machineVersions, profile.versions)
        stations = members.map { _ in Station(environment, limits, programs) }
        seats = members.map { _ in ServerSeat() }
        reference = Station(environment, limits, programs)
        front = workload.makeFront?(random)
        // The extra state machines in `twins` replay the whole committed log. Without them, the log is kept only to
        // explain a failure, so its size is limited.
        log = CommittedLog(
            environment, limits, programs, docket, byteLimit: front == nil ? .max : 16 << 20)
        twins = front == nil ? Twins(log, docket) : nil
        codecs = CodecChecker(docket)
        audits = workload.audits.map { $0(environment, limits, programs, docket) }
        if let make = workload.makeMind {
            minds = (0..<profile.clients.count).map(make)
            answers = minds.map { _ in nil }
        }
        docket.diagnose = { [weak self] in self?.diagnose($0) ?? $0 }
        guard let front else { return }
        users = (0..<profile.clients.count).map {
            front.makeUser($0, profile.clients)
        }
    }

    func addMember(_ id: MemberID, running versions: ClosedRange<MachineVersion>) {
        ids.append(id)
        stations.append(Station(environment, limits, versions))
        seats.append(ServerSeat())
    }

    func reset(
        _ member: Int, running versions: ClosedRange<MachineVersion>, at now: MonotonicTime
    ) {
        let station = stations[member]
        renew(member, running: versions)
        station.outputs = []
        station.server = front?.makeServer(on: ids[member], at: now)
        seats[member].server = station.server
        seats[member].calls = nil
    }

    /// Gives a member a state machine in its initial state.
    func renew(_ member: Int, running versions: ClosedRange<MachineVersion>) {
        stations[member].applier = Applier(
            environment, sessions: limits, abilities: Abilities(machine: versions), steps: steps)
    }

    var commandCheck: CommandCheck { Applier<Machine>.commandCheck }

    var inspector: CommandInspector { CommandInspector(Machine.self) }

    func skipped(on member: Int) -> [CommandPosition] { stations[member].applier.skipped }

    func forgetSkip(of command: CommandPosition, on member: Int) {
        stations[member].applier.forgetSkip(of: command)
    }

    func restoration(running versions: ClosedRange<MachineVersion>, values: ValueDirectory?)
        -> Restoration
    {
        Applier<Machine>.restoration(
            environment, sessions: limits, abilities: Abilities(machine: versions), steps: steps,
            values: values)
    }

    func capture(_ member: Int, _ need: SnapshotNeed) -> CapturedPart? {
        // Do the state machine's deferred work here, because a snapshot must wait for that work, and there may be no
        // further entry to drive it.
        _ = stations[member].applier.clearLeftovers()
        return stations[member].applier.capture(need) { _ in true }
    }

    func rest(_ member: Int, on state: StoredState) { stations[member].applier.rest(on: state) }

    func stateFailure(_ member: Int) -> RaftError? {
        readsFromDisk ? storedStateFailure(member) : nil
    }

    func apply(
        _ entry: LogEntry, on member: Int, awaiting stream: StreamID
    ) throws(RaftError) -> AppliedEntry? {
        let station = stations[member]
        if isDurable, let failure = station.applier.stateFailure { throw failure }
        let isBegun = station.applier.isHalfway
        let result =
            isBegun
            ? try station.applier.proceed()
            : try station.applier.apply(entry, awaiting: stream, docket.precautions(for: entry))
        guard let result else { return nil }
        _ = station.applier.clearLeftovers()
        station.outputs = result.outputs
        if hasInvariants { checkInvariants(on: member, after: entry) }
        if front != nil { showState(of: station) }
        let stateHash = stateHash(of: station, at: entry.index)
        if let failure = station.applier.stateFailure { throw failure }
        return AppliedEntry(
            own: result.outputs.count == 0 ? [] : Self.sequences(result.outputs),
            lastSequence: result.lastSequence, deadline: result.deadline, version: result.version,
            stateHash: stateHash, wantsSnapshot: result.wantsSnapshot)
    }

    // Generic code looks up type metadata on entry to a function. So code that few entries need is kept out of line.

    @inline(never)
    private func checkInvariants(on member: Int, after entry: LogEntry) {
        let station = stations[member]
        for invariant in workload.invariants where !invariant.holds(station.applier.machine) {
            guard stateFailure(member) == nil else { return }
            docket.note(
                "invariant: \(invariant.name)",
                found: "violated after entry \(entry.index) on member \(ids[member])",
                expected: "the invariant holds after every entry")
        }
    }

    @inline(never)
    private func storedStateFailure(_ member: Int) -> RaftError? {
        stations[member].applier.stateFailure
    }

    /// Passes a member's current state to its server.
    @inline(never)
    func showState(of station: Station) {
        station.server?.applied(station.applier.machine, at: station.applier.index)
    }

    @inline(never)
    private static func sequences(_ outputs: [AppliedCommand<Machine.Output>]) -> [UInt64] {
        var sequences: [UInt64] = []
        for output in outputs { sequences.append(output.sequence) }
        return sequences
    }

    func commit(_ entry: LogEntry) throws(RaftError) -> ReferenceEntry {
        if let failure = reference.applier.stateFailure { throw failure }
        let wasStandby: Bool = reference.applier.standby.isStandby
        let sourceIndex: LogIndex? = wasStandby ? reference.applier.standby.appliedIndex : nil
        var applied: Applier<Machine>.Applied? = try reference.applier.apply(
            entry, awaiting: nil, docket.precautions(for: entry))
        // Continue the entry until it is done. A state machine may pause even with an unlimited budget of steps.
        for _ in 0..<1 << 20 {
            if applied != nil { break }
            applied = try reference.applier.proceed()
        }
        guard let result = applied else {
            preconditionFailure("entry \(entry.index) is not done after any number of steps")
        }
        var outputs: [UInt32] = []
        var outcomes: [RecordOutcome] = []
        var sizes: [Int] = []
        var encoded: [[UInt8]] = []
        for output in result.outputs {
            let bytes = Self.bytes(of: output.outcome)
            outputs.append(CRC32C.checksum(bytes, in: 0..<bytes.count))
            if twins != nil, case .executed(let output) = output.outcome {
                codecs.check(
                    "an output", output, bytes, read: Machine.readOutput,
                    write: Machine.write(output:to:))
            }
            encoded.append(bytes)
            outcomes.append(output.outcome.record)
            if result.hasSessions { sizes.append(bytes.count) }
        }
        let hash = stateHash(of: reference, at: entry.index)
        let installedHash: UInt64? =
            try followCopy(entry)
            ? stateHash(of: reference, at: entry.index) : nil
        front?.committed(entry, result.outputs)
        for audit in audits { try audit.follow(entry) }
        let footprint = Footprint(answers: outputs, state: hash)
        log.append(entry, outputs: encoded, footprint)
        try twins?.follow(&reference.applier, entry, footprint, look)
        return ReferenceEntry(
            outputs: outputs, outcomes: outcomes, sizes: sizes, hasSessions: result.hasSessions,
            stateHash: hash, installedHash: installedHash, wasStandby: wasStandby,
            sourceIndex: sourceIndex)
    }

    /// The output checksums and state hash of an entry, on an extra state machine that belongs to no member.
    func look(
        _ applier: inout Applier<Machine>, _ applied: Applier<Machine>.Applied
    ) -> Footprint {
        Footprint(
            answers: applied.outputs.map { Self.digest(of: $0.outcome) },
            state: stateHash(of: &applier, at: applier.index))
    }

    @inline(__always)
    private func stateHash(of station: Station, at index: LogIndex) -> UInt64 {
        stateHash(of: &station.applier, at: index)
    }

    @inline(__always)
    private func stateHash(of applier: inout Applier<Machine>, at index: LogIndex) -> UInt64 {
        if let hash = applier.stateHash { return hash }
        // Encoding the whole state is slow, so do it only for every 16th entry.
        guard index.rawValue % 16 == 0 else { return 0 }
        var writer = ByteWriter()
        Machine.write(applier.machine.capture(), to: &writer)
        applier.versions.machine.write(to: &writer)
        var metadata: ReplicatedMetadata = applier.metadata
        metadata.skipped = []
        metadata.write(to: &writer)
        guard applier.stateFailure == nil else { return 0 }
        return UInt64(CRC32C.checksum(writer.bytes, in: 0..<writer.bytes.count))
    }

    func digest(ofOutput output: Int, of member: Int) -> UInt32 {
        Self.digest(of: stations[member].outputs[output].outcome)
    }

    func keep(_ output: Int, of member: Int, for call: Int) {
        results[call] = stations[member].outputs[output].outcome
        guard let output = stations[member].outputs[output].outcome.output else { return }
        recorder?.answered(call, "\(output)")
        outputs[call] = output
    }

    var hasMinds: Bool { !minds.isEmpty }

    func tell(_ client: Int, _ call: Int, _ outcome: CallOutcome) {
        guard hasMinds else { return }
        switch outcome {
        case .applied(let index): answers[client] = results[call]?.result(at: index).map(\.output)
        case .rejected: answers[client] = .failure(.rejected(.noLeader))
        case .unknown: answers[client] = .failure(.outcomeUnknown)
        case .answered, .unavailable, .waiting: answers[client] = nil
        }
    }

    func words(_ call: Int) -> (command: String?, output: String?) {
        (commands[call].map { "\($0)" }, outputs[call].map { "\($0)" })
    }

    func observe(_ call: Int, on member: Int) {
        guard let body = observations.removeValue(forKey: call) else { return }
        let seen = body(stations[member].applier.machine)
        observed[call] = seen
        recorder?.answered(call, seen)
    }

    func watch(_ call: Int, _ body: @escaping (borrowing Machine) -> String) {
        observations[call] = body
    }

    /// Reads a member's current state directly, without affecting the simulation.
    func peek<Value>(_ member: Int, _ body: (borrowing Machine) -> Value) -> Value {
        body(stations[member].applier.machine)
    }

    func applied(_ member: Int) -> (index: LogIndex, time: ClusterTime) {
        (stations[member].applier.index, stations[member].applier.now)
    }

    func nextDeadline(_ member: Int) -> ClusterTime? {
        stations[member].applier.standby.isStandby
            ? nil : stations[member].applier.machine.nextDeadline
    }

    func stateHash(_ member: Int) -> UInt64 {
        // Skip the hash in the middle of an entry: there is none, and encoding the state would load every cold value.
        if hasValueFiles(member), stations[member].applier.isHalfway { return 0 }
        // There is none during a durable state machine's replay either, and it may not take a snapshot then.
        if isDurable, stations[member].applier.machine.durableReplayEnd != nil { return 0 }
        return stateHash(of: stations[member], at: LogIndex(0))
    }

    func draw(_ client: Int, firstCall: Int, random: SplitMix64) -> DrawnCall {
        var random = random
        let call =
            hasMinds ? minds[client](answers[client], &random) : workload.next?(client, &random)
        switch call {
        case nil: return .nothing
        case .propose(let drawn):
            recorder?.asks(drawn)
            return .propose(encode(drawn, for: firstCall))
        case .observe(let consistency, let body):
            observations[firstCall] = body
            return .read(consistency)
        }
    }

    func encode(_ commands: [Machine.Command], for firstCall: Int) -> ProposalBatch {
        for (offset, command) in commands.enumerated() {
            self.commands[firstCall + offset] = command
        }
        var batch = ProposalBatch()
        for command in commands { batch.append { Machine.write(command: command, to: &$0) } }
        for (command, bytes) in zip(commands, batch.commands) {
            codecs.check(
                "a command", command, Array(bytes), read: Machine.readCommand,
                write: Machine.write(command:to:))
        }
        return batch
    }

    /// The checksum of a command's output, which is the same for its first execution and for a deduplicated retry.
    static func digest(of outcome: CommandOutcome<Machine.Output>) -> UInt32 {
        let bytes = bytes(of: outcome)
        return CRC32C.checksum(bytes, in: 0..<bytes.count)
    }

    static func bytes(of outcome: CommandOutcome<Machine.Output>) -> [UInt8] {
        var writer = ByteWriter(capacity: 64)
        switch outcome {
        case .executed(let output), .repeated(let output, _):
            Machine.write(output: output, to: &writer)
        case .refused(let error): "\(error)".write(to: &writer)
        case .session(let id): "\(id)".write(to: &writer)
        }
        return writer.bytes
    }
}
