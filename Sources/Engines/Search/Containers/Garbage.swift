// SPDX-License-Identifier: Apache-2.0

/// Owns memory that is no longer used, and frees it in slices.
package struct Garbage {
    /// Each returns true when it has little left.
    private var parts: [(_ steps: inout Int) -> Bool] = []

    package init() {}

    package var isEmpty: Bool { parts.isEmpty }

    package mutating func add(_ dismantle: @escaping (_ steps: inout Int) -> Bool) {
        parts.append(dismantle)
    }

    /// Takes over the elements of an array. A few are freed at once.
    package mutating func take<Element>(_ elements: inout [Element]) {
        var rest: [Element] = exchange(&elements, with: [])
        if rest.count > 256 { add { rest.dismantle(&$0) } }
    }

    package mutating func collect(_ steps: inout Int) {
        while steps > 0, parts.last?(&steps) == true { parts.removeLast() }
    }
}

extension Array {
    /// Frees some elements, each of which owns a few allocations.
    /// - Returns: Whether none is left.
    mutating func dismantle(_ steps: inout Int) -> Bool {
        let freed: Int = Swift.min(count, 4 * Swift.min(Swift.max(0, steps), 1 << 32))
        removeLast(freed)
        steps -= freed / 4
        return isEmpty
    }
}
