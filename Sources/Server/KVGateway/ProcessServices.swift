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
        /// That of the child processes that have ended.
        let children: Time
        /// Nil if the system does not report it.
        let callingThread: Time?

        package init(process: Time, children: Time, callingThread: Time?) {
            self.children = children
            self.process = process
            self.callingThread = callingThread
        }
    }

    package var usage: (@Sendable () -> Usage)?
    package var peakResidentBytes: (@Sendable () -> Int)?
    package var peerTraffic: (@Sendable () -> PeerTraffic)?
    /// Reads the monotonic clock. A front end calls it once per reply batch, because one iteration can take long.
    /// It also ends the slices of long reads.
    package var currentTime: (@Sendable () -> MonotonicTime)?
    /// Starts to return free memory to the system, and does not wait for that.
    package var releaseMemory: (@Sendable () -> Void)?
    /// Writes a warning to the log. Any thread may call it.
    package var warn: (@Sendable (LogRecord) -> Void)?

    package init() {}
}

/// What this process has exchanged with the other members since it started.
package struct PeerTraffic: Sendable {
    package var sentBytes: UInt64 = 0
    package var receivedBytes: UInt64 = 0
    package var sentMessages: UInt64 = 0
    package var receivedMessages: UInt64 = 0
    /// The messages that were dropped because their connection's queue was full.
    package var overflowCount: UInt64 = 0
    /// The connections that are open now, in both directions.
    package var connectionCount: UInt64 = 0

    package init() {}
}

/// What `INFO` says about the machine, and about how the process was started.
package struct HostDescription: Sendable {
    /// The name, release and architecture of the kernel.
    package var system: String = ""
    /// The system interface with which event loops wait.
    package var multiplexingAPI: String = "none"
    /// The physical memory of the machine.
    package var memoryBytes: Int = 0
    package var executable: String = ""
    package var configFile: String = ""
    /// The sockets for Redis clients, each as `name=tcp,bind=HOST,port=PORT`.
    package var listeners: [String] = []

    package init() {}
}
