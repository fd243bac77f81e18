// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

enum Clock {
    /// Monotonic milliseconds.
    static var now: Int { Int(SystemClock.monotonicNanoseconds() / 1_000_000) }

    static var timestamp: Timestamp { Timestamp(milliseconds: SystemClock.wallMilliseconds()) }

    static var unixSeconds: Int { Int(timestamp.milliseconds / 1000) }

    /// The current time as a Kubernetes `Time`, which has whole seconds.
    static var time: String { timestamp.description.dropLast(5) + "Z" }

    /// The current time as a Kubernetes `MicroTime`.
    static var microTime: String { timestamp.description.dropLast() + "000Z" }
}

/// Delays that double up to half a minute, with jitter.
struct Backoff {
    private var limit: Int = 250

    /// The next delay in milliseconds.
    mutating func next() -> Int {
        limit = min(2 * limit, 30_000)
        return Int.random(in: limit / 2...limit)
    }
}
