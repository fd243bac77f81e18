// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// A store that is fed as a member feeds it: every command is encoded, decoded and applied in an
/// entry of its own, at a time that the test sets.
final class StoreBench {
    var store: KVStore
    /// The time of the next entry.
    var now: Int64 = 1_000_000
    /// That of the last entry.
    var index: UInt64 = 0
    /// Whether every entry has an index of its own, as in a log: else keys have equal revisions.
    var countsEntries = true
    var version = KVStore.machineVersions.upperBound

    /// The value files of a store that has some.
    var disk: ValueDisk?

    init() { store = KVStore() }

    init(on disk: ValueDisk) {
        store = KVStore(files: disk.files, ())
        self.disk = disk
    }

    init(restoring bytes: [UInt8]) throws {
        var reader = ByteReader(bytes)
        store = try KVStore(restoring: &reader, ())
        try reader.finish()
        now = store.clusterTime.milliseconds
    }

    /// What a member does with an entry that holds nothing but its time.
    func tick() { store.advance(to: ClusterTime(milliseconds: now)) }

    func pass(_ milliseconds: Int64) {
        now += milliseconds
        tick()
    }

    /// - Parameter steps: How much is done at a time, if not all in one go.
    func apply(_ command: KVCommand, steps: Int? = nil) -> KVReply {
        if countsEntries { index += 1 }
        tick()
        let context = ApplyContext(
            index: LogIndex(index), term: Term(1), now: ClusterTime(milliseconds: now),
            version: version, steps: steps ?? 256)
        guard let steps else { return store.apply(command, context) }
        if let reply = store.begin(command, context) { return reply }
        while true {
            disk?.runJobs()
            if let reply = store.proceed(steps) { return reply }
        }
    }

    var stateHash: UInt64? { store.stateHash }

    /// Carries a command out.
    /// - Parameters:
    ///   - line: Words as one would type them.
    ///   - arguments: Further ones, of any bytes.
    @discardableResult
    func run(_ line: String, _ arguments: [UInt8]...) throws -> KVReply {
        apply(try KVCommand(line.words + arguments))
    }

    /// Asks twice, beside the log and through it: the answers must be the same.
    func ask(_ line: String, _ arguments: [UInt8]...) throws -> KVReply {
        let command = try KVCommand(line.words + arguments)
        let direct = store.answer(command)
        let logged = apply(command)
        return direct == logged ? direct : .array([direct, logged])
    }

    var captured: [UInt8] {
        var writer = ByteWriter()
        KVStore.write(store.capture(), to: &writer)
        return writer.bytes
    }

    /// The keys that are stored, due or not, in the order of a capture.
    /// - Parameter offset: Where their number is: 8 bytes later if the store has a secret.
    func storedKeys(after offset: Int = 25) throws -> [[UInt8]] {
        var reader = ByteReader(captured)
        _ = try reader.skip(offset)
        let count = try reader.read(UInt64.self)
        var keys: [[UInt8]] = []
        for _ in 0..<count {
            _ = try Int64?(from: &reader)
            _ = try reader.read(UInt32.self)
            keys.append(try reader.readCounted())
            _ = try reader.readCountedRange()
        }
        return keys
    }
}

extension StoreBench {
    /// - Parameter options: Such as `NX PX 100`.
    @discardableResult
    func set(_ key: String, _ value: String, _ options: String = "") throws -> KVReply {
        apply(try KVCommand(["SET".bytes, key.bytes, value.bytes] + options.words))
    }

    func get(_ key: String) throws -> KVReply { try ask("GET \(key)") }
    func ttl(_ key: String) throws -> KVReply { try ask("TTL \(key)") }
    func pttl(_ key: String) throws -> KVReply { try ask("PTTL \(key)") }
    func exists(_ keys: String...) throws -> KVReply {
        try ask("EXISTS \(keys.joined(separator: " "))")
    }
    func size() throws -> KVReply { try ask("DBSIZE") }
}

extension String {
    var bytes: [UInt8] { Array(utf8) }
    var words: [[UInt8]] { split(separator: " ").map { Array($0.utf8) } }
}

extension KVReply {
    static func text(_ text: String) -> KVReply { .bytes(text.bytes) }

    /// The text of an error, if it is one.
    var text: String? {
        if case .error(let error) = self { error.message } else { nil }
    }
}
