// SPDX-License-Identifier: Apache-2.0

/// How a collection stores and orders its elements. ``Element`` describes the bytes.
enum ElementLayout: UInt8, Sendable {
    /// The value is a string, and has no elements.
    case bytes
    /// Values in the order in which commands have placed them. They are found by index.
    case sequence
    /// Distinct names, in the order of their hashes.
    case names
    /// Distinct names with a value each. A ``SmallHash`` is in insertion order, and a field may have a TTL.
    case fields
    /// Distinct names in the order of their scores. A large collection has an index from name to score.
    case scores
    /// Distinct names with a value each, in the order of the names' bytes.
    case orderedPairs

    /// The size limit of a page in a tree, unless the page has only one element.
    ///
    /// Larger pages need fewer nodes, but a search scans half a page on average. Sequences are not searched, and hashes of
    /// names are the cheapest to compare.
    @inline(__always)
    var pageBytes: Int {
        switch self {
        case .sequence: 2048
        case .names, .fields: 1536
        case .scores, .orderedPairs, .bytes: 1024
        }
    }

    /// The bytes that a page typically holds. Pages that are split at random are 70 % full.
    ///
    /// Scripts can see these figures through `MEMORY USAGE`, so a change needs a new machine version.
    var typicalPageBytes: Int {
        switch self {
        case .sequence: 2000
        case .names, .fields, .bytes: 1050
        case .scores: 850
        case .orderedPairs: 980
        }
    }
}
