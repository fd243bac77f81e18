// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import Testing

/// Commands in a log of segment format 1. `Tests/Process/operations/stored_data.py` covers all of them, as the release wrote them.
@Suite struct `Commands of a legacy log` {
    private static let key: [UInt8] = [1, 0, 0, 0] + "k".utf8
    private static let value: [UInt8] = [1, 0, 0, 0] + "v".utf8

    private static func number(_ number: some FixedWidthInteger) -> [UInt8] {
        var writer = ByteWriter()
        writer.write(number)
        return writer.bytes
    }

    private static func migrated(_ parts: [UInt8]...) throws -> String {
        var reader = ByteReader(try KVStore._migrateCommand(Array(parts.joined())))
        return try KVCommand(from: &reader).description.filter { $0 != "\"" }
    }

    @Test func `take the spelling that a retry with a token most likely has`() throws {
        let (key, value) = (Self.key, Self.value)
        #expect(try Self.migrated([66], Self.number(1), key) == "INCR k")
        #expect(try Self.migrated([66], Self.number(-7), key) == "DECRBY k 7")
        #expect(try Self.migrated([64, 17, 0], Self.number(9000), key, value) == "SET k v EX 9 NX")
        #expect(try Self.migrated([64, 16, 2], Self.number(9000), key, value) == "PSETEX k 9000 v")
        #expect(try Self.migrated([69, 24, 6], Self.number(-9000), key) == "EXPIREAT k -9")
    }

    @Test func `are refused if they would do something else today`() {
        let longKey = Self.number(UInt32(65_536)) + [UInt8](repeating: 1, count: 65_536)
        #expect(throws: DecodingFailure.self) { try Self.migrated([64, 0], longKey, Self.value) }
        #expect(throws: DecodingFailure.self) {
            try Self.migrated([67], Self.number(UInt32(100)), Self.key, Self.value)
        }
        #expect(throws: DecodingFailure.self) { try Self.migrated([72]) }
    }
}
