// SPDX-License-Identifier: Apache-2.0

/// Owns the estimated running time of this member's scripts in the log, and the clients that wait to add one.
///
/// All members run scripts one after the other, and what is in the log cannot be withdrawn. So each member has only half a
/// second's worth there. Further scripts wait, and are dropped if their client disconnects.
struct ScriptLimit {
    private var microseconds = 0
    private var waiting = WaitList()

    private static var limit: Int { 500_000 }

    /// True if the client may add a script. Otherwise it is scheduled when some have finished.
    mutating func admits(_ client: Client) -> Bool {
        // The last one may exceed the limit, or fast scripts would starve a slow one.
        if microseconds < Self.limit { return true }
        waiting.add(client)
        return false
    }

    mutating func add(_ time: Int) { microseconds += time }

    mutating func release(_ time: Int) {
        microseconds -= time
        if !waiting.isEmpty { waiting.scheduleAll() }
    }
}
