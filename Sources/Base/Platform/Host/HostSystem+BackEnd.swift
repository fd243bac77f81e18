// SPDX-License-Identifier: Apache-2.0

extension HostSystem {
    /// The system interface with which event loops wait.
    package static var multiplexingAPI: String {
        #if LINUX_BACK_END
            "epoll"
        #else
            "poll"
        #endif
    }

    /// Whether a thread's ``ProcessorTime`` is divided into user and system time. POSIX has only their sum.
    package static var dividesThreadTime: Bool {
        #if LINUX_BACK_END
            true
        #else
            false
        #endif
    }
}
