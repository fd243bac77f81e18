// SPDX-License-Identifier: Apache-2.0

/// What an index keeps of one document, in one allocation. Conditions are checked against it, and so a query needs a document
/// itself only to return it.
///
/// | Words | Contents |
/// | --- | --- |
/// | 1 | The revision |
/// | 1 for each field, and 1 more | Where each field starts, and where the last one ends |
/// | | The key, as packed bytes |
/// | | The fields. A missing one has no words. |
///
/// | Type | Words of a field |
/// | --- | --- |
/// | `TEXT` | n, the n term ids in ascending order, the same in the order of the text, and packed bytes for sorting |
/// | `TAG` | n, the n term ids in ascending order, the first tag's id, and packed bytes if it is `SORTABLE` |
/// | `NUMERIC` | Two for each number |
/// | `GEO` | Four for each point: the latitude and the longitude |
/// | `VECTOR` | One for each element of each vector |
///
/// Packed bytes start with their count.
struct Record {
    /// Empty for an unused document id.
    var words: [UInt32] = []

    /// Takes the place of a term id between two values of a field.
    static var gap: UInt32 { .max }

    var isUnused: Bool { words.isEmpty }
    var revision: UInt32 { words[0] }

    @inline(__always)
    func range(of field: Int) -> Range<Int> { Int(words[field + 1])..<Int(words[field + 2]) }

    func key(fieldCount: Int) -> [UInt8] { bytes(at: fieldCount + 2) }

    func bytes(at start: Int) -> [UInt8] {
        (0..<Int(words[start])).map {
            UInt8(truncatingIfNeeded: words[start + 1 + $0 / 4] &>> (8 * UInt32($0 % 4)))
        }
    }

    @inline(__always)
    func number(at index: Int) -> Double {
        Double(bitPattern: UInt64(words[index]) | UInt64(words[index + 1]) << 32)
    }

    /// Where the ascending term ids of a field are.
    @inline(__always)
    func terms(of field: Int) -> Range<Int> {
        let all: Range<Int> = range(of: field)
        guard !all.isEmpty else { return all }
        return all.lowerBound + 1..<all.lowerBound + 1 + Int(words[all.lowerBound])
    }

    /// Where the term ids of a text are, in the order of the text.
    func sequence(of field: Int) -> Range<Int> {
        let sorted: Range<Int> = terms(of: field)
        return sorted.upperBound..<sorted.upperBound + sorted.count
    }

    /// How often a term occurs among some ascending ids.
    @inline(__always)
    func frequency(of term: UInt32, in sorted: Range<Int>) -> Int {
        let start: Int = sorted.lowerBound
        let first: Int = start + partition(sorted.count) { words[start + $0] < term }
        guard first < sorted.upperBound, words[first] == term else { return 0 }
        return partition(sorted.upperBound - first) { words[first + $0] == term }
    }

    /// The keys under which a ``FieldIndex`` lists the document, in ascending order.
    func postingKeys(of number: Int, _ field: Field) -> [UInt64] {
        guard !isUnused else { return [] }
        let all: Range<Int> = range(of: number)
        var keys: [UInt64] = []
        switch field.kind {
        case .text, .tag:
            for term in words[terms(of: number)] where term != Self.gap && keys.last != UInt64(term)
            {
                keys.append(UInt64(term))
            }
        case .numeric, .geo:
            let step: Int = field.isNumeric ? 2 : 4
            keys = stride(from: all.lowerBound, to: all.upperBound, by: step).map {
                self.number(at: $0).orderKey
            }
            guard keys.count > 1 else { break }
            keys.sort()
            keys = keys.indices.filter { $0 == 0 || keys[$0] != keys[$0 - 1] }.map { keys[$0] }
        case .vector: break
        }
        return keys
    }
}

extension [UInt32] {
    mutating func append(packed bytes: [UInt8]) {
        append(UInt32(bytes.count))
        let start: Int = count
        append(contentsOf: repeatElement(0, count: (bytes.count + 3) / 4))
        for index in bytes.indices {
            self[start + index / 4] |= UInt32(bytes[index]) &<< (8 * UInt32(index % 4))
        }
    }

    mutating func append(number: Double) {
        append(UInt32(truncatingIfNeeded: number.bitPattern))
        append(UInt32(number.bitPattern >> 32))
    }
}
