// SPDX-License-Identifier: Apache-2.0

/// The length of one slice of indexing, in units of about 30 ns.
struct IndexingBudget {
    private let limit: Int
    private var used: Int = 0

    /// Adding a term to a vocabulary, or removing one.
    static var term: Int { 48 }
    /// Changing a posting in the middle of its list.
    static var posting: Int { 8 }
    private static var unitsPerStep: Int { 32 }

    init(steps: Int) { limit = min(steps, 1 << 40) * Self.unitsPerStep }

    var usedSteps: Int { (used + Self.unitsPerStep - 1) / Self.unitsPerStep }

    /// - Returns: False if the slice has ended, and the work has to wait.
    @inline(__always)
    mutating func spend(_ units: Int) -> Bool {
        guard used < limit else { return false }
        used &+= units
        return true
    }

    /// Counts work that has been done.
    @inline(__always)
    mutating func charge(_ units: Int) { used &+= units }
}
