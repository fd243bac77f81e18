// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// The clocks of the machine.
///
/// A reading costs about 25 ns: loops read once a turn. Thread-safe.
public enum SystemClock {
    /// Nanoseconds since boot, time spent suspended included (`CLOCK_BOOTTIME` on Linux).
    ///
    /// Never steps back. It counts suspension because a lease must not outlive a sleeping laptop.
    public static func monotonicNanoseconds() -> UInt64 {
        let time = read(cposix_steady_clock)
        return UInt64(time.tv_sec) &* 1_000_000_000 &+ UInt64(time.tv_nsec)
    }

    /// A monotonic clock that moves every few milliseconds, and costs a fifth as much on Linux.
    package static func coarseNanoseconds() -> UInt64 {
        let time: timespec = read(cposix_coarse_clock)
        return UInt64(time.tv_sec) &* 1_000_000_000 &+ UInt64(time.tv_nsec)
    }

    /// Milliseconds since 1970-01-01 UTC; may step in either direction (`CLOCK_REALTIME`).
    public static func wallMilliseconds() -> Int64 {
        let time = read(cposix_wall_clock)
        return Int64(time.tv_sec) &* 1000 &+ Int64(time.tv_nsec) / 1_000_000
    }

    /// Nanoseconds that processors have spent on the calling thread (`CLOCK_THREAD_CPUTIME_ID`).
    public static func threadNanoseconds() -> UInt64 {
        let time = read(cposix_thread_clock)
        return UInt64(time.tv_sec) &* 1_000_000_000 &+ UInt64(time.tv_nsec)
    }

    /// Nanoseconds that processors have spent on this process (`CLOCK_PROCESS_CPUTIME_ID`).
    public static func processNanoseconds() -> UInt64 {
        let time = read(cposix_process_clock)
        return UInt64(time.tv_sec) &* 1_000_000_000 &+ UInt64(time.tv_nsec)
    }

    @inline(__always)
    private static func read(_ clock: clockid_t) -> timespec {
        var time = timespec()
        let result = clock_gettime(clock, &time)
        precondition(result == 0, "clock_gettime(\(clock)) failed with errno \(lastErrno)")
        return time
    }
}
