// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSearch

/// Finds the indexes that cover a key, in time that does not depend on the number of other indexes.
struct IndexCoverage {
    private struct Prefix {
        let bytes: [UInt8]
        let index: MaintainedIndex
        /// The position of the nearest earlier prefix with which this one starts.
        var parent: Int?
    }

    /// Sorted. No prefix of an index starts with another one of the same index.
    private var prefixes: [Prefix] = []

    init(_ indexes: [MaintainedIndex]) {
        for index in indexes {
            var last: [UInt8]?
            for bytes in index.contents.definition.prefixes.sorted(by: Self.isBefore)
            where last.map({ !bytes.starts(with: $0) }) ?? true {
                prefixes.append(Prefix(bytes: bytes, index: index))
                last = bytes
            }
        }
        prefixes.sort { Self.isBefore($0.bytes, $1.bytes) }
        for position in prefixes.indices {
            let bytes: [UInt8] = prefixes[position].bytes
            prefixes[position].parent = nearest(before: position) { bytes.starts(with: $0) }
        }
    }

    /// Calls `body` once for each index that covers the key.
    @inline(__always)
    func forEachIndex(covering key: ByteView, _ body: (MaintainedIndex) -> Void) {
        // Every prefix of the key is the last prefix that is not after the key, or one of its ancestors.
        let end: Int = prefixes.partitionPoint {
            assert(WorkProbe.note(visits: 1))
            return unsafe !key.buffer.lexicographicallyPrecedes($0.bytes)
        }
        var next: Int? = nearest(before: end) { unsafe key.buffer.starts(with: $0) }
        while let position = next {
            body(prefixes[position].index)
            next = prefixes[position].parent
        }
    }

    /// Searches the prefix before a position, and then its ancestors.
    @inline(__always)
    private func nearest(before end: Int, where matches: ([UInt8]) -> Bool) -> Int? {
        var next: Int? = end > 0 ? end - 1 : nil
        while let position = next, !matches(prefixes[position].bytes) {
            next = prefixes[position].parent
        }
        return next
    }

    private static func isBefore(_ one: [UInt8], _ other: [UInt8]) -> Bool {
        one.lexicographicallyPrecedes(other)
    }
}
