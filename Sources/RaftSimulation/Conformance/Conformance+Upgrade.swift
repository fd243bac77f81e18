// SPDX-License-Identifier: Apache-2.0

public import Raft

extension Conformance {
    /// Checks that members with the old and the new state machine can form one cluster during a rolling upgrade.
    ///
    /// For this check, keep a copy of the released state machine in your tests. Both state machines run under the
    /// highest machine version that the old one supports.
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
                    "Add a version to machineVersions, and return it from requiredVersion(of:) for this command."
            )
        }
        let context: ApplyContext = ApplyContext(
            index: index, term: Term(1),
            now: ClusterTime(milliseconds: 1_800_000_000_000 + 100 * Int64(index.rawValue)),
            version: version)
        old.advance(to: context.now)
        new.advance(to: context.now)
        let (expected, output): (Old.Output, New.Output) = (
            old.apply(oldCommand, context), new.apply(command, context)
        )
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

    /// Restores the old state machine from the new one's snapshot, and the new state machine from the old one's.
    func exchangeSnapshots() throws(SimulationFailure) {
        var fromOld: ByteReader = ByteReader(Applier<Old>.bytes(of: old.capture()))
        var fromNew: ByteReader = ByteReader(Applier<New>.bytes(of: new.capture()))
        do throws(DecodingFailure) {
            new = try New(restoring: &fromOld, environments.new)
            old = try Old(restoring: &fromNew, environments.old)
            try fromOld.finish()
            try fromNew.finish()
        } catch {
            throw failure(
                "one program cannot restore the other's snapshot: \(error)",
                cause: "The encoding of the state has changed.",
                fix:
                    "Make new properties optional, and keep the old ones until the new version is active."
            )
        }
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
