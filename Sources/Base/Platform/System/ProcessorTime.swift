// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftPOSIX

/// The CPU time that has been used, in microseconds.
package struct ProcessorTime {
    /// Whose time is measured. The raw values are those of `getrusage`.
    package enum Scope: Int32 {
        case process = 0
        /// The child processes that have ended.
        case children = -1
        /// The portable back end reports all of it as user time.
        case callingThread = 1
    }

    package let user: UInt64
    package let system: UInt64

    package init(of scope: Scope) {
        func microseconds(_ time: timeval) -> UInt64 {
            UInt64(clamping: time.tv_sec * 1_000_000 + Int(time.tv_usec))
        }
        let usage: rusage = BackEnd.usage(of: scope)
        (user, system) = (microseconds(usage.ru_utime), microseconds(usage.ru_stime))
    }
}
