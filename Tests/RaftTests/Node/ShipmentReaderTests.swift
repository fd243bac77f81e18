// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct ShipmentReaderTests {
    private static func entry(_ index: UInt64, bytes: Int) -> LogEntry {
        LogEntry(
            kind: .commands, group: .first, term: Term(1), index: LogIndex(index), time: .zero,
            commandCount: 0, commands: [sampleBlob(index, count: bytes)[...]])
    }

    @Test func `a long entry is not read again for each part, also beside another receiver`() throws
    {
        let (long, short) = (Self.entry(1, bytes: 10_000), Self.entry(9, bytes: 10))
        var (reader, stream, reads) = (ShipmentReader(), [UInt8](), 0)
        let whole = ShippedEntry(long).header + long.bytes
        while stream.count < whole.count {
            let part = ShipmentRange(offset: stream.count, count: 100, skipped: [])
            stream += try reader.encode(part, from: long.index) {
                reads += 1
                return [long]
            }
            let other = ShipmentRange(offset: 0, count: 100, skipped: [])
            let bytes = try reader.encode(other, from: short.index) { [short] }
            #expect(bytes == ShippedEntry(short).header + short.bytes)
        }
        #expect(stream == whole)
        #expect(reads <= 2)
    }
}
