// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Collects what applied entries have to report to `MONITOR` and `WAIT`. It is not part of the replicated state.
package final class OperatorNews {
    /// The last committed entry that a member is known to have on disk.
    package typealias DurableIndex = (member: MemberID, index: LogIndex)

    /// Everything that has been collected since the last ``OperatorNews/take()``.
    package struct Items {
        package var scriptCalls: [(database: UInt8, words: [[UInt8]])] = []
        /// True if a member has asked the leader for the ``durableIndexes``.
        package var hasDurabilityQuery = false
        package var durableIndexes: [DurableIndex] = []
        fileprivate var scriptBytes = 0
    }

    /// True while a client of this member runs `MONITOR`.
    package var recordsScriptCalls = false
    private var items: Items?

    /// Once the calls of one entry's scripts take this much memory, further calls are not recorded.
    private static let maximumScriptBytes: Int = 1 << 20

    /// Returns nil if nothing has been collected.
    package func take() -> Items? { items == nil ? nil : items.take() }

    /// Records a `KV.DURABLE` command, which is a query if it has no indexes.
    func note(_ indexes: [DurableIndex]) {
        if items == nil { items = Items() }
        if indexes.isEmpty {
            items?.hasDurabilityQuery = true
        } else {
            items?.durableIndexes = indexes
        }
    }

    func note(scriptCall words: @autoclosure () -> [[UInt8]], in database: UInt8) {
        guard recordsScriptCalls, items?.scriptBytes ?? 0 < Self.maximumScriptBytes else { return }
        if items == nil { items = Items() }
        let words: [[UInt8]] = words()
        items?.scriptBytes += words.reduce(0) { $0 + $1.count + 40 }
        items?.scriptCalls.append((database, words))
    }
}
