// SPDX-License-Identifier: Apache-2.0

import Raft

@testable import KVStateMachine

/// Two stores that must agree. One applies each command at once. The other works in slices and restarts from snapshots.
final class StorePair {
    var now: Int64 = 1_000_000
    private var whole: KVStore
    private var sliced: KVStore
    private var index: UInt64 = 1000

    init(snapshot: [UInt8]? = nil) throws {
        whole = try Self.store(from: snapshot)
        sliced = try Self.store(from: snapshot)
    }

    private static func store(from snapshot: [UInt8]?) throws -> KVStore {
        var reader = ByteReader(snapshot ?? [])
        var store = snapshot == nil ? KVStore() : try KVStore(restoring: &reader, ())
        try reader.finish()
        store.scripting.machine = ScriptMachine(LuaTarget.limits)
        return store
    }

    /// True if further commands would take much time only because of the amount of data.
    var isLarge: Bool { whole.datasetBytes > 2 << 20 }

    @discardableResult
    func apply(_ command: KVCommand) throws -> KVReply {
        var writer = ByteWriter()
        command.write(to: &writer)
        var reader = ByteReader(writer.bytes)
        let logged = try KVCommand(from: &reader)

        index += 1
        let time = ClusterTime(milliseconds: now)
        func context(steps: Int) -> ApplyContext {
            ApplyContext(
                index: LogIndex(index), term: Term(1), now: time,
                version: KVStore.machineVersions.upperBound, steps: steps)
        }
        whole.advance(to: time)
        sliced.advance(to: time)
        let reply = whole.apply(command, context(steps: 256))
        let steps = [1, 3, 256][Int(index % 3)]
        var other = sliced.begin(logged, context(steps: steps))
        while other == nil { other = sliced.proceed(steps) }

        try FuzzFinding.unless(reply == other, "the replies to \(command) differ")
        // Commands are refused by the dataset's size, which the hash does not cover.
        try FuzzFinding.unless(
            whole.stateHash == sliced.stateHash && whole.datasetBytes == sliced.datasetBytes,
            "the states differ after \(command)")
        // A session stores the reply in snapshots.
        writer = ByteWriter()
        KVStore.write(output: reply, to: &writer)
        reader = ByteReader(writer.bytes)
        _ = try KVStore.readOutput(from: &reader)
        return reply
    }

    /// Restarts the second store from its snapshot, which it returns.
    @discardableResult
    func restart() throws -> [UInt8] {
        var writers = (ByteWriter(), ByteWriter())
        KVStore.write(whole.capture(), to: &writers.0)
        KVStore.write(sliced.capture(), to: &writers.1)
        try FuzzFinding.unless(writers.0.bytes == writers.1.bytes, "the snapshots differ")
        whole._checkInvariants()
        sliced = try Self.store(from: writers.1.bytes)
        try FuzzFinding.unless(whole.stateHash == sliced.stateHash, "a restart changed the state")
        return writers.1.bytes
    }
}
