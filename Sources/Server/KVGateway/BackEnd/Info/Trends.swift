// SPDX-License-Identifier: Apache-2.0

/// Owns the figures of `INFO` that come from periodic samples: rates, peaks and the lengths of periods.
///
/// Times are milliseconds on the monotonic clock.
struct Trends {
    /// The counters whose rates `INFO` reports.
    struct Totals {
        var commands: UInt64 = 0
        var inputBytes: UInt64 = 0
        var outputBytes: UInt64 = 0
        var peers: PeerTraffic = PeerTraffic()
        /// The iterations of the event loops, and their duration.
        var iterations: UInt64 = 0
        var iterationMicroseconds: UInt64 = 0
    }

    /// The periods in which a condition has held.
    struct Periods {
        private(set) var isActive: Bool = false
        /// When the condition last changed.
        private(set) var since: UInt64
        private var ended: UInt64 = 0

        init(at now: UInt64) { since = now }

        mutating func note(_ holds: Bool, at now: UInt64) {
            guard holds != isActive else { return }
            ended += current(at: now)
            (isActive, since) = (holds, now)
        }

        func current(at now: UInt64) -> UInt64 { isActive ? now - since : 0 }

        func total(at now: UInt64) -> UInt64 { ended + current(at: now) }
    }

    /// The highest `used_memory`, and its time in seconds since 1970.
    private(set) var peak: (bytes: Int, time: Int64) = (0, 0)
    var overLimit: Periods
    var leaderless: Periods
    /// When the next sample is due.
    var nextSample: UInt64 = 0

    private var older: (time: UInt64, totals: Totals) = (0, Totals())
    private var newer: (time: UInt64, totals: Totals) = (0, Totals())
    /// The largest buffers of the previous period, and when the current one ends.
    private var previousBuffers: (input: Int, output: Int) = (0, 0)
    private var bufferPeriodEnd: UInt64 = 0

    /// The highest resident memory in bytes, and when to ask the kernel for it again.
    private var residentPeak: (bytes: Int, nextReading: UInt64) = (0, 0)

    private static var bufferPeriod: UInt64 { 4000 }

    init(at now: UInt64) { (overLimit, leaderless) = (Periods(at: now), Periods(at: now)) }

    mutating func note(usedMemory: Int, atSecond time: Int64) {
        if usedMemory > peak.bytes { peak = (usedMemory, time) }
    }

    /// - Parameter read: Asks the kernel. That is slow, so it is called at most once a second.
    mutating func peakResident(current: Int, at now: UInt64, _ read: (() -> Int)?) -> Int {
        if now >= residentPeak.nextReading {
            residentPeak = (max(residentPeak.bytes, read?() ?? 0), now + 1000)
        }
        residentPeak.bytes = max(residentPeak.bytes, current)
        return residentPeak.bytes
    }

    /// Keeps the totals at most once a second.
    mutating func note(_ totals: Totals, at now: UInt64) {
        guard now >= newer.time + 1000 || newer.time == 0 else { return }
        older = newer.time == 0 ? (now, totals) : newer
        newer = (now, totals)
    }

    /// How much a counter has grown in the last one or two seconds.
    func growth(of counter: (Totals) -> UInt64, to totals: Totals) -> UInt64 {
        older.time == 0 ? 0 : counter(totals) - min(counter(totals), counter(older.totals))
    }

    /// That growth per second.
    func rate(of counter: (Totals) -> UInt64, to totals: Totals, at now: UInt64) -> UInt64 {
        now > older.time ? growth(of: counter, to: totals) * 1000 / (now - older.time) : 0
    }

    /// Forgets old peaks. Front ends report a buffer only when it grows, so a peak stays while clients hold that much.
    mutating func ageBuffers(of frontEnds: [FrontEndCounters], heldBytes: Int, at now: UInt64) {
        guard now >= bufferPeriodEnd else { return }
        bufferPeriodEnd = now + Self.bufferPeriod
        previousBuffers = (0, 0)
        previousBuffers = largestBuffers(of: frontEnds)
        for counters in frontEnds {
            counters.largestInput.lower(to: heldBytes)
            counters.largestOutput.lower(to: heldBytes)
        }
    }

    /// The largest buffers of any connection in the last four to eight seconds.
    func largestBuffers(of frontEnds: [FrontEndCounters]) -> (input: Int, output: Int) {
        frontEnds.reduce(previousBuffers) {
            (max($0.input, $1.largestInput.value), max($0.output, $1.largestOutput.value))
        }
    }

    /// For `CONFIG RESETSTAT`, which leaves the peak of memory alone, as in Redis.
    mutating func reset(at now: UInt64) {
        (older.time, newer.time, nextSample) = (0, 0, 0)
        overLimit = Periods(at: now)
    }
}
