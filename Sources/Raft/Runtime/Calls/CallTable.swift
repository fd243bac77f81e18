// SPDX-License-Identifier: Apache-2.0

/// Holds the callers that wait for a member's results, by the request id (token) that comes with each result.
struct CallTable<Caller> {
    private var callers: [UInt64: Caller] = [:]
    /// The request id under which the next ``add(_:)`` stores its caller. An id is never reused.
    private(set) var nextToken: UInt64 = 1

    /// The number of waiting callers. It is stored, because in generic code querying the dictionary
    /// costs more than an idle event-loop iteration.
    private var count: Int = 0

    @inline(__always)
    var isEmpty: Bool { count == 0 }

    @inline(__always)
    mutating func add(_ caller: Caller) {
        // Use `updateValue`, because the subscript's setter would look up the metadata of two generic types.
        callers.updateValue(caller, forKey: nextToken)
        nextToken += 1
        count += 1
    }

    /// Uses up the next id for a caller that does not wait here.
    mutating func skipToken() { nextToken += 1 }

    @inline(__always)
    mutating func remove(_ token: UInt64) -> Caller? {
        guard let caller = callers.removeValue(forKey: token) else { return nil }
        count -= 1
        return caller
    }
}
