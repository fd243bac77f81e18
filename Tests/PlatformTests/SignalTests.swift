// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import SwiftRaftPlatform

#if canImport(Darwin)
    import Darwin
#else
    import Glibc
#endif

/// Each test runs in a process of its own, because the handling of a signal belongs to the whole process.
@Suite(.timeLimit(.minutes(1))) struct SignalTests {
    /// A signalfd needs every thread to block the signal, and those of the test runner do not. So it is sent to this one.
    private static func receive(_ signal: Signal) throws {
        if BackEnd.isPortable {
            try Process.kill(Process.processID, signal)
        } else {
            pthread_kill(pthread_self(), signal.rawValue)
        }
    }

    private static func next(from fd: FileDescriptor) throws -> Signal? {
        _ = try fd.wait(for: .read, timeoutMilliseconds: 10_000)
        return try Signals.read(fd)
    }

    @Test func `a signal arrives at its own descriptor instead of ending the process`() async {
        await #expect(processExitsWith: .success) {
            try await onThread {
                let first = try Signals.signalFD(for: [.user1])
                let second = try Signals.signalFD(for: [.terminate])
                #expect(try Signals.read(first) == nil)
                for _ in 0..<2 {
                    try SignalTests.receive(.terminate)
                    #expect(try SignalTests.next(from: second) == .terminate)
                    #expect(try Signals.read(first) == nil)
                    try SignalTests.receive(.user1)
                    #expect(try SignalTests.next(from: first) == .user1)
                }
            }
        }
    }

    @Test(.portableBackEnd) func `a flood of one signal does not crowd out another`() async {
        await #expect(processExitsWith: .success) {
            try await onThread {
                let fd = try Signals.signalFD(for: [.hangup, .terminate])
                SignalTests.handleHere(.hangup, times: 10_000)
                SignalTests.handleHere(.terminate, times: 1)
                #expect(
                    try [Signals.read(fd), Signals.read(fd), Signals.read(fd)] == [
                        .hangup, .terminate, nil,
                    ])
            }
        }
    }

    @Test(.portableBackEnd) func `a signal is harmless after its descriptor is closed`() async {
        await #expect(processExitsWith: .success) {
            try await onThread {
                signal(SIGPIPE, SIG_DFL)
                try Signals.signalFD(for: [.user1]).close()
                errno = EDOM
                SignalTests.handleHere(.user1, times: 1)
                let code = errno
                #expect(code == EDOM)
            }
        }
    }

    /// Runs the signal's handler on the calling thread.
    private static func handleHere(_ signal: Signal, times: Int) {
        var none = sigset_t()
        sigemptyset(&none)
        pthread_sigmask(SIG_SETMASK, &none, nil)
        for _ in 0..<times { pthread_kill(pthread_self(), signal.rawValue) }
    }
}
