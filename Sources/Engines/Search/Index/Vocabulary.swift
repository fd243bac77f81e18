// SPDX-License-Identifier: Apache-2.0

/// The terms of one field. Ids are reused, so they differ between members.
struct Vocabulary {
    /// By id.
    private(set) var terms: [[UInt8]] = []
    /// The ids, sorted by term. A key is the start of its term.
    private(set) var order: SortedPairs = SortedPairs()
    /// The ids of the terms that differ from their stems, by a hash of the stem.
    private var stems: SortedPairs = SortedPairs()
    /// By id. They identify short terms without a look at their memory.
    private var summaries: [(start: UInt64, length: UInt16, hasStem: Bool)] = []
    private var table: IDTable = IDTable()
    private let hash: KeyedHash
    private let isStemmed: Bool

    init(isStemmed: Bool, _ hash: KeyedHash) { (self.isStemmed, self.hash) = (isStemmed, hash) }

    @inline(__always)
    func id(of term: RawBytes) -> Int? {
        table.find(hash(term)) { id in
            summaries[id].start == term.word(at: 0) && summaries[id].length == term.count
                && (term.count <= 8 || terms[id].withRaw { $0.equals(term) })
        }
    }

    func hasStem(_ id: Int) -> Bool { summaries[id].hasStem }

    /// The terms that may have a stem, without the stem itself.
    func ids(withStem stem: [UInt8]) -> [Int] {
        var ids: [Int] = []
        _ = stems.firstID(of: stem.withRaw { hash($0) }) {
            ids.append(Int($0))
            return false
        }
        return ids
    }

    /// The position in ``order`` of a term, or of the first one after it.
    func position(of term: [UInt8]) -> SortedPairs.Position {
        let key: UInt64 = term.withRaw { $0.word(at: 0).byteSwapped }
        return order.position {
            $0.key != key ? $0.key < key : terms[Int($0.id)].lexicographicallyPrecedes(term)
        }
    }

    mutating func add(_ bytes: RawBytes) -> Int {
        let (id, term): (Int, [UInt8]) = (table.add(hash(bytes)), bytes.array)
        if id == terms.count {
            terms.append([])
            summaries.append((0, 0, false))
        }
        let stem: UInt64? = stemKey(of: term)
        (terms[id], summaries[id]) = (term, (bytes.word(at: 0), UInt16(term.count), stem != nil))
        order.insert(
            SortedPairs.Pair(bytes.word(at: 0).byteSwapped, UInt32(id)), at: position(of: term))
        if let stem { stems.insert(stem, UInt32(id)) }
        return id
    }

    mutating func remove(_ id: Int) {
        order.remove(at: position(of: terms[id]))
        if hasStem(id), let stem = stemKey(of: terms[id]) { stems.remove(stem, UInt32(id)) }
        terms[id] = []
        table.remove(id)
    }

    mutating func dismantle(_ steps: inout Int) -> Bool {
        terms.dismantle(&steps) && order.dismantle(&steps) && stems.dismantle(&steps)
    }

    private func stemKey(of term: [UInt8]) -> UInt64? {
        guard isStemmed else { return nil }
        let stem: [UInt8] = EnglishStemmer.stem(term)
        return stem == term ? nil : stem.withRaw { hash($0) }
    }
}
