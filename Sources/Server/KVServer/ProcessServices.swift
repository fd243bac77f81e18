// SPDX-License-Identifier: Apache-2.0

package import Raft
package import SwiftRaftSupport

/// What a gateway needs from its process for operators' commands. The simulator provides none of it.
package struct ProcessServices: Sendable {
    /// The resources that the process has used so far.
    package struct Usage {
        /// CPU time in microseconds.
        package typealias Time = (user: UInt64, system: UInt64)

        let process: Time
        let callingThread: Time
        let peakResidentBytes: Int

        package init(process: Time, callingThread: Time, peakResidentBytes: Int) {
            self.process = process
            self.callingThread = callingThread
            self.peakResidentBytes = peakResidentBytes
        }
    }

    package var usage: (@Sendable () -> Usage)?
    /// Reads the monotonic clock. A front end calls it once per reply batch, because one iteration can take long.
    /// It also ends the slices of long reads.
    package var currentTime: (@Sendable () -> MonotonicTime)?
    /// Starts to return free memory to the system, and does not wait for that.
    package var releaseMemory: (@Sendable () -> Void)?
    /// Writes a warning to the log. Any thread may call it.
    package var warn: (@Sendable (LogRecord) -> Void)?

    package init() {}
}
