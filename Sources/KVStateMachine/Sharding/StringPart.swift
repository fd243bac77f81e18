// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A record that overwrites or extends a staged string, and creates the key if necessary.
///
/// It is a ``StagedKey``, the string's final length and an offset in 4 bytes each, and the bytes.
enum StringPart {
    static func write(
        _ bytes: ByteView, at offset: Int, of key: StagedKey, finalLength: Int,
        to writer: inout ByteWriter
    ) {
        MoveRecord.stringPart.write(to: &writer) { writer in
            key.write(to: &writer)
            writer.write(UInt32(finalLength))
            writer.write(UInt32(offset))
            unsafe writer.write(raw: bytes.buffer)
        }
    }

    static func apply(from reader: inout ByteReader, to shards: inout Shards)
        throws(DecodingFailure)
    {
        let failure: DecodingFailure = DecodingFailure(
            "a part of a staged string", at: reader.position)
        let staged: StagedKey = try StagedKey(from: &reader)
        let (finalLength, offset): (UInt32, UInt32) = (try reader.read(), try reader.read())
        let part: Range<Int> = try reader.skip(reader.remaining)
        guard Int(offset) + part.count <= min(Int(finalLength), KVStore.largestValueBytes),
            finalLength <= 2 * Semantics.current.maximumCommandBytes
        else { throw failure }
        let isApplied: Bool = staged.name.withView { name in
            let key: Key = Key(name)
            let isPatched: Bool = unsafe reader.withBytes(in: part) {
                unsafe patch(
                    key, in: &shards[key.hash], with: ByteView($0), at: Int(offset),
                    finalLength: Int(finalLength))
            }
            guard isPatched, let entry = staged.stamp(key, in: &shards[key.hash]) else {
                return false
            }
            shards[key.hash].allocator.cache?.movingAddress = entry.address
            return true
        }
        guard isApplied else { throw failure }
    }

    private static func patch(
        _ key: Key, in shard: inout Shard, with bytes: ByteView, at offset: Int, finalLength: Int
    ) -> Bool {
        if shard.find(key) == nil { shard.insert(key, value: .empty, deadline: nil, revision: 0) }
        guard let old = shard.find(key), old.entry.isString, offset <= old.entry.valueLength else {
            return false
        }
        let overlap: Int = min(bytes.count, old.entry.valueLength - offset)
        if overlap > 0 {
            shard.overwrite(at: old, key.hash, from: offset, bytes[0..<overlap], revision: 0)
        }
        if overlap < bytes.count, let position = shard.find(key) {
            // Let a long string grow further in place, because copying it would stall the group.
            let room: Int =
                finalLength > LongValues.threshold
                ? Entry.room(forGrowing: finalLength) : finalLength
            shard.append(
                at: position, key.hash, bytes[overlap..<bytes.count], revision: 0,
                finalLength: room)
        }
        return true
    }
}
