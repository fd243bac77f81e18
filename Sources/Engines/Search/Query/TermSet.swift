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
    private(set) var ids: [Int] = []
    /// The sum of the terms' document counts.
    private(set) var postingCount: Int = 0
    let word: Word

    /// The positions in `ids`, if there are more than a few.
    private var members: IDTable = IDTable()
    private var patterns: ArraySlice<TermPattern>
    /// The term at which the scan for the first of the patterns continues.
    private var nextTerm: [UInt8]?

    private static var few: Int { 4 }

    init(_ patterns: [TermPattern], field: Int, word: Word) {
        (self.patterns, self.field, self.word) = (patterns[...], field, word)
    }

    /// Finds the terms.
    /// - Returns: False if the slice has ended first.
    func expand(in version: IndexVersion, _ meter: SearchMeter) throws -> Bool {
        let vocabulary: Vocabulary = version.index.fields[field].vocabulary
        while let pattern = patterns.first {
            guard try meter.beginStep() else { return false }
            switch pattern {
            case .exact(let term): try add(term.withRaw(vocabulary.id), version, meter)
            case .stem(let stem):
                try add(stem.withRaw(vocabulary.id), version, meter)
                for id in vocabulary.ids(withStem: stem)
                where version.documentCount(of: id, in: field) > 0
                    && pattern.matches(vocabulary.terms[id], meter)
                {
                    try add(id, version, meter)
                }
            case .prefix, .glob, .similar:
                guard try scan(vocabulary, for: pattern, version, meter) else { return false }
            }
            patterns.removeFirst()
        }
        return true
    }

    func contains(_ term: Int) -> Bool {
        members.count == 0
            ? ids.contains(term)
            : members.find(UInt64(truncatingIfNeeded: term)) { ids[$0] == term } != nil
    }

    /// How often the terms occur in a document.
    func frequency(in record: Record, id: Int, _ version: IndexVersion, _ meter: SearchMeter) -> Int
    {
        let text: TermSequence = record[field].terms
        let isSmall: Bool = ids.count <= Self.few || 4 * ids.count < text.count
        meter.charge(isSmall ? ids.count * (text.count > 16 ? 4 : 1) : text.count)
        guard ids.count <= Self.few || 32 * ids.count < text.count else {
            meter.pass(uncharged: text.count / 4)
            return text.count(where: contains)
        }
        return ids.reduce(0) {
            $0 + version.frequency(of: $1, in: text, field: field, id: id, meter)
        }
    }

    /// - Returns: False if the slice has ended before the last term that may match.
    private func scan(
        _ vocabulary: Vocabulary, for pattern: TermPattern, _ version: IndexVersion,
        _ meter: SearchMeter
    ) throws -> Bool {
        let prefix: [UInt8] = pattern.commonPrefix
        var position: SortedPairs.Position = vocabulary.position(of: nextTerm.take() ?? prefix)
        while let pair = vocabulary.order.next(&position) {
            let (id, term): (Int, [UInt8]) = (Int(pair.id), vocabulary.terms[Int(pair.id)])
            guard term.starts(with: prefix) else { break }
            guard try meter.beginStep() else {
                nextTerm = term
                return false
            }
            meter.pass(uncharged: 1)
            if version.documentCount(of: id, in: field) > 0, pattern.matches(term, meter) {
                try add(id, version, meter)
            }
        }
        return true
    }

    private func add(_ id: Int?, _ version: IndexVersion, _ meter: SearchMeter) throws {
        meter.charge(24)
        guard let id, case let count = version.documentCount(of: id, in: field), count > 0,
            !contains(id)
        else { return }
        try meter.countExpansion()
        ids.append(id)
        postingCount += count
        word.postingCount += count
        while ids.count > Self.few, members.count < ids.count {
            _ = members.add(UInt64(ids[members.count]))
        }
    }
}
