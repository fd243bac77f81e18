// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftPlatform

/// Compares an instance that goes through crashes, restarts and snapshots with a reference instance.
///
/// The reference commits each command separately and never stops.
final class DurableExamination<Machine: DurableStateMachine, State: Equatable> {
    private let root: String
    private let environment: Machine.Environment
    private let commands: [Machine.Command]
    private var random: SplitMix64
    private let read: (Machine) throws -> State
    /// What the reference instance shows after each number of commands.
    private var states: [(value: State, hash: UInt64?, deadline: ClusterTime?)] = []
    /// The reference instance's outputs; nil for a command that is left out.
    private var outputs: [Machine.Output?] = []
    private var directoryCount: Int = 0

    private static var commandsPerEntry: Int { 3 }
    /// The most calls of `advance(to:)` with one time, after which a timer that is still due fails the check.
    private static var maximumTicks: Int { 10_000 }

    init(
        in root: String, _ environment: Machine.Environment, _ commands: [Machine.Command],
        _ random: SplitMix64, _ read: @escaping (Machine) throws -> State
    ) {
        (self.root, self.environment, self.commands, self.random, self.read) = (
            root, environment, commands, random, read
        )
    }

    func run() throws {
        try runReference()
        var (directory, done): (String, Int) = (try makeDirectory(), 0)
        try interruptMigrations(in: directory)
        try compare(
            create(in: directory), after: 0,
            "releasing an instance undoes exactly the open transaction",
            cause:
                "A migration commits its changes, or the initial state differs between instances.",
            fix: "In migrate(to:), use the open transaction, and do not commit it.")
        var round: Int = 0
        while done < commands.count {
            let last: String = directory
            (directory, done) =
                try round % 2 == 0
                ? crash(in: directory, after: done) : moveBySnapshot(from: directory, after: done)
            FileTree.discard(last)
            round += 1
        }
    }

    private func runReference() throws {
        let machine: Machine = try create(in: makeDirectory())
        states = [try observe(machine)]
        for number in commands.indices {
            try call("beginTransaction()", machine.beginTransaction)
            outputs.append(try execute(commands[number], number, on: machine))
            try call("commit(metadata:)") { try machine.commit(metadata: []) }
            states.append(try observe(machine))
        }
        guard try read(create(in: makeDirectory())) == states[0].value,
            try read(machine) == states.last?.value
        else { throw SimulationFailure.sharedState }
        // A change at the start of an entry may be the work of a timer instead.
        let changes: [Int] = commands.indices.filter {
            states[$0].value != states[$0 + 1].value
                && (states[$0].deadline == nil || $0 % Self.commandsPerEntry != 0)
        }
        if changes.count >= 16, changes.allSatisfy({ $0 % Self.commandsPerEntry == 0 }) {
            throw SimulationFailure.skipsByIndex
        }
    }

    /// Creates the initial state, with the migrations up to the lowest supported version.
    private func create(in directory: String) throws -> Machine {
        let machine: Machine = try open(directory)
        try call("beginTransaction()", machine.beginTransaction)
        try migrate(machine, from: MachineVersion(0), to: Machine.machineVersions.lowerBound)
        try call("commit(metadata:)") { try machine.commit(metadata: []) }
        return machine
    }

    /// Runs all migrations in an empty directory, and releases the instance without a commit.
    private func interruptMigrations(in directory: String) throws {
        let machine: Machine = try open(directory)
        try call("beginTransaction()", machine.beginTransaction)
        try migrate(machine, from: MachineVersion(0), to: Machine.machineVersions.upperBound)
    }

    private func migrate(_ machine: Machine, from old: MachineVersion, to new: MachineVersion)
        throws
    {
        guard let machine = machine as? any MigratingStateMachine else { return }
        for number in old.rawValue..<new.rawValue {
            try call("migrate(to: \(number + 1))") {
                try machine.migrate(to: MachineVersion(number + 1))
            }
        }
    }

    /// Applies a command as a member does. The first one of an entry comes after the timers and migrations that are due.
    /// - Returns: nil if the command needs a later version.
    private func execute(_ command: Machine.Command, _ number: Int, on machine: Machine) throws
        -> Machine.Output?
    {
        let context: ApplyContext = context(number)
        if number % Self.commandsPerEntry == 0 {
            try fireTimers(of: machine, at: context.now)
            try migrate(
                machine, from: self.context(max(0, number - 1)).version, to: context.version)
        }
        guard Machine.requiredVersion(of: command) <= context.version else { return nil }
        return try call("apply(_:_:) with \(ValueTree.summary(of: command))") {
            try machine.apply(command, context)
        }
    }

    private func fireTimers(of machine: Machine, at now: ClusterTime) throws {
        guard let machine = machine.asTimerMachine else { return }
        for _ in 0..<Self.maximumTicks {
            guard let deadline = try call("nextDeadline", { try machine.nextDeadline }),
                deadline <= now
            else { return }
            try call("advance(to:)") { try machine.advance(to: now) }
        }
        throw SimulationFailure(
            "a machine is done with what is due at some time",
            found:
                "nextDeadline is still due after advance(to: \(now)) was called \(Self.maximumTicks) times",
            expected: "a later deadline, or none",
            cause: "The leader would append entries without end.",
            fix:
                "In advance(to:), remove the timers that are due, including those at exactly that time."
        )
    }

    private func observe(_ machine: Machine) throws -> (
        value: State, hash: UInt64?, deadline: ClusterTime?
    ) {
        (
            try call("reading the state") { try read(machine) },
            try call("readStateHash()", machine.readStateHash),
            try call("nextDeadline") { try machine.asTimerMachine?.nextDeadline }
        )
    }

    /// Interrupts a durable state machine's open transaction in two ways, by a crash and by releasing the instance, and
    /// checks that both undo exactly that transaction.
    private func crash(in directory: String, after start: Int) throws -> (String, Int) {
        let copy: String = try makeDirectory()
        let done: Int = try interrupt(in: directory, after: start, copyingTo: copy)
        for (path, end) in [(copy, "a crash"), (directory, "releasing an instance")] {
            let machine: Machine = try open(path)
            try checkMetadata(of: machine, after: done)
            try compare(
                machine, after: done, "\(end) undoes exactly the open transaction",
                cause: "Changes are stored before their commit, or not with it.",
                fix:
                    "Store the changes and the metadata in one atomic step, and only in commit(metadata:)."
            )
        }
        return (copy, done)
    }

    private func interrupt(in directory: String, after start: Int, copyingTo copy: String) throws
        -> Int
    {
        let machine: Machine = try open(directory)
        defer { withExtendedLifetime(machine) {} }
        let done: Int = try commit(on: machine, after: commit(on: machine, after: start))
        _ = try apply(to: machine, after: done)
        try FileTree.copy(directory, to: copy)
        return done
    }

    private func moveBySnapshot(from directory: String, after start: Int) throws -> (String, Int) {
        let machine: Machine = try open(directory)
        defer { withExtendedLifetime(machine) {} }
        let done: Int = try commit(on: machine, after: start)
        var parts: ArraySlice<[UInt8]> = try snapshot(of: machine, after: done)[...]
        let target: String = try makeDirectory()
        try call("restore(_:into:_:)") {
            try Machine.restore({ parts.popFirst() }, into: target, environment)
        }
        try compare(
            open(target), after: done,
            "a snapshot restores the state at which it began",
            cause:
                "The snapshot shows later transactions or lacks a part of the state, or restore(_:into:_:) does not commit it.",
            fix:
                "Fix the snapshot's contents in snapshot(), for example with a read transaction or with hard links to immutable files. Store all parts before restore returns."
        )
        return (target, done)
    }

    private func snapshot(of machine: Machine, after start: Int) throws -> [[UInt8]] {
        let nextPart: SnapshotParts = try call("snapshot()", machine.snapshot)
        var (parts, done): ([[UInt8]], Int) = ([], try commit(on: machine, after: start))
        while let part = try call("the result of snapshot()", nextPart) {
            parts.append(part)
            if parts.count < 3 { done = try commit(on: machine, after: done) }
        }
        return parts
    }

    /// Opens a transaction, applies up to three entries, and compares their outputs with the reference instance's.
    /// Returns the total number of commands applied.
    private func apply(to machine: Machine, after start: Int) throws -> Int {
        let end: Int = min(
            commands.count, start + Self.commandsPerEntry * Int(1 + random.next(below: 3)))
        try call("beginTransaction()", machine.beginTransaction)
        for number in start..<end {
            var reader: ByteReader = ByteReader(Self.bytes(of: commands[number]))
            let command: Machine.Command = try call("decoding a command") { try reader.decode() }
            guard let output = try execute(command, number, on: machine),
                let expected = outputs[number],
                Self.bytes(of: output) != Self.bytes(of: expected)
            else { continue }
            throw SimulationFailure(
                "a command has the same output on all members",
                found:
                    "\(ValueTree.summary(of: output)) for \(ValueTree.summary(of: commands[number]))",
                expected: ValueTree.summary(of: expected), cause: Self.causeOfDifference,
                fix: Self.fixOfDifference)
        }
        return end
    }

    private func commit(on machine: Machine, after start: Int) throws -> Int {
        let end: Int = try apply(to: machine, after: start)
        try call("commit(metadata:)") { try machine.commit(metadata: Self.metadata(after: end)) }
        try compare(
            machine, after: end, "the same commands give the same state",
            cause: Self.causeOfDifference, fix: Self.fixOfDifference)
        return end
    }

    /// Returns the metadata to commit. It always overwrites one key, and sets or deletes another by the parity of
    /// `count`.
    private static func metadata(after count: Int) -> [(key: Int64, value: [UInt8]?)] {
        [(0, bytes(of: count)), (1 << 40, count % 2 == 0 ? [0, 255] + bytes(of: count) : nil)]
    }

    private func checkMetadata(of machine: Machine, after count: Int) throws {
        let expected: [(key: Int64, value: [UInt8]?)] = Self.metadata(after: count)
        // Commit an unrelated metadata key first, to check that a commit keeps the keys that it does not name.
        try call("beginTransaction()", machine.beginTransaction)
        try call("commit(metadata:)") { try machine.commit(metadata: [(1, [1])]) }
        for (key, value) in expected {
            let found: [UInt8]? = try call("metadata(for:)") { try machine.metadata(for: key) }
            guard found != value else { continue }
            throw SimulationFailure(
                "committed metadata survives a restart",
                found: "\(found?.description ?? "nil") for key \(key)",
                expected: value?.description ?? "nil",
                cause: "The metadata is not stored with the data.",
                fix:
                    "In commit(metadata:), store each value, delete each key whose value is nil, and keep all other keys."
            )
        }
    }

    private func compare(
        _ machine: Machine, after count: Int, _ property: String, cause: String, fix: String
    ) throws {
        let (found, hash, deadline): (State, UInt64?, ClusterTime?) = try observe(machine)
        guard found == states[count].value else {
            let sides: (left: String, right: String) =
                ValueDifference(
                    ValueTree(reflecting: found), ValueTree(reflecting: states[count].value))?
                .sides(from: "state")
                ?? (ValueTree.summary(of: found), ValueTree.summary(of: states[count].value))
            throw SimulationFailure(
                property, found: "\(sides.left) after \(count) commands", expected: sides.right,
                cause: cause, fix: fix)
        }
        guard deadline == states[count].deadline else {
            throw SimulationFailure(
                "equal states have equal deadlines",
                found: "\(deadline?.description ?? "nil") after \(count) commands",
                expected: states[count].deadline?.description ?? "nil",
                cause: "The timers are kept in memory, so a restart or a restore loses them.",
                fix: "Derive nextDeadline from the stored state.")
        }
        guard hash != states[count].hash else { return }
        throw SimulationFailure(
            "equal states have equal hashes", found: "another stateHash after \(count) commands",
            expected: "the same hash, also after a restart or a restore",
            cause: "The hash is not stored with the state, or covers the metadata.",
            fix: "Keep the hash in your transactions and snapshots.")
    }

    private static var causeOfDifference: String {
        "The result depends on a clock, on randomness, on where transactions end, or on a value that a restart loses."
    }

    private static var fixOfDifference: String {
        "Use only the command, its ApplyContext and the stored state, including the changes of the open transaction."
    }

    private func context(_ number: Int) -> ApplyContext {
        let (entry, offset): (Int, Int) = number.quotientAndRemainder(
            dividingBy: Self.commandsPerEntry)
        // Each version gets an equal share of the entries, and the last entry has the newest one.
        let (known, last): (ClosedRange<MachineVersion>, Int) = (
            Machine.machineVersions, max(1, (commands.count - 1) / Self.commandsPerEntry)
        )
        let span: Int = Int(known.upperBound.rawValue - known.lowerBound.rawValue)
        let rise: Int = min(span, entry * (span + 1) / last)
        // Time jumps by a day now and then, so that long timers become due too.
        let elapsed: Int64 = 100 * Int64(entry) + 86_400_000 * Int64(entry / 16)
        return ApplyContext(
            position: CommandPosition(index: LogIndex(UInt64(entry + 1)), offset: UInt32(offset)),
            term: Term(1),
            now: ClusterTime(milliseconds: 1_800_000_000_000 + elapsed),
            version: MachineVersion(known.lowerBound.rawValue + UInt32(rise)))
    }

    private func open(_ directory: String) throws -> Machine {
        try call("init(directory:_:)") { try Machine(directory: directory, environment) }
    }

    private func call<Value>(_ name: @autoclosure () -> String, _ body: () throws -> Value) throws
        -> Value
    {
        do { return try body() } catch {
            throw RaftError(.inputOutput, "\(name()) throws: \(error)")
        }
    }

    private func makeDirectory() throws -> String {
        directoryCount += 1
        try Files.makeDurableDirectory("\(root)/\(directoryCount)")
        return "\(root)/\(directoryCount)"
    }

    private static func bytes(of value: some Encodable) -> [UInt8] {
        var writer: ByteWriter = ByteWriter()
        writer.encode(value)
        return writer.bytes
    }
}
