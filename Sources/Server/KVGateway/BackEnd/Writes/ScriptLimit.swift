// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSupport

/// Owns the estimated running time of this member's scripts in the log, and the clients that wait to add one.
///
/// All members run scripts one after the other, and what is in the log cannot be withdrawn. So each member has only half a
/// second's worth there. Further scripts wait, and are dropped if their client disconnects.
struct ScriptLimit {
    private var microseconds = 0
    /// The longest waiting first.
    private var waiting: Queue<Client> = Queue()

    private static var limit: Int { 500_000 }

    /// True if ``takeNext()`` has a client.
    @inline(__always)
    var hasNext: Bool { !waiting.isEmpty && microseconds < Self.limit }

    /// True if the client may add a script. Otherwise ``takeNext()`` returns it when it is its turn.
    mutating func admits(_ client: Client) -> Bool {
        // The last one may exceed the limit, or fast scripts would starve a slow one.
        if microseconds < Self.limit { return true }
        if !exchange(&client.awaitsScriptTurn, with: true) { waiting.append(client) }
        return false
    }

    /// Returns the client that has waited longest, if there is room for its script. The caller has to resume it.
    @inline(__always)
    mutating func takeNext() -> Client? {
        while hasNext, let client = waiting.popFirst() {
            client.awaitsScriptTurn = false
            if client.isOpen { return client }
        }
        return nil
    }

    mutating func add(_ time: Int) { microseconds += time }

    mutating func release(_ time: Int) { microseconds -= time }
}
