// SPDX-License-Identifier: Apache-2.0

extension Shard {
    /// Cuts a string to a length. It takes time proportional to the removed bytes, unless the old value is still needed.
    mutating func truncate(
        at position: KeyTable.Position, _ hash: KeyHash, to length: Int, revision: UInt32
    ) {
        let entry: Entry = position.entry
        // Copy the rest if most of the block would be empty, or if a long string loses its array.
        guard entry.isChangeable(in: epoch), 2 * length >= entry.valueLength,
            entry.isLong == (length > LongValues.threshold)
        else {
            return entry.value[0..<length].bytes.withView {
                _ = overwrite(at: position, hash, $0, revision: revision)
            }
        }
        subtract(entry, hash)
        entry.truncate(to: length)
        entry.revision = revision
        add(entry, hash)
    }
}

extension Entry {
    fileprivate func truncate(to length: Int) {
        let removed: Range<Int> = length..<valueLength
        unsafe header.pointee.digest.remove(value, removed)
        if isLong {
            if isEvictable { cell.beginChange(growingBy: -removed.count) }
            unsafe array.pointee.removeLast(removed.count)
            longLength = length
        } else {
            if isEvictable { _ = unsafe cell.beginChange() }
            unsafe header.pointee.valueLength -= UInt32(removed.count)
        }
        unsafe header.pointee.digest.add(value, from: length)
    }
}
