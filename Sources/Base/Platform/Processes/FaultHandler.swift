// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftPOSIX

/// The handler for the signals of a crash. It writes the ``CrashNote``s, and then lets the signal take its course.
enum FaultHandler {
    private static let stackBytes: Int = 128 << 10

    /// The actions that ``install()`` replaced, by signal number.
    nonisolated(unsafe) private static let previous: UnsafeMutablePointer<sigaction> = .allocate(
        capacity: 32)

    /// Holds each prepared thread's signal stack, and frees it when the thread ends.
    private static let stackKey: pthread_key_t = {
        var key: pthread_key_t = pthread_key_t()
        let code: Int32 = pthread_key_create(&key) { memory in
            var stack: stack_t = stack_t()
            sigaltstack(nil, &stack)
            stack.ss_flags = Int32(SS_DISABLE)
            if stack.ss_sp == memory { sigaltstack(&stack, nil) }
            free(memory)
        }
        precondition(code == 0, "pthread_key_create: \(SystemError.name(of: code))")
        return key
    }()

    /// Set once, by ``install()``.
    nonisolated(unsafe) private static var usesQuickBacktrace: Bool = false

    private static let installation: Void = replaceActions()

    /// Installs the handler, unless that has been done.
    static func install() { installation }

    private static func replaceActions() {
        _ = CrashNotice.key
        for number in Set([SIGILL, SIGTRAP, SIGABRT, SIGFPE, SIGSEGV, cposix_overflow_signal]) {
            cposix_handle_fault(
                number, { number, info, _ in if let info { FaultHandler.handle(number, info) } },
                previous + Int(number))
        }
        usesQuickBacktrace = QuickBacktrace.replaces(previous[Int(SIGILL)])
    }

    /// Gives the calling thread a signal stack, so that the handler also runs after a stack overflow.
    static func prepareThread() {
        guard pthread_getspecific(stackKey) == nil, let memory = malloc(stackBytes) else { return }
        pthread_setspecific(stackKey, memory)
        var stack: stack_t = stack_t()
        sigaltstack(nil, &stack)
        guard stack.ss_flags & Int32(SS_DISABLE) != 0 else { return }
        stack.ss_sp = memory
        stack.ss_size = numericCast(stackBytes)
        stack.ss_flags = 0
        sigaltstack(&stack, nil)
    }

    private static func handle(_ number: Int32, _ info: UnsafePointer<siginfo_t>) {
        let lacksMemory: Bool = lastErrno == ENOMEM
        let wasSent: Bool = cposix_was_sent(info)
        // A signal from another process, such as a watchdog's, says nothing about the code that was running.
        if !wasSent || cposix_sender(info) == getpid() {
            let isInCommand: Bool = CrashNote.writeAll(
                blaming: lacksMemory ? .outOfMemory : .trapped)
            CrashNotice.deliverCurrent()
            if isInCommand, usesQuickBacktrace {
                QuickBacktrace.print()
                previous[Int(number)] = sigaction()
            }
        }
        sigaction(number, previous + Int(number), nil)
        // After any other fault, returning runs the faulty instruction again.
        if wasSent || number == SIGTRAP { raise(number) }
    }
}
