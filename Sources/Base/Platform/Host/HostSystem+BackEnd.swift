// SPDX-License-Identifier: Apache-2.0

extension HostSystem {
    /// The system interface with which event loops wait.
    package static var multiplexingAPI: String { BackEnd.isPortable ? "poll" : "epoll" }

    /// Whether a thread's ``ProcessorTime`` is divided into user and system time. POSIX has only their sum.
    package static var dividesThreadTime: Bool { !BackEnd.isPortable }
}
