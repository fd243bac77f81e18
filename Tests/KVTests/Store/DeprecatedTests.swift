// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import RaftTransport
import Testing

// Each test is marked as deprecated, so that using deprecated declarations causes no warning.
@Suite struct `Declarations of earlier releases of KVStateMachine` {
    private let kv = StoreBench()
    private let a = "a".bytes
    private let b = "b".bytes

    @available(*, deprecated)
    private var operations: [(KVCommand.Operation, KVCommand.Kind, String)] {
        let all = SetOptions(
            condition: .ifAbsent, returnsOldValue: true, expiry: .deadline(.after(milliseconds: 5)))
        return [
            (.query(.get(a)), .get, "GET a"), (.query(.mget([a, b])), .mget, "MGET a b"),
            (.query(.exists([a, b])), .exists, "EXISTS a b"),
            (.query(.strlen(a)), .strlen, "STRLEN a"),
            (.query(.ttl(a)), .ttl, "TTL a"), (.query(.pttl(a)), .pttl, "PTTL a"),
            (.query(.dbSize), .dbSize, "DBSIZE"), (.query(.type(a)), .type, "TYPE a"),
            (.write(.set(a, b, all)), .set, "SET a b NX GET PX 5"),
            (.write(.del([a, b])), .del, "DEL a b"),
            (.write(.incrBy(a, -3)), .incrBy, "INCRBY a -3"),
            (.write(.append(a, b)), .append, "APPEND a b"),
            (.write(.mset([KVPair(a, b), KVPair(b, a)])), .mset, "MSET a b b a"),
            (.write(.expire(a, .after(milliseconds: 5))), .expire, "PEXPIRE a 5"),
            (.write(.persist(a)), .persist, "PERSIST a"),
            (.write(.flushAll), .flushAll, "FLUSHALL"),
            (.write(.set(a, b)), .set, "SET a b"),
            (
                .write(.set(a, b, SetOptions(condition: .ifPresent, expiry: .keep))), .set,
                "SET a b XX KEEPTTL"
            ),
            (
                .write(.set(a, b, SetOptions(expiry: .deadline(.at(milliseconds: 5))))), .set,
                "SET a b PXAT 5"
            ),
            (.write(.expire(a, .at(milliseconds: 5))), .expire, "PEXPIREAT a 5"),
        ]
    }

    @available(*, deprecated)
    @Test func `an operation is the command with those words, and can be read back`() throws {
        for (operation, kind, line) in operations {
            let command = try KVCommand(operation)
            #expect(command == (try KVCommand(line.words)))
            #expect(command.operation == operation && command.kind == kind)
        }
        #expect(Set(operations.map(\.1)) == Set(KVCommand.Kind.allCases))
        #expect(KVCommand.Kind.type.isQuery && !KVCommand.Kind.set.isQuery)
    }

    @available(*, deprecated)
    @Test func `the encoder writes the bytes of those commands`() throws {
        let encoder = KVCommandEncoder()
        var writer = ByteWriter()
        try "ab".bytes.withUnsafeBytes { bytes in
            let keys = [bytes[..<1], bytes[1...]].map { UnsafeRawBufferPointer(rebasing: $0) }
            let (a, b) = (keys[0], keys[1])
            try encoder.get(a, to: &writer)
            try encoder.mget(count: 2, to: &writer) { keys[$0] }
            try encoder.exists(count: 2, to: &writer) { keys[$0] }
            try encoder.strlen(a, to: &writer)
            try encoder.ttl(a, to: &writer)
            try encoder.pttl(a, to: &writer)
            encoder.dbSize(to: &writer)
            try encoder.type(a, to: &writer)
            let all = SetOptions(
                condition: .ifAbsent, returnsOldValue: true,
                expiry: .deadline(.after(milliseconds: 5)))
            try encoder.set(a, b, all, to: &writer)
            try encoder.del(count: 2, to: &writer) { keys[$0] }
            try encoder.incrBy(a, -3, to: &writer)
            try encoder.append(a, b, to: &writer)
            try encoder.mset(count: 2, to: &writer) { (keys[$0], keys[1 - $0]) }
            try encoder.expire(a, .after(milliseconds: 5), name: .pexpire, to: &writer)
            try encoder.persist(a, to: &writer)
            encoder.flushAll(to: &writer)
        }
        var expected = ByteWriter()
        for (_, _, line) in operations.prefix(16) { try KVCommand(line.words).write(to: &expected) }
        #expect(writer.bytes == expected.bytes)
    }

    @available(*, deprecated)
    @Test func `limits and invalid times are refused with the former errors`() {
        let options = KVStore.Options(
            maximumKeyBytes: 2, maximumValueBytes: 3, maximumCommandBytes: 20)
        let zero = SetOptions(expiry: .deadline(.after(milliseconds: 0)), name: .setex)
        let refusals: [(KVCommand.Write, KVError)] = [
            (.del([a, "abc".bytes]), .keyTooLarge(limit: 2)),
            (.set(a, "abcd".bytes), .valueTooLarge(limit: 3)),
            (.del([a, a, a, a]), .commandTooLarge(limit: 20)),
            (.set(a, b, zero), .invalidExpire(.setex)),
            (.append(a, b, limit: 0), .stringTooLong),
        ]
        for (write, error) in refusals {
            #expect(throws: error) { try KVCommand(.write(write), options: options) }
        }
        #expect(throws: KVError.invalidExpire(.expire)) {
            try KVExpiryCommand.expire.milliseconds(seconds: .max)
        }
    }

    @available(*, deprecated)
    @Test func `former error cases equal the errors of the store, can be caught, and have bytes`()
        throws
    {
        try kv.run("MSET text x most \(Int64.max)")
        #expect(try kv.run("INCR text") == .error(.notAnInteger))
        #expect(try kv.run("INCR most") == .error(.overflow))
        #expect(throws: KVError.invalidExpire(.setex)) { try KVCommand("SETEX", "a", "0", "b") }
        let limit = KVStore.Options.largestKeyBytes
        #expect(throws: KVError.keyTooLarge(limit: limit)) {
            try KVCommand("GET", String(repeating: "k", count: limit + 1))
        }
        do {
            if case .error(let error) = try kv.run("DECRBY a \(Int64.min)") {
                throw error as any Error
            }
            Issue.record("no error")
        } catch KVError.decrementOverflow {}

        var writer = ByteWriter()
        KVError.overflow.write(to: &writer)
        var reader = ByteReader(writer.bytes)
        #expect(try KVError(from: &reader) == .overflow)
    }

    @available(*, deprecated)
    @Test func `a store takes options and is read directly`() throws {
        kv.store = KVStore(KVStore.Options())
        try kv.run("SET a value PX 1500")
        try kv.run("RPUSH b element")
        var reader = ByteReader(kv.captured)
        let store = try KVStore(restoring: &reader, kv.store.options)
        let found = ["a", "b", "c"].map { key in
            key.bytes.withUnsafeBytes { key in
                (store.withValue(of: key) { $0.map(Array.init) }, store.timeToLive(of: key))
            }
        }
        #expect(found.map(\.0) == ["value".bytes, nil, nil])
        #expect(found.map(\.1) == [.milliseconds(1500), .forever, .noKey])
        #expect(found.map(\.1.inSeconds) == [2, -1, -2])
    }

    @available(*, deprecated)
    @Test func `a node takes options as its environment`() async throws {
        let directory = TemporaryDirectory()
        defer { directory.remove() }
        let node = try RaftNode<KVStore>(
            NodeConfiguration(member: 1, of: ["alone"]), environment: KVStore.Options(),
            transport: InMemoryNetwork().makeTransport(),
            fileSystem: POSIXFileSystem(directory: directory.path))
        let life = Task { try await node.run() }
        defer { node.stop() }
        try await node.ready()
        #expect(try await node.propose(KVCommand(.write(.incrBy(a, 4)))).output == .integer(4))
        node.stop()
        try await life.value
    }
}
