// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// Owned operating system threads.
public enum Thread {
    /// Starts a detached thread that runs `body` once.
    ///
    /// The thread blocks all signals, so that they arrive where the program looks for them.
    /// - Parameters:
    ///   - name: shown by `top -H` and debuggers, cut to 15 bytes.
    ///   - body: runs on the new thread; what it captures is released there.
    ///
    /// Traps if the system has no room for another thread: no program of ours can go on without.
    public static func spawn(name: String, body: @escaping @Sendable () -> Void) {
        // The default follows `ulimit -s`, and is only 2 MiB if that is unlimited, or 512 KiB on macOS. Input that
        // is nested up to a limit must fit on every machine.
        let leastStackBytes: Int = 8 << 20

        var blocked = SignalSet.allAsynchronous.set
        var previous = sigset_t()
        pthread_sigmask(SIG_BLOCK, &blocked, &previous)
        defer { pthread_sigmask(SIG_SETMASK, &previous, nil) }

        let start = Unmanaged.passRetained(Start(name: name, body: body))
        let code = cposix_start_thread(
            leastStackBytes,
            { argument in
                if let argument { Thread.enter(argument) }
                return nil
            }, start.toOpaque())
        guard code == 0 else {
            start.release()
            let error = SystemError(call: "pthread_create", errno: code, subject: name)
            preconditionFailure(error.description)
        }
    }

    /// Names the calling thread; cut to 15 bytes.
    public static func setCurrentName(_ name: String) {
        cposix_name_thread(String(decoding: name.utf8.prefix(15), as: UTF8.self))
    }

    private static func enter(_ argument: UnsafeMutableRawPointer) {
        let start = Unmanaged<Start>.fromOpaque(argument).takeRetainedValue()
        setCurrentName(start.name)
        start.body()
    }

    private final class Start: Sendable {
        let name: String
        let body: @Sendable () -> Void

        init(name: String, body: @escaping @Sendable () -> Void) {
            self.name = name
            self.body = body
        }
    }
}
