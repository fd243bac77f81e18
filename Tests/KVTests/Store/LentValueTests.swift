// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

@Suite struct `Values that are sent from where they lie` {
    private let old = [UInt8](repeating: 0x6F, count: 1000)

    private func lend(_ key: String, from kv: StoreBench) throws -> LentValue {
        let command = try #require(CommandID(named: Array("get".utf8)))
        var arguments = ByteWriter()
        arguments.write(counted: Array(key.utf8))
        let value = unsafe arguments.bytes.withUnsafeBytes { unsafe kv.store.lend(command, $0) }
        return try #require(value)
    }

    private func bytes(_ value: LentValue) -> [UInt8] { unsafe Array(value.bytes) }

    @Test(arguments: [
        "SET k new", "APPEND k more", "DEL k", "GETSET k new", "PEXPIRE k 0",
        "MSET k a k b", "SETRANGE k 5 new", "SETBIT k 7 0",
    ])
    func `stay as they were for those who are sent them`(change: String) throws {
        let kv = StoreBench()
        try kv.run("SET k", old)
        // There is room to change it in place.
        try kv.run("APPEND k", old)
        let value = try lend("k", from: kv)
        #expect(!value.isGivenUp && kv.store.loans.givenUpBytes == 0)
        try kv.run(change)
        #expect(bytes(value) == old + old)
        #expect(value.isGivenUp && kv.store.loans.givenUpBytes == 2000)
        kv.store._checkInvariants()
    }

    @Test func `go on lying there when their key moves to another database`() throws {
        let kv = StoreBench()
        try kv.run("SET k", old)
        let value = try lend("k", from: kv)
        try kv.run("MOVE k 1")
        #expect(!value.isGivenUp && bytes(value) == old)
        try kv.run("FLUSHALL")
        #expect(value.isGivenUp && bytes(value) == old)
        kv.store._checkInvariants()
    }

    @Test func `are one, to however many they are lent, and none is lent when all have been sent`()
        throws
    {
        let kv = StoreBench()
        try kv.run("SET k", old)
        do {
            let values = try (0..<3).map { _ in try lend("k", from: kv) }
            #expect(values.allSatisfy { $0 === values[0] })
            try kv.run("SET k new")
            let other = try lend("k", from: kv)
            #expect(bytes(other) == Array("new".utf8) && bytes(values[2]) == old)
            #expect(kv.store.loans.givenUpBytes == 1000)
        }
        #expect(kv.store.loans.isEmpty)
        try kv.run("SET k", old)
        kv.store._checkInvariants()
    }

    @Test func `outlive the store`() throws {
        var kv: StoreBench? = StoreBench()
        try kv?.run("SET k", old)
        let value = try lend("k", from: #require(kv))
        kv = nil
        #expect(bytes(value) == old)
    }

    @Test func `do not include the long keys that RANDOMKEY returns`() {
        let (gateway, key) = (GatewayHarness(), String(repeating: "k", count: 40_000))
        let client = gateway.connect()
        #expect(client.call("SET \(key) v") == "+OK")
        client.ask("RANDOMKEY", "RANDOMKEY", "RANDOMKEY")
        gateway.run()
        #expect(client.received == String(repeating: "$40000\r\n\(key)\r\n", count: 3))
    }
}
