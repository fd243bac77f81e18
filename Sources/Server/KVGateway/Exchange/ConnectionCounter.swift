// SPDX-License-Identifier: Apache-2.0

package import Raft
internal import Synchronization

/// Counts and numbers the connections of all front ends. They share only this and the ``OverflowPool``.
package final class ConnectionCounter: Sendable {
    private let open = Atomic<Int>(0)
    private let lastID = Atomic<UInt64>(0)
    private let registered: Mutex<[FrontEndCounters]> = Mutex([])

    package init() {}

    /// The counters of the front ends, in the order in which those were created.
    var frontEnds: [FrontEndCounters] { registered.withLock { $0 } }

    func register(_ counters: FrontEndCounters) { registered.withLock { $0.append(counters) } }

    var count: Int { open.load(ordering: .acquiring) }

    /// Counts a new connection and returns its client id, or nil if there are `limit` connections already.
    func add(limit: Int) -> UInt64? {
        guard open.add(1, ordering: .relaxed).newValue <= limit else {
            remove()
            return nil
        }
        return lastID.add(1, ordering: .relaxed).newValue
    }

    /// Makes the ids differ from those of all other members. They stay below 2^53. Call it before the first connection.
    package func useRange(of member: MemberID) {
        lastID.store(UInt64(member.rawValue) * 100_000_000_000, ordering: .relaxed)
    }

    func remove() { open.subtract(1, ordering: .releasing) }
}
