// SPDX-License-Identifier: Apache-2.0

/// The session table's slots from least to most recently used, for eviction. It is a doubly linked list in two arrays.
struct UseOrder: Sendable {
    /// The links of the list, indexed by slot. ``none`` marks either end.
    private var next: [Int] = []
    private var previous: [Int] = []
    private(set) var first: Int?
    private(set) var last: Int?
    private static let none = -1

    /// Returns the next slot in order of last use; nil if `slot` is the most recently used.
    func slot(after slot: Int) -> Int? { next[slot] == Self.none ? nil : next[slot] }

    /// Adds a slot that is not in the list as the most recently used one.
    mutating func append(_ slot: Int) {
        while next.count <= slot {
            next.append(Self.none)
            previous.append(Self.none)
        }
        next[slot] = Self.none
        previous[slot] = last ?? Self.none
        if let last { next[last] = slot } else { first = slot }
        last = slot
    }

    /// Removes a slot from the least-recently-used list.
    mutating func remove(_ slot: Int) {
        let before = previous[slot]
        let after = next[slot]
        if before == Self.none {
            first = after == Self.none ? nil : after
        } else {
            next[before] = after
        }
        if after == Self.none {
            last = before == Self.none ? nil : before
        } else {
            previous[after] = before
        }
    }

    /// Makes a slot the most recently used one.
    mutating func touch(_ slot: Int) {
        guard slot != last else { return }
        remove(slot)
        append(slot)
    }
}
