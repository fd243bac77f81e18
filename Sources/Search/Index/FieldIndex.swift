// SPDX-License-Identifier: Apache-2.0

/// The inverted index of one field: which documents have a term, a number or a latitude.
final class FieldIndex {
    /// The keys are term ids, or the ``Swift/Double/orderKey`` of numbers and latitudes.
    private(set) var postings: SortedPairs = SortedPairs()
    /// The terms by their ids. Ids are reused, so they differ between members.
    private(set) var terms: [[UInt8]] = []
    /// How many documents have each term.
    private(set) var documentCounts: [UInt32] = []
    /// The term ids, sorted by term. A key is the start of its term.
    private(set) var order: SortedPairs = SortedPairs()
    /// The ids of the terms that differ from their stems, by a hash of the stem.
    private(set) var stems: SortedPairs = SortedPairs()
    private var freeIDs: [UInt32] = []
    private var termBytes: Int = 0
    private let field: Field

    init(_ field: Field) { self.field = field }

    /// An estimate that depends only on the documents.
    var byteCount: Int {
        (postings.count + order.count + stems.count) * SortedPairs.bytesPerPair + 60 * order.count
            + termBytes
    }

    /// The position in ``order`` of a term, or of the first one after it.
    func position(of term: [UInt8]) -> SortedPairs.Position {
        let key: UInt64 = Self.key(of: term)
        return order.position {
            $0.key != key ? $0.key < key : terms[Int($0.id)].lexicographicallyPrecedes(term)
        }
    }

    func id(of term: [UInt8]) -> UInt32? { id(of: term, at: position(of: term)) }

    private func id(of term: [UInt8], at start: SortedPairs.Position) -> UInt32? {
        var position: SortedPairs.Position = start
        return order.next(&position).flatMap { terms[Int($0.id)] == term ? $0.id : nil }
    }

    /// The id of a term. A new one has to get a posting.
    func intern(_ term: [UInt8]) -> UInt32 {
        let position: SortedPairs.Position = position(of: term)
        if let id = id(of: term, at: position) { return id }
        let id: UInt32 = freeIDs.popLast() ?? UInt32(terms.count)
        if id == terms.count {
            terms.append([])
            documentCounts.append(0)
        }
        terms[Int(id)] = term
        termBytes += term.count
        order.insert(SortedPairs.Pair(Self.key(of: term), id), at: position)
        if let key = stemKey(of: term) { stems.insert(key, id) }
        return id
    }

    /// Changes the postings of a document. Both lists are sorted, and have each key once.
    func replace(_ old: [UInt64], by new: [UInt64], of document: UInt32) {
        let hasTerms: Bool = field.isText || field.isTag
        var (left, right): (Int, Int) = (0, 0)
        while left < old.count || right < new.count {
            if right == new.count || left < old.count && old[left] < new[right] {
                postings.remove(old[left], document)
                if hasTerms { release(Int(old[left])) }
                left += 1
            } else if left == old.count || new[right] < old[left] {
                postings.insert(new[right], document)
                if hasTerms { documentCounts[Int(new[right])] += 1 }
                right += 1
            } else {
                (left, right) = (left + 1, right + 1)
            }
        }
    }

    /// Frees some of the memory.
    /// - Returns: Whether little is left.
    func dismantle(_ steps: inout Int) -> Bool {
        terms.dismantle(&steps) && postings.dismantle(&steps) && order.dismantle(&steps)
            && stems.dismantle(&steps)
    }

    private func release(_ id: Int) {
        documentCounts[id] -= 1
        guard documentCounts[id] == 0 else { return }
        let term: [UInt8] = terms[id]
        order.remove(at: position(of: term))
        if let key = stemKey(of: term) { stems.remove(key, UInt32(id)) }
        termBytes -= term.count
        terms[id] = []
        freeIDs.append(UInt32(id))
    }

    private func stemKey(of term: [UInt8]) -> UInt64? {
        guard field.isText, !field.flags.contains(.noStem) else { return nil }
        let stem: [UInt8] = EnglishStemmer.stem(term)
        return stem == term ? nil : Self.hash(ofStem: stem)
    }

    /// FNV-1a.
    static func hash(ofStem stem: [UInt8]) -> UInt64 {
        stem.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
    }

    private static func key(of term: [UInt8]) -> UInt64 {
        var key: UInt64 = 0
        for index in 0..<min(8, term.count) { key |= UInt64(term[index]) &<< (56 - 8 * index) }
        return key
    }
}

extension Array {
    /// Frees some elements, each of which owns one allocation.
    /// - Returns: Whether none is left.
    mutating func dismantle(_ steps: inout Int) -> Bool {
        let freed: Int = Swift.min(count, 8 * Swift.min(Swift.max(0, steps), 1 << 32))
        removeLast(freed)
        steps -= freed / 8
        return isEmpty
    }
}
