// SPDX-License-Identifier: Apache-2.0

/// The inverted index of one field: which documents have a term, a number or a latitude.
final class FieldIndex {
    struct Term {
        /// They include hidden documents.
        var postings: PostingList = PostingList()
        /// The visible documents that have the term. While there is none, queries ignore the term.
        fileprivate(set) var documentCount: UInt32 = 0
        /// How often the term is in ``VersionTable``'s queue of unused terms.
        var queuedCount: UInt32 = 0
        /// Its frequencies in the document that is being indexed, before and after the change.
        var frequencies: (old: UInt32, new: UInt32) = (0, 0)
    }

    private(set) var vocabulary: Vocabulary
    /// By term id.
    var terms: [Term] = []
    /// The documents by the ``Swift/Double/orderKey`` of their numbers or latitudes.
    var numbers: SortedPairs = SortedPairs()
    let vectors: CompactVectors?
    var prefixes: SeenPrefixes

    // These cover the terms of visible documents.
    private(set) var termCount: Int = 0
    private var (stemCount, termBytes, termPostings): (Int, Int, Int) = (0, 0, 0)

    init(_ field: Field, _ hash: KeyedHash) {
        vocabulary = Vocabulary(isStemmed: field.isText && !field.flags.contains(.noStem), hash)
        prefixes = SeenPrefixes(hash)
        vectors = if case .vector(let format) = field.kind { CompactVectors(format) } else { nil }
    }

    deinit { for term in terms { term.postings.free() } }

    var postingCount: Int { termPostings + numbers.count }

    /// An estimate that depends only on the documents.
    func byteCount(by rules: SearchRules) -> Int {
        let shared: Int =
            (numbers.count + termCount + stemCount) * SortedPairs.bytesPerPair + termBytes
        return switch rules {
        case .release3: shared + termPostings * SortedPairs.bytesPerPair + 60 * termCount
        case .current: shared + termPostings * 9 / 4 + 150 * termCount
        }
    }

    @inline(__always)
    func prefetch(term id: Int) {
        let size: Int = MemoryLayout<Term>.stride
        unsafe terms.withUnsafeBytes {
            unsafe RawBytes($0)[id &* size..<id &* size &+ size].prefetch()
        }
    }

    /// Adds a term, which has to get a posting.
    func add(_ term: RawBytes) -> Int {
        let id: Int = vocabulary.add(term)
        if id == terms.count { terms.append(Term()) }
        return id
    }

    /// Removes a term without postings.
    func remove(_ id: Int) {
        vocabulary.remove(id)
        terms[id] = Term()
    }

    /// - Parameter change: 1 or -1.
    @inline(__always)
    func changeDocumentCount(of id: Int, by change: Int) {
        let old: Int = Int(terms[id].documentCount)
        terms[id].documentCount = UInt32(old + change)
        termPostings += change
        guard old == 0 || old + change == 0 else { return }
        termCount += change
        termBytes += change * vocabulary.terms[id].count
        if vocabulary.hasStem(id) { stemCount += change }
    }

    /// Frees some of the memory.
    /// - Returns: Whether little is left.
    func dismantle(_ steps: inout Int) -> Bool {
        while steps > 0, let term = terms.popLast() {
            steps -= (terms.count % 8 + term.postings.blockCount) / 8
            term.postings.free()
        }
        return terms.isEmpty && vocabulary.dismantle(&steps) && numbers.dismantle(&steps)
            && vectors?.dismantle(&steps) ?? true
    }
}
