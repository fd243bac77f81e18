// SPDX-License-Identifier: Apache-2.0

public import Raft

/// Conformance checks for your own state machine, file system or transport.
///
/// ```swift
/// #expect(Conformance.failure(of: Counter.self) { random in Int(random.next(below: 10)) } == nil)
/// ```
/// Each check returns a description of the first violation that it finds. The checks are fast
/// enough for unit tests. Use ``Simulation`` to find bugs that appear only between members.
public enum Conformance {
    /// Checks that a state machine is deterministic across members and restarts.
    ///
    /// The check serializes and deserializes every command and output, and applies the commands to
    /// several instances. One is restored from snapshots, and one has its time advanced more often.
    /// If they diverge, further instances replay the same input to find the command and the likely
    /// cause, which the failure has in its ``SimulationFailure/diagnosis``.
    /// - Parameters:
    ///   - machine: The state machine's type.
    ///   - environment: The value passed to each instance. The instances run side by side and must
    ///     not share mutable state.
    ///   - seed: The seed for all random choices.
    ///   - count: The number of commands. The run time is proportional to this times the state
    ///     size.
    ///   - next: Generates a command. Cover all kinds of command, and often target the same data.
    /// - Returns: The first violation, or `nil` if there is none.
    public static func failure<Machine: StateMachine & ~Copyable>(
        of machine: Machine.Type, environment: Machine.Environment, seed: UInt64 = 1,
        commands count: Int = 2000, _ next: (inout SplitMix64) -> Machine.Command
    ) -> SimulationFailure? {
        var examination = MachineExamination<Machine>(environment, seed: seed)
        for number in 0..<count {
            examination.pass(number, of: count)
            examination.apply(next)
            if examination.docket.failure != nil { break }
        }
        return examination.machines.lifeCycleFailure ?? examination.docket.failure
    }

    /// Checks that a state machine without an environment is deterministic across members and
    /// restarts.
    /// - Parameters:
    ///   - machine: The state machine's type.
    ///   - seed: The seed for all random choices.
    ///   - count: The number of commands. The run time is proportional to this times the state
    ///     size.
    ///   - next: Generates a command. Cover all kinds of command, and often target the same data.
    /// - Returns: The first violation, or `nil` if there is none.
    public static func failure<Machine: StateMachine & ~Copyable>(
        of machine: Machine.Type, seed: UInt64 = 1, commands count: Int = 2000,
        _ next: (inout SplitMix64) -> Machine.Command
    ) -> SimulationFailure? where Machine.Environment == Void {
        failure(of: machine, environment: (), seed: seed, commands: count, next)
    }
}

/// Generates a log for a state machine, and applies it to the same checked instances that a simulation uses.
private struct MachineExamination<Machine: StateMachine & ~Copyable> {
    let docket = Docket()
    let machines: Machines<Machine>
    private var random: SplitMix64
    private var index = LogIndex.zero
    private var time = ClusterTime(milliseconds: 1_800_000_000_000)
    private var sequence: UInt64 = 0
    private var version = Machine.machineVersions.lowerBound
    private var parts: (whole: [UInt8], written: ByteWriter)?

    /// The number of consecutive ticks (entries that only advance time) after which a state machine that still has a
    /// due deadline fails the check.
    private static var patience: Int { 10_000 }

    init(_ environment: Machine.Environment, seed: UInt64) {
        random = SplitMix64(seed: seed)
        let known = Machine.machineVersions
        var profile = SimulationProfile()
        profile.versions.count =
            UInt64(known.upperBound.rawValue - known.lowerBound.rawValue) + 1
        machines = Machines(
            members: [], environment: environment, workload: SimulationWorkload(),
            profile: profile, random: random, docket: docket)
        machines.beginReference(
            at: Origin(members: [], versions: Versions(machine: known.lowerBound)))
    }

    private var deadline: ClusterTime? { machines.reference.applier.machine.nextDeadline }

    /// Advances cluster time before command batch `number` out of `count`.
    ///
    /// It also raises the machine version at even intervals, so that the check covers all supported versions.
    mutating func pass(_ number: Int, of count: Int) {
        let known = Machine.machineVersions
        let span = Int(known.upperBound.rawValue - known.lowerBound.rawValue) + 1
        let due = MachineVersion(known.lowerBound.rawValue + UInt32(number * span / count))
        if due > version {
            version = due
            var writer = ByteWriter()
            Versions(machine: due).write(to: &writer)
            append(.versions, writer.bytes)
        }
        let step = Int64(random.next(below: random.next(below: 32) == 0 ? 20_000 : 20))
        let moment = ClusterTime(milliseconds: time.milliseconds + step)
        // Append a tick entry for each deadline of the state machine that is due, as a leader without client writes
        // does. At random, the tick's time is later than the deadline.
        for _ in 0..<Self.patience {
            guard docket.failure == nil else { return }
            guard let deadline, deadline <= moment else {
                time = moment
                return
            }
            time = random.next(below: 2) == 0 ? moment : max(time, deadline)
            append(.tick)
        }
        docket.note(
            "a machine is done with what is due at some time",
            found:
                "nextDeadline is \(deadline?.description ?? "nil") after advance(to: \(time)) was "
                + "called \(Self.patience) times",
            expected: "a later deadline, or none")
    }

    /// Applies one entry with one to three generated commands.
    mutating func apply(_ next: (inout SplitMix64) -> Machine.Command) {
        var commands: [Machine.Command] = []
        for _ in 0...random.next(below: 3) { commands.append(next(&random)) }
        let batch = machines.encode(commands, for: Int(sequence))
        guard docket.failure == nil else { return }
        var writer = ByteWriter()
        for bytes in batch.commands {
            sequence += 1
            writer.write(StreamID(rawValue: 1 << 63).rawValue)
            writer.write(sequence)
            writer.write(UInt32(bytes.count))
            writer.write(raw: bytes)
        }
        append(.commands, writer.bytes, count: commands.count)
        checkParts()
    }

    private mutating func append(_ kind: LogEntry.Kind, _ bytes: [UInt8] = [], count: Int = 0) {
        index = index.next
        let entry = LogEntry(
            kind: kind, group: .first, term: Term(1), index: index, time: time,
            commandCount: UInt32(count), commands: [bytes[...]])
        do throws(RaftError) { _ = try machines.commit(entry) } catch {
            docket.note(
                "a machine carries out every command that was proposed", found: "\(error)",
                expected: "readCommand(from:) reads what write(command:to:) writes")
        }
    }

    /// Checks that an incremental snapshot, written while commands change the state, equals one written at once.
    private mutating func checkParts() {
        let reference = machines.reference
        guard var parts else {
            if reference.applier.clearLeftovers() { return }
            let whole = Applier<Machine>.bytes(of: reference.applier.machine.capture())
            if reference.applier.machine.beginCapture() { parts = (whole, ByteWriter()) }
            return
        }
        let progress = reference.applier.machine.writeCapture(16, to: &parts.written)
        self.parts = progress == .more ? parts : nil
        guard progress != .more else { return }
        reference.applier.machine.endCapture()
        if progress == .done, parts.written.bytes != parts.whole {
            let failure = SimulationFailure(
                property: "a capture in parts has the bytes that one in one go would have had",
                found:
                    "a different snapshot of \(parts.written.bytes.count) bytes, after entry \(index)",
                expected:
                    "the \(parts.whole.count) bytes of the state when beginCapture() was called"
            )
            docket.note(
                Diagnostician(log: machines.log).explainParts(
                    failure, parts: parts.written.bytes, whole: parts.whole))
        }
    }
}
