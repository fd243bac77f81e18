// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftSearch

extension IndexCatalog {
    /// The encoded catalog: the number of records in 4 bytes, and then the records.
    ///
    /// A record is the number of its words in 4 bytes, and then each word after its length.
    var encoded: [UInt8] {
        var writer: ByteWriter = ByteWriter()
        let records: [[[UInt8]]] = records
        assert(WorkProbe.note(visits: records.count))
        writer.write(UInt32(records.count))
        for words in records { writer.write(words: words) }
        return writer.bytes
    }

    /// - Parameter known: An existing catalog. Its definitions are reused where they match, which keeps their indexes.
    init(restoring reader: inout ByteReader, reusing known: IndexCatalog) throws(DecodingFailure) {
        let start: Int = reader.position
        var records: [[[UInt8]]] = []
        for _ in 0..<(try reader.read(UInt32.self)) { records.append(try reader.readWords()) }
        guard let catalog = try? IndexCatalog(records: records, reusing: known), !catalog.isEmpty
        else {
            throw DecodingFailure("definitions of indexes", at: start)
        }
        self = catalog
    }
}

extension ByteWriter {
    mutating func write(words: [[UInt8]]) {
        write(UInt32(words.count))
        for word in words { write(counted: word) }
    }
}

extension ByteReader {
    mutating func readWords() throws(DecodingFailure) -> [[UInt8]] {
        var words: [[UInt8]] = []
        for _ in 0..<(try read(UInt32.self)) { words.append(try readCounted()) }
        return words
    }
}
