// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A long string that a ``SlotExport`` sends in parts, so that neither side handles the whole string in one step.
///
/// The key is first sent with an empty value. Each part is the key, the string's final length in 4 bytes, and the bytes
/// to append.
final class LongStringCopy {
    private let key: [UInt8]
    private let bytes: [UInt8]
    private var sentCount: Int = 0

    /// nil unless the entry has a long string.
    init?(_ entry: Entry) {
        guard let bytes = entry.longBytes else { return nil }
        (key, self.bytes) = (entry.key.bytes, bytes)
    }

    var isSent: Bool { sentCount == bytes.count }

    func writeStart(of entry: Entry, to writer: inout ByteWriter) {
        entry.writeHead(to: &writer)
        writer.overwrite(UInt32(0), at: writer.bytes.count - 4)
    }

    func writePart(_ byteCount: Int, to writer: inout ByteWriter) {
        let end: Int = min(bytes.count, sentCount + max(1, byteCount))
        writer.write(counted: key)
        writer.write(UInt32(bytes.count))
        bytes.withView { writer.bytes.append($0[sentCount..<end]) }
        sentCount = end
    }

    /// Applies what ``writePart(_:to:)`` has written to a staged string.
    static func applyPart(from reader: inout ByteReader, to shards: inout Shards)
        throws(DecodingFailure)
    {
        let failure: DecodingFailure = DecodingFailure(
            "a part of a staged string", at: reader.position)
        let (name, length): ([UInt8], UInt32) = (try reader.readCounted(), try reader.read())
        let part: Range<Int> = try reader.skip(reader.remaining)
        let isApplied: Bool = name.withView { name in
            let key: Key = Key(name)
            guard let position = shards[key.hash].find(key), position.entry.isString,
                position.entry.valueLength + part.count <= length,
                length <= KVStore.largestValueBytes
            else { return false }
            unsafe reader.withBytes(in: part) {
                shards[key.hash].append(
                    at: position, key.hash, unsafe ByteView($0), revision: position.entry.revision,
                    finalLength: Int(length))
            }
            if let entry = shards[key.hash].find(key)?.entry {
                shards[0].allocator.cache?.growingAddress =
                    entry.valueLength < length ? entry.address : 0
            }
            return true
        }
        guard isApplied else { throw failure }
    }
}
