// SPDX-License-Identifier: Apache-2.0

/// The byte range of one element of an unordered collection, and its first 16 bytes, which decide most comparisons.
private struct SortEntry {
    let prefix: (UInt64, UInt64)
    let range: Range<Int>
}

extension ByteWriter {
    /// Sorts the elements of the CBOR array or map at the end of the buffer by their bytes, so that
    /// the encoding is canonical.
    /// - Parameter stride: The number of array items per element: 2 for a dictionary and 1 for a set.
    mutating func sortEntries(at start: Int, _ stride: Int) throws(DecodingFailure) {
        // Copy only this container. Copying the whole buffer for many small containers would take quadratic time.
        let unsorted: [UInt8] = Array(bytes[start...])
        var reader: ByteReader = ByteReader(unsorted)
        let head: CBOR.Head = try reader.readHead()
        let first: Int = reader.position
        var entries: [SortEntry] = []
        let count: Int = Int(head.argument) / (head.major == .map ? 1 : stride)
        entries.reserveCapacity(count)
        for _ in 0..<count {
            let offset: Int = reader.position
            try reader.skipItems(head.major == .map ? 2 : stride)
            let end: Int = reader.position
            func word(at index: Int) -> UInt64 {
                (index..<index + 8).reduce(0) { $0 << 8 | UInt64($1 < end ? unsorted[$1] : 0) }
            }
            entries.append(
                SortEntry(prefix: (word(at: offset), word(at: offset + 8)), range: offset..<end))
        }
        try reader.finish()
        unsafe unsorted.withUnsafeBytes { source in
            entries.sort {
                unsafe $0.prefix != $1.prefix
                    ? $0.prefix < $1.prefix
                    : source[$0.range].lexicographicallyPrecedes(source[$1.range])
            }
            unsafe bytes.withUnsafeMutableBytes { target in
                var next: Int = start + first
                for entry in entries {
                    unsafe UnsafeMutableRawBufferPointer(rebasing: target[next...]).copyMemory(
                        from: UnsafeRawBufferPointer(rebasing: source[entry.range]))
                    next += entry.range.count
                }
            }
        }
    }
}
