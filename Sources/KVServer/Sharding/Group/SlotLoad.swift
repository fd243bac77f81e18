// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import SwiftRaftSlots

/// Counts the requests for each slot that have reached one replica in the last 10 to 20 seconds.
struct SlotLoad {
    /// Both are empty for a window without requests.
    private var current: [UInt32] = []
    private var previous: [UInt32] = []
    /// The number of the current window on the monotonic clock.
    private var window: UInt64 = 0

    private static var windowMilliseconds: UInt64 { 10_000 }

    mutating func count(_ batch: RequestBatch, at now: UInt64) {
        advance(to: now)
        for case .request(_, let request) in batch.entries { count(request.route.slot) }
        for case .request(_, let request, _) in batch.messages { count(request.route.slot) }
    }

    mutating func requestsPerMinute(at now: UInt64) -> [Int] {
        advance(to: now)
        let span: Int = Int(Self.windowMilliseconds + now % Self.windowMilliseconds)
        var rates: [Int] = Array(repeating: 0, count: KeySlot.count)
        for counts in [previous, current] {
            for slot in counts.indices { rates[slot] += Int(counts[slot]) * 60_000 / span }
        }
        return rates
    }

    @inline(__always)
    private mutating func count(_ slot: UInt16) {
        guard slot < KeySlot.count else { return }
        if current.isEmpty { current = Array(repeating: 0, count: KeySlot.count) }
        current[Int(slot)] &+= 1
    }

    private mutating func advance(to now: UInt64) {
        let new: UInt64 = now / Self.windowMilliseconds
        guard new != window else { return }
        (previous, current, window) = (new == window + 1 ? current : [], [], new)
    }
}
