// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftPOSIX

/// Prints a crashed thread's return addresses. Swift's default backtrace keeps a crashed process alive for many seconds.
enum QuickBacktrace {
    nonisolated(unsafe) private static let frames: UnsafeMutablePointer<UnsafeMutableRawPointer?> =
        .allocate(capacity: 32)

    /// Whether a signal action is the Swift runtime's, and the user has not configured it. It also prepares ``print()``.
    static func replaces(_ action: sigaction) -> Bool {
        // The first call loads a library, which a signal handler must not do.
        _ = backtrace(frames, 1)
        frames[0] = cposix_handler_address(action)
        guard getenv("SWIFT_BACKTRACE") == nil, let names = backtrace_symbols(frames, 1) else {
            return false
        }
        defer { free(names) }
        return names[0].map { strstr($0, "/libswiftCore.so") != nil } ?? false
    }

    static func print() {
        let text: StaticString =
            "swift-raft: the state machine has crashed. Set SWIFT_BACKTRACE=enable=yes for a full backtrace, which delays the recovery, or pass these addresses to addr2line:\n"
        _ = write(STDERR_FILENO, text.utf8Start, text.utf8CodeUnitCount)
        backtrace_symbols_fd(frames, backtrace(frames, 32), STDERR_FILENO)
    }
}
