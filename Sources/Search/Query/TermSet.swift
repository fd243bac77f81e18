// SPDX-License-Identifier: Apache-2.0

/// The terms of one field that match some patterns. They are scored as one term.
final class TermSet {
    /// What the sets of one word have in common, whichever field they search.
    final class Word {
        fileprivate(set) var postingCount: Int = 0
        /// What a ``Scorer`` has computed from that.
        var rarity: Double?
    }

    let field: Int
    private(set) var ids: [UInt32] = []
    /// The sum of the terms' document counts.
    private(set) var postingCount: Int = 0
    let word: Word

    /// The same as `ids`, if there are more than a few. Only looked up.
    private var members: Set<UInt32> = []
    private var patterns: ArraySlice<TermPattern>
    /// The progress in the vocabulary for the first of the patterns.
    private var scan: (position: SortedPairs.Position, prefix: [UInt8])?

    private static var few: Int { 4 }

    init(_ patterns: [TermPattern], field: Int, word: Word) {
        (self.patterns, self.field, self.word) = (patterns[...], field, word)
    }

    /// Finds the terms.
    /// - Returns: False if the slice has ended first.
    func expand(in index: FieldIndex, _ meter: SearchMeter) throws -> Bool {
        while let pattern = patterns.first {
            guard try meter.beginStep() else { return false }
            switch pattern {
            case .exact(let term): try add(index.id(of: term), index, meter)
            case .stem(let stem):
                try add(index.id(of: stem), index, meter)
                var found: [UInt32] = []
                _ = index.stems.firstID(of: FieldIndex.hash(ofStem: stem)) { id in
                    if pattern.matches(index.terms[Int(id)], meter) { found.append(id) }
                    return false
                }
                for id in found { try add(id, index, meter) }
            case .prefix, .glob, .similar:
                if try scanNext(for: pattern, in: index, meter) { continue }
            }
            patterns.removeFirst()
            scan = nil
        }
        return true
    }

    func contains(_ term: UInt32) -> Bool {
        members.isEmpty ? ids.contains(term) : members.contains(term)
    }

    /// How often the terms occur in a document.
    func frequency(in record: Record, _ meter: SearchMeter) -> Int {
        let sorted: Range<Int> = record.terms(of: field)
        var count: Int = 0
        if members.isEmpty || 4 * ids.count < sorted.count {
            meter.charge(ids.count * (sorted.count > 16 ? 4 : 1))
            for id in ids { count += record.frequency(of: id, in: sorted) }
        } else {
            meter.charge(sorted.count)
            for index in sorted where members.contains(record.words[index]) { count += 1 }
        }
        return count
    }

    /// - Returns: False at the end of the terms that may match.
    private func scanNext(for pattern: TermPattern, in index: FieldIndex, _ meter: SearchMeter)
        throws -> Bool
    {
        var (position, prefix): (SortedPairs.Position, [UInt8]) =
            scan ?? (index.position(of: pattern.commonPrefix), pattern.commonPrefix)
        guard let id = index.order.next(&position)?.id, index.terms[Int(id)].starts(with: prefix)
        else { return false }
        scan = (position, prefix)
        if pattern.matches(index.terms[Int(id)], meter) { try add(id, index, meter) }
        return true
    }

    private func add(_ id: UInt32?, _ index: FieldIndex, _ meter: SearchMeter) throws {
        meter.charge(24)
        guard let id, !contains(id) else { return }
        try meter.countExpansion()
        ids.append(id)
        postingCount += Int(index.documentCounts[Int(id)])
        word.postingCount += Int(index.documentCounts[Int(id)])
        if ids.count > Self.few { members.formUnion(members.isEmpty ? ids : [id]) }
    }
}
