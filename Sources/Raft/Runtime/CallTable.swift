// SPDX-License-Identifier: Apache-2.0

/// Holds the callers that wait for a member's results, by the token that the member reports with each result.
struct CallTable<Caller> {
    private var callers: [UInt64: Caller] = [:]
    /// The token that the next ``add(_:)`` uses. A token is added at most once.
    private(set) var nextToken: UInt64 = 1

    /// The count is stored, because in generic code querying the dictionary costs more than an idle
    /// iteration.
    private var count: Int = 0

    @inline(__always)
    var isEmpty: Bool { count == 0 }

    @inline(__always)
    mutating func add(_ caller: Caller) {
        // The subscript's setter would look up two generic types.
        callers.updateValue(caller, forKey: nextToken)
        nextToken += 1
        count += 1
    }

    @inline(__always)
    mutating func remove(_ token: UInt64) -> Caller? {
        guard let caller = callers.removeValue(forKey: token) else { return nil }
        count -= 1
        return caller
    }
}
