// SPDX-License-Identifier: Apache-2.0

public import Raft
internal import SwiftRaftPlatform

extension Conformance {
    /// Checks that a durable state machine is deterministic, and survives restarts, crashes and snapshots.
    ///
    /// It runs in temporary directories. A crash is a copy of the files that is taken between two calls, so the check
    /// cannot tell whether a crash or a power cut within a commit is safe.
    /// - Parameters:
    ///   - machine: The state machine's type.
    ///   - environment: The value passed to each instance.
    ///   - seed: The seed for all random choices.
    ///   - count: The number of commands.
    ///   - next: Generates a command. Cover all kinds of command, also invalid ones.
    ///   - state: Reads the whole state, without the metadata.
    /// - Returns: The first violation, or `nil` if there is none.
    /// - Throws: Nothing. An error of `state` is a violation.
    public static func failure<Machine: DurableStateMachine>(
        of machine: Machine.Type, environment: Machine.Environment, seed: UInt64 = 1,
        commands count: Int = 300,
        _ next: (inout SplitMix64) -> Machine.Command,
        state: @escaping (Machine) throws -> some Equatable
    ) -> SimulationFailure? {
        var random: SplitMix64 = SplitMix64(seed: seed)
        let commands: [Machine.Command] = (0..<max(0, count)).map { _ in next(&random) }
        do {
            let root: String = try FileTree.makeTemporary()
            defer { FileTree.discard(root) }
            try DurableExamination(in: root, environment, commands, random, state).run()
            return nil
        } catch {
            return error as? SimulationFailure
                ?? SimulationFailure(
                    "a state machine throws only for a fault of its member", found: "\(error)",
                    expected: "no error",
                    cause: "An error that all members get would stop all of them.",
                    fix:
                        "Return the error of an invalid command in its output. Allow the deletion of absent metadata, reads during a snapshot, and any directory that a crash leaves behind."
                )
        }
    }

    /// Checks a durable state machine without an environment.
    /// - Parameters:
    ///   - machine: The state machine's type.
    ///   - seed: The seed for all random choices.
    ///   - count: The number of commands.
    ///   - next: Generates a command. Cover all kinds of command, also invalid ones.
    ///   - state: Reads the whole state, without the metadata.
    /// - Returns: The first violation, or `nil` if there is none.
    /// - Throws: Nothing. An error of `state` is a violation.
    public static func failure<Machine: DurableStateMachine>(
        of machine: Machine.Type, seed: UInt64 = 1, commands count: Int = 300,
        _ next: (inout SplitMix64) -> Machine.Command,
        state: @escaping (Machine) throws -> some Equatable
    ) -> SimulationFailure? where Machine.Environment == Void {
        failure(of: machine, environment: (), seed: seed, commands: count, next, state: state)
    }
}

/// Compares an instance that goes through crashes, restarts and snapshots with a reference instance.
///
/// The reference commits each command separately and never stops.
private final class DurableExamination<Machine: DurableStateMachine, State: Equatable> {
    private let root: String
    private let environment: Machine.Environment
    private let commands: [Machine.Command]
    private var random: SplitMix64
    private let read: (Machine) throws -> State
    /// The reference instance's state and state hash after each number of commands. `outputs` has its outputs.
    private var states: [(value: State, hash: UInt64?)] = []
    private var outputs: [Machine.Output] = []
    private var directoryCount: Int = 0

    private static var commandsPerEntry: Int { 3 }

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
        let machine: Machine = try open(makeDirectory())
        states = [(try read(machine), machine.stateHash)]
        for number in commands.indices {
            try call("beginTransaction()", machine.beginTransaction)
            outputs.append(
                try call("apply(_:_:) with \(ValueTree.summary(of: commands[number]))") {
                    try machine.apply(commands[number], context(number))
                })
            try call("commit(metadata:)") { try machine.commit(metadata: []) }
            states.append((try read(machine), machine.stateHash))
        }
        guard try read(open(makeDirectory())) == states[0].value,
            try read(machine) == states.last?.value
        else { throw SimulationFailure.sharedState }
        let changes: [Int] = commands.indices.filter { states[$0].value != states[$0 + 1].value }
        if changes.count >= 16, changes.allSatisfy({ $0 % Self.commandsPerEntry == 0 }) {
            throw SimulationFailure.skipsByIndex
        }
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
            let output: Machine.Output = try call("apply(_:_:)") {
                try machine.apply(reader.decode(), context(number))
            }
            guard Self.bytes(of: output) != Self.bytes(of: outputs[number]) else { continue }
            throw SimulationFailure(
                "a command has the same output on all members",
                found:
                    "\(ValueTree.summary(of: output)) for \(ValueTree.summary(of: commands[number]))",
                expected: ValueTree.summary(of: outputs[number]), cause: Self.causeOfDifference,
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
        let found: State = try call("reading the state") { try read(machine) }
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
        guard machine.stateHash != states[count].hash else { return }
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
        return ApplyContext(
            position: CommandPosition(index: LogIndex(UInt64(entry + 1)), offset: UInt32(offset)),
            term: Term(1),
            now: ClusterTime(milliseconds: 1_800_000_000_000 + 100 * Int64(entry)),
            version: Machine.machineVersions.upperBound)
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
