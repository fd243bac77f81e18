// SPDX-License-Identifier: Apache-2.0

/// The changes of one command to a document, as replacements of runs of nodes. Applying them cannot fail.
package struct Edit {
    package struct Splice {
        /// The nodes that are removed, by their indexes before the edit. The new nodes take their place.
        package let removed: Range<Int>
        /// The bytes in ``Edit/heads`` of the first new node; empty if all new nodes are among the values.
        var head: Range<Int> = 0..<0
        /// The other new nodes, among the values.
        var tail: Range<Int> = 0..<0

        package var insertedCount: Int { (head.isEmpty ? 0 : 1) + tail.count }
    }

    /// In the order of the document. They do not overlap.
    package internal(set) var splices: [Splice] = []
    /// The number of new nodes in all splices.
    package internal(set) var insertedCount: Int = 0
    package internal(set) var insertedBytes: Int = 0
    /// The size of the document after the edit.
    package internal(set) var byteCount: Int
    /// Records that the command has computed.
    var heads: [UInt8] = []
    let values: ParsedValues?

    /// Calls `body` with the record of a splice's new node.
    package func withRecord(_ number: Int, of splice: Splice, _ body: (ByteSpan) throws -> Void)
        rethrows
    {
        if !splice.head.isEmpty, number == 0 {
            return try heads.withSpan { try body($0.part(splice.head)) }
        }
        guard let values else { return }
        try body(values.record(at: splice.tail.lowerBound + number - (splice.head.isEmpty ? 0 : 1)))
    }

    /// Calls `body` with each record of the edited document, and the index of the node that it keeps or replaces, if any.
    package func forEachRecord(
        of document: Document, _ body: @escaping (ByteSpan, Int?) throws -> Void
    )
        throws -> Sliced<Void>
    {
        var (next, rest, inserted): (Int, ArraySlice<Splice>, Int) = (0, splices[...], 0)
        return try document.meter.whileTrue {
            if let splice = rest.first, splice.removed.lowerBound == next {
                if inserted < splice.insertedCount {
                    let replaced: Int? = inserted == 0 ? splice.removed.first : nil
                    try withRecord(inserted, of: splice) { try body($0, replaced) }
                    inserted += 1
                } else {
                    (next, rest, inserted) = (splice.removed.upperBound, rest.dropFirst(), 0)
                }
                return true
            }
            guard next < document.nodeCount else { return false }
            try body(document.record(at: next), next)
            next += 1
            return true
        }
    }

    func byteCount(of splice: Splice) -> Int {
        splice.head.count + (values?.byteCount(of: splice.tail) ?? 0)
    }
}
