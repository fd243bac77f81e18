// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Sends a large string for a ``SlotExport`` in parts, and in later passes only the blocks that have changed.
///
/// It reads the live string, because a copy would have to be made in one step. So a pass during which the string is
/// written may send a mix of versions. The next pass repairs that, because the checksums are those of what was sent. If
/// a checksum misses a change, the target's digest differs, and the move is aborted.
final class StringCopy {
    /// The key at the start of the current pass.
    private(set) var key: StagedKey
    private var length: Int
    /// The checksums of the blocks that the target has.
    private var checksums: [UInt64] = []
    private var stagedLength: Int = 0
    /// Where the pass continues; nil until it has sent the revision and the expiry time.
    private var offset: Int?

    private static var blockBytes: Int { 1024 }
    /// The bytes that are compared for each byte that a chunk may have.
    private static var comparedPerSent: Int { 16 }

    /// nil unless the entry is a string that exceeds a chunk.
    init?(_ entry: Entry, chunkBytes: Int) {
        guard entry.isString, entry.valueLength > max(chunkBytes, Self.blockBytes) else {
            return nil
        }
        (key, length) = (StagedKey(entry), entry.valueLength)
    }

    var isSent: Bool { offset == length }

    /// Continues from what an earlier pass has sent.
    /// - Returns: False if the string has to be sent from the start.
    func follow(_ old: StringCopy) -> Bool {
        guard old.key.name == key.name, old.stagedLength <= length else { return false }
        (checksums, stagedLength) = (exchange(&old.checksums, with: []), old.stagedLength)
        return true
    }

    /// The key's entry; nil if the key has been deleted or shortened, or is no longer a string.
    func entry(in keyspace: borrowing Keyspace) -> Entry? {
        let entry: Entry? = key.name.withView { keyspace.storedEntry(Key($0)) }
        return entry.flatMap { $0.isString && $0.valueLength >= length ? $0 : nil }
    }

    /// Compares further blocks, and writes those that differ.
    /// - Parameter byteCount: The size of the output at which to stop.
    func writeParts(of value: ByteView, byteCount: Int, to writer: inout ByteWriter) {
        var changed: Range<Int> = (offset ?? 0)..<(offset ?? 0)
        func send(to writer: inout ByteWriter) {
            StringPart.write(
                value[changed], at: changed.lowerBound, of: key, finalLength: length, to: &writer)
        }
        if offset == nil { send(to: &writer) }
        let end: Int = min(length, changed.upperBound + Self.comparedPerSent * byteCount)
        while changed.upperBound < end, writer.bytes.count + changed.count < byteCount {
            let block: Range<Int> = (changed.upperBound..<length).prefix(Self.blockBytes)
            if update(block, of: value) {
                changed = changed.lowerBound..<block.upperBound
            } else {
                if !changed.isEmpty { send(to: &writer) }
                changed = block.upperBound..<block.upperBound
            }
        }
        if !changed.isEmpty { send(to: &writer) }
        offset = changed.upperBound
    }

    /// Records the checksum of a block.
    /// - Returns: Whether the target needs the block.
    private func update(_ block: Range<Int>, of value: ByteView) -> Bool {
        // A CRC would not change when a record that ends in its own CRC is replaced by another.
        let checksum: UInt64 = ValueDigest(value[block]).rawValue
        let index: Int = block.lowerBound / Self.blockBytes
        guard block.upperBound > stagedLength || checksums[index] != checksum else { return false }
        if index == checksums.count {
            checksums.append(checksum)
        } else {
            checksums[index] = checksum
        }
        stagedLength = max(stagedLength, block.upperBound)
        return true
    }
}
