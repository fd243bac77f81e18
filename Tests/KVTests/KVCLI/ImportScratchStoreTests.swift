// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import SwiftRaftAdmin
import Testing

@testable import SwiftRaftTransfer

@Suite struct ImportScratchStoreTests {
    private let newest = KVStore.machineVersions.upperBound

    /// Returns the bytes that the commands add.
    private func run(_ lines: [String], on store: ScratchStore) throws -> Int {
        try lines.reduce(0) {
            try $0 + store.run($1.split(separator: " ").map(\.word), database: 3).datasetBytes
        }
    }

    @Test func `dropping finished keys changes neither replies nor sizes`() throws {
        let lines = (0..<100).flatMap {
            [
                "SET k\($0) value", "EXPIRE k\($0) 1000", "XADD s\($0) 1-1 a b",
                "XADD s\($0) 2-1 a b",
                "XGROUP CREATE s\($0) g 0", "XGROUP CREATECONSUMER s\($0) g c",
            ]
        }
        let small = ScratchStore(version: newest, keepsAllKeys: false, capacity: 2000)
        let large = ScratchStore(version: newest, keepsAllKeys: true)
        #expect(try run(lines, on: small) == run(lines, on: large))
        #expect(!small.hasOverflowed)
    }

    @Test func `beyond its capacity it checks arguments and libraries, and invents no errors`()
        throws
    {
        let store = ScratchStore(version: newest, keepsAllKeys: true, capacity: 2000)
        _ = try run((0..<100).map { "SET k\($0) value" } + ["RENAME k0 other"], on: store)
        #expect(store.hasOverflowed)
        for line in ["SET a b NONSENSE", "FUNCTION LOAD nonsense"] {
            #expect(throws: KVError.self) { try run([line], on: store) }
        }
    }

    @Test func `a command fails if the cluster's machine version lacks it`() {
        let store = ScratchStore(version: 10, keepsAllKeys: true)
        let error = #expect(throws: KVError.self) {
            try run(["HPEXPIREAT h 1 FIELDS 1 f"], on: store)
        }
        #expect(error?.message == "it needs machine version 11, and the cluster runs 10")
    }

    @Test func `a sharded store runs commands across databases, and flushes all of them`() throws {
        let store = ScratchStore(version: newest, keepsAllKeys: true)
        try store.enableSharding()
        let lines = ["MSET a 1 b 2", "RENAME a c", "MOVE b 0", "COPY c d DB 4", "SWAPDB 0 5"]
        #expect(try run(lines + ["FLUSHALL", "RPUSH c 1", "DEL c"], on: store) == 0)
    }
}
