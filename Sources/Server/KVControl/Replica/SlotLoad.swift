// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import SwiftRaftNumerics

/// Counts the requests for each slot and database that have reached one replica in the last 10 to 20 seconds.
struct SlotLoad {
    /// The hash slots, and then the databases by number. Both are empty for a window without requests.
    private var current: [UInt32] = []
    private var previous: [UInt32] = []
    /// The number of the current window on the monotonic clock.
    private var window: UInt64 = 0

    private static var windowMilliseconds: UInt64 { 10_000 }
    private static var counterCount: Int { KeySlot.count + KVStore.databaseCount }

    mutating func count(_ batch: RequestBatch, at now: UInt64) {
        advance(to: now)
        for case .request(_, let request) in batch.entries { count(request.route.slot) }
        for case .request(_, let request, _) in batch.messages { count(request.route.slot) }
    }

    /// The load, without sizes.
    mutating func usage(at now: UInt64) -> SlotUsage {
        advance(to: now)
        let span: Int = Int(Self.windowMilliseconds + now % Self.windowMilliseconds)
        var rates: [Int] = Array(repeating: 0, count: Self.counterCount)
        for counts in [previous, current] {
            for slot in counts.indices { rates[slot] += Int(counts[slot]) * 60_000 / span }
        }
        return SlotUsage(
            requestsPerMinute: Array(rates[..<KeySlot.count]),
            databases: rates[KeySlot.count...].map { SlotUsage.Database(requestsPerMinute: $0) })
    }

    @inline(__always)
    private mutating func count(_ slot: UInt16) {
        let database: UInt8 = DatabaseSlot.database(of: slot)
        guard slot < KeySlot.count || database != 0 else { return }
        if current.isEmpty { current = Array(repeating: 0, count: Self.counterCount) }
        current[database == 0 ? Int(slot) : KeySlot.count + Int(database)] &+= 1
    }

    private mutating func advance(to now: UInt64) {
        let new: UInt64 = now / Self.windowMilliseconds
        guard new != window else { return }
        (previous, current, window) = (new == window + 1 ? current : [], [], new)
    }
}
