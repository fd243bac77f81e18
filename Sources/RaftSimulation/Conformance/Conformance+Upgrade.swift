// SPDX-License-Identifier: Apache-2.0

public import Raft

extension Conformance {
    /// Checks that members with the old and the new state machine can form one cluster during a rolling upgrade.
    ///
    /// For this check, keep a copy of the released state machine in your tests. Both state machines run under the
    /// highest machine version that the old one supports. Each must decode the other's commands.
    /// Wrap a durable state machine in `Durable`. The check then also runs its new migrations on the resulting state.
    /// - Parameters:
    ///   - old: The released state machine's type, and its environment.
    ///   - new: The next state machine's type, and its environment.
    ///   - seed: The seed for all random choices.
    ///   - count: The number of commands.
    ///   - next: Generates a command of the new state machine. Cover the new cases.
    /// - Returns: The first violation, or `nil` if there is none.
    public static func upgradeFailure<Old: StateMachine & ~Copyable, New: StateMachine & ~Copyable>(
        from old: (Old.Type, Old.Environment), to new: (New.Type, New.Environment),
        seed: UInt64 = 1, commands count: Int = 500, _ next: (inout SplitMix64) -> New.Command
    ) -> SimulationFailure? {
        var random: SplitMix64 = SplitMix64(seed: seed)
        do throws(SimulationFailure) {
            let cluster: MixedVersions<Old, New> = try MixedVersions(old.1, new.1)
            for number in 0..<UInt64(clamping: count) {
                try cluster.apply(next(&random), at: LogIndex(number + 1))
                if number % 50 == 49 { try cluster.exchangeSnapshots() }
            }
            try cluster.activateNewest()
            return nil
        } catch {
            return error
        }
    }

    /// Checks a rolling upgrade between two state machines without environments.
    /// - Parameters:
    ///   - old: The released state machine's type.
    ///   - new: The next state machine's type.
    ///   - seed: The seed for all random choices.
    ///   - count: The number of commands.
    ///   - next: Generates a command of the new state machine. Cover the new cases.
    /// - Returns: The first violation, or `nil` if there is none.
    public static func upgradeFailure<Old: StateMachine & ~Copyable, New: StateMachine & ~Copyable>(
        from old: Old.Type, to new: New.Type, seed: UInt64 = 1, commands count: Int = 500,
        _ next: (inout SplitMix64) -> New.Command
    ) -> SimulationFailure? where Old.Environment == Void, New.Environment == Void {
        upgradeFailure(from: (old, ()), to: (new, ()), seed: seed, commands: count, next)
    }
}

/// The state machines of two members during a rolling upgrade: one that has been upgraded, and one that has not.
private final class MixedVersions<Old: StateMachine & ~Copyable, New: StateMachine & ~Copyable> {
    private let version: MachineVersion = Old.machineVersions.upperBound
    private let environments: (old: Old.Environment, new: New.Environment)
    private var old: Old
    private var new: New

    init(_ oldEnvironment: Old.Environment, _ newEnvironment: New.Environment)
        throws(SimulationFailure)
    {
        environments = (oldEnvironment, newEnvironment)
        old = Old(oldEnvironment)
        new = New(newEnvironment)
        guard New.machineVersions.contains(version) else {
            throw failure(
                "the new program lacks version \(version)",
                cause: "An upgraded member cannot start.",
                fix: "Keep that version in machineVersions.")
        }
        old.adopt(version)
        new.adopt(version)
        try checkFailures()
    }

    func apply(_ command: New.Command, at index: LogIndex) throws(SimulationFailure) {
        guard New.requiredVersion(of: command) <= version else { return }
        let name: String = ValueTree.summary(of: command)
        guard
            let oldCommand = try? decode(
                encode { New.write(command: command, to: &$0) }, Old.readCommand)
        else {
            throw failure(
                "the old program cannot decode \(name)",
                cause:
                    "An upgraded leader would commit this command, and all other members would stop.",
                fix:
                    "If you have changed an existing command, undo that. For a new command, add a version to machineVersions, and return it from requiredVersion(of:)."
            )
        }
        try checkLogged(oldCommand)
        let now: ClusterTime = ClusterTime(
            milliseconds: 1_800_000_000_000 + 100 * Int64(index.rawValue))
        let context: ApplyContext = ApplyContext(
            index: index, term: Term(1), now: now, version: version)
        old.advance(to: context.now)
        new.advance(to: context.now)
        let results: (Old.Output?, New.Output?) = (
            old.applyUnlessFailed(oldCommand, context), new.applyUnlessFailed(command, context)
        )
        try checkFailures()
        guard case (let expected?, let output?) = results else { return }
        let seenByOld: Old.Output? = try? decode(
            encode { New.write(output: output, to: &$0) }, Old.readOutput)
        let bytes: [UInt8] = encode { Old.write(output: expected, to: &$0) }
        guard let seenByOld, encode({ Old.write(output: seenByOld, to: &$0) }) == bytes,
            (try? decode(bytes, New.readOutput)) != nil
        else {
            throw changedBehavior(
                "\(name) returns \(ValueTree.summary(of: output)) instead of \(ValueTree.summary(of: expected))"
            )
        }
        guard old.stateHash == new.stateHash else {
            throw changedBehavior("the state hashes differ after \(name)")
        }
    }

    /// Checks that the new program can replay a command as the old one has logged it.
    private func checkLogged(_ command: Old.Command) throws(SimulationFailure) {
        let logged: [UInt8] = encode { Old.write(command: command, to: &$0) }
        guard (try? decode(logged, New.readCommand)) == nil else { return }
        throw failure(
            "the new program cannot decode the old program's \(ValueTree.summary(of: command))",
            cause: "The log has such commands, so an upgraded member could not rebuild its state.",
            fix:
                "Leave the old case as it is. Add a new case, or an optional property, in a new machine version."
        )
    }

    /// Runs the new program's migrations on the state that the commands have left.
    func activateNewest() throws(SimulationFailure) {
        guard New._durable != nil else { return }
        new.adopt(New.machineVersions.upperBound)
        try checkFailures()
    }

    private func checkFailures() throws(SimulationFailure) {
        guard let error = old.durableFailure ?? new.durableFailure else { return }
        throw failure(
            "the \(old.durableFailure == nil ? "new" : "old") program fails: \(error.message)",
            cause: "All members with that program would stop.",
            fix:
                "Make each migration work on any state that the previous version can leave, and keep the old schema in use until then."
        )
    }

    /// Restores the old state machine from the new one's snapshot, and the new state machine from the old one's.
    func exchangeSnapshots() throws(SimulationFailure) {
        var fromOld: ByteReader = ByteReader(Applier<Old>.bytes(of: old.capture()))
        var fromNew: ByteReader = ByteReader(Applier<New>.bytes(of: new.capture()))
        do throws(DecodingFailure) {
            new = try New(restoring: &fromOld, environments.new)
            old = try Old(restoring: &fromNew, environments.old)
            try fromOld.finish()
            try fromNew.finish()
            old.resumeDurable(in: version)
            new.resumeDurable(in: version)
        } catch {
            throw failure(
                "one program cannot restore the other's snapshot: \(error)",
                cause: "The encoding of the state has changed.",
                fix:
                    "Make new properties optional, and keep the old ones until the new version is active."
            )
        }
        try checkFailures()
    }

    private func changedBehavior(_ found: String) -> SimulationFailure {
        failure(
            found, cause: "The behavior has changed within a machine version.",
            fix: "Add a version, and keep the old behavior until ApplyContext.version reaches it.")
    }

    private func failure(_ found: String, cause: String, fix: String) -> SimulationFailure {
        SimulationFailure(
            "old and new members work together", found: found,
            expected: "the same behavior under version \(version)", cause: cause, fix: fix)
    }

    private func encode(_ write: (inout ByteWriter) -> Void) -> [UInt8] {
        var writer: ByteWriter = ByteWriter()
        write(&writer)
        return writer.bytes
    }

    private func decode<Value>(
        _ bytes: [UInt8], _ read: (inout ByteReader) throws(DecodingFailure) -> Value
    ) throws(DecodingFailure) -> Value {
        var reader: ByteReader = ByteReader(bytes)
        let value: Value = try read(&reader)
        try reader.finish()
        return value
    }
}
