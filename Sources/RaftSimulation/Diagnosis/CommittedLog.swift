// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The committed entries of a run and their results on the reference state machine, kept to replay
/// them and diagnose nondeterminism.
final class CommittedLog<Machine: StateMachine & ~Copyable> {
    struct Record {
        let entry: LogEntry
        /// The encoded outcome of each command.
        let outputs: [[UInt8]]
        let footprint: Footprint
    }

    /// The first committed entries with their results, as many as fit into this recording's byte limit.
    private(set) var records: [Record] = []
    var origin: Origin?
    let environment: Machine.Environment
    let docket: Docket
    private let limits: SessionLimits
    private let versions: ClosedRange<MachineVersion>
    private var remainingBytes: Int

    init(
        _ environment: Machine.Environment, _ limits: SessionLimits,
        _ versions: ClosedRange<MachineVersion>, _ docket: Docket, byteLimit: Int
    ) {
        (self.environment, self.limits, self.versions) = (environment, limits, versions)
        self.docket = docket
        remainingBytes = byteLimit
    }

    var entries: [LogEntry] { records.map { $0.entry } }

    /// Stops recording committed entries. Call it when the reference state has been replaced by a snapshot, because a
    /// replay of the log could not apply the entries that follow.
    func close() { remainingBytes = -1 }

    func append(_ entry: LogEntry, outputs: [[UInt8]], _ footprint: Footprint) {
        remainingBytes -= entry.bytes.count
        for output in outputs { remainingBytes -= output.count }
        guard remainingBytes >= 0 else { return }
        records.append(Record(entry: entry, outputs: outputs, footprint: footprint))
    }

    /// Creates an applier on which `begin(at:)` has not been called yet. By default it never pauses within an entry.
    func makeApplier(steps: Int = 1 << 40) -> Applier<Machine> {
        Applier(
            environment, sessions: limits, abilities: Abilities(machine: versions), steps: steps)
    }

    /// Creates a state machine that is ready for the first entry.
    func makeInstance(steps: Int = 1 << 40) throws(RaftError) -> ReplayInstance<Machine> {
        let instance = ReplayInstance(makeApplier(steps: steps), docket)
        if let origin { try instance.applier.begin(at: origin) }
        return instance
    }

    /// Creates a state machine and applies the entries up to an index.
    func replay(through index: LogIndex) throws(RaftError) -> ReplayInstance<Machine> {
        let instance = try makeInstance()
        for record in records where record.entry.index <= index { try instance.apply(record.entry) }
        return instance
    }

    /// Creates a state machine from a snapshot of another.
    func restore(_ applier: inout Applier<Machine>) throws(DecodingFailure) -> Applier<Machine> {
        try applier.restored(environment, sessions: limits)
    }
}

/// One instance of the state machine on which the committed log is replayed for a diagnosis.
final class ReplayInstance<Machine: StateMachine & ~Copyable> {
    var applier: Applier<Machine>
    /// The outcomes of the last entry's commands.
    private var outcomes: [CommandOutcome<Machine.Output>] = []
    private let docket: Docket

    init(_ applier: consuming Applier<Machine>, _ docket: Docket) {
        self.applier = applier
        self.docket = docket
    }

    func apply(_ entry: LogEntry) throws(RaftError) {
        var applied = try applier.apply(entry, awaiting: nil, docket.precautions(for: entry))
        while applied == nil { applied = try applier.proceed() }
        outcomes = applied?.outputs.map { $0.outcome } ?? []
    }

    /// The encoded outcomes of the last entry's commands.
    var outputs: [[UInt8]] { outcomes.map { Machines<Machine>.bytes(of: $0) } }

    func output(_ position: Int) -> Sample {
        let outcome = outcomes[position]
        let tree = outcome.output.map { ValueTree(reflecting: $0) }
        return Sample(
            tree: tree ?? ValueTree(reflecting: outcome),
            bytes: Machines<Machine>.bytes(of: outcome))
    }

    var state: Sample { applier.sample() }

    /// The bytes by which instances are compared: the state machine's hash if it has one, and otherwise its snapshot.
    var fingerprint: [UInt8] {
        guard let hash = applier.machine.stateHash else {
            return Applier<Machine>.bytes(of: applier.machine.capture())
        }
        var writer = ByteWriter()
        writer.write(hash)
        return writer.bytes
    }
}

extension Applier where Machine: ~Copyable {
    static func bytes(of capture: Machine.Capture) -> [UInt8] {
        var writer = ByteWriter()
        Machine.write(capture, to: &writer)
        return writer.bytes
    }

    mutating func sample() -> Sample {
        let capture = machine.capture()
        return Sample(
            tree: ValueTree(reflecting: capture), bytes: Self.bytes(of: capture),
            hash: machine.stateHash)
    }

    /// Returns the cluster time one millisecond before an entry, to which advancing the state machine must have no
    /// effect. Returns nil if the state machine has already reached that time, or has a deadline by then.
    func idleMoment(before entry: LogEntry) -> ClusterTime? {
        let moment = ClusterTime(milliseconds: entry.time.milliseconds - 1)
        guard moment > now else { return nil }
        if let deadline = machine.nextDeadline, deadline <= moment { return nil }
        return moment
    }
}
