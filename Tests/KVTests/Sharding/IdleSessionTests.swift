// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

@Suite("An idle session in a sharded store")
struct IdleSessionTests {
    private func stamp(_ session: UInt64, _ sequence: UInt64) -> RetryIdentity {
        .session(
            SessionStamp(session: SessionID(session), sequence: sequence, acknowledgedThrough: 0))
    }

    private func records(usedAt slots: [UInt16]) -> RetryRecords {
        var records = RetryRecords()
        for (index, slot) in slots.enumerated() {
            let identity = stamp(UInt64(index + 1), 1)
            #expect(records.check(identity, at: 1000, command: 0) == nil)
            records.keep(.integer(7), of: identity, command: 0, slot: slot, index: 1, at: 1000)
        }
        return records
    }

    @Test func `refuses a late retry instead of executing it again, also after a move`() throws {
        var (source, target) = (records(usedAt: [300]), RetryRecords())
        #expect(source.check(stamp(1, 1), at: 500_000, command: 0) == .integer(7))
        #expect(source.check(stamp(1, 1), at: 1_200_000, command: 0) == .error(.recordExpired))
        var writer = ByteWriter()
        source.write(300...300, to: &writer)
        var reader = ByteReader(writer.bytes)
        try target.merge(from: &reader)
        #expect(target.check(stamp(1, 1), at: 1_200_000, command: 0) == .error(.recordExpired))
        #expect(target.check(stamp(1, 2), at: 1_200_000, command: 0) == nil)
    }

    @Test func `moves only with slots near those that it has used`() {
        var (few, many) = (ByteWriter(), ByteWriter())
        records(usedAt: [300]).write(256...511, to: &few)
        records(usedAt: [300, 0, 512, 16_383]).write(256...511, to: &many)
        #expect(few.bytes == many.bytes)
    }

    @Test func `answers retries after its end, and refuses new writes wherever their slot moves`()
        throws
    {
        var (source, target) = (records(usedAt: [300]), records(usedAt: [5000]))
        try source.end(SessionID(1), at: 2000)
        #expect(source.check(stamp(1, 1), at: 2000, command: 0) == .integer(7))
        #expect(source.check(stamp(1, 2), at: 2000, command: 0) == .error(.noSession))
        var writer = ByteWriter()
        source.write(9000...9000, to: &writer)
        var reader = ByteReader(writer.bytes)
        try target.merge(from: &reader)
        #expect(target.check(stamp(1, 2), at: 2000, command: 0) == .error(.noSession))
        #expect(source.check(stamp(1, 1), at: 1_200_000, command: 0) == .error(.recordExpired))
    }
}
