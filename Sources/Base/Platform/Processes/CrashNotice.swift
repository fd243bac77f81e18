// SPDX-License-Identifier: Apache-2.0

internal import Glibc
internal import Synchronization

/// Lets an event loop tell its clients which work has crashed another thread, before the process ends.
package final class CrashNotice: Sendable {
    private let loop: EventLoop
    private let running: Atomic<Int> = Atomic(0)
    private let hasCrashed: Atomic<Bool> = Atomic(false)
    private let isDelivered: Atomic<Bool> = Atomic(false)

    /// Holds each thread's notice during ``watching(_:_:)``.
    static let key: pthread_key_t = {
        var key: pthread_key_t = pthread_key_t()
        let code: Int32 = pthread_key_create(&key, nil)
        precondition(code == 0, "pthread_key_create: \(SystemError.name(of: code))")
        return key
    }()

    /// - Parameter loop: A loop with a thread of its own. It is woken after a crash.
    package init(for loop: EventLoop) {
        self.loop = loop
        FaultHandler.install()
    }

    /// Runs work under a number of the caller's choice. Only one thread at a time may call it.
    package func watching<Value>(_ number: Int, _ body: () -> Value) -> Value {
        FaultHandler.prepareThread()
        running.store(number, ordering: .relaxed)
        pthread_setspecific(Self.key, Unmanaged.passUnretained(self).toOpaque())
        defer { pthread_setspecific(Self.key, nil) }
        return body()
    }

    /// The number of the work that has crashed, if any.
    package var culprit: Int? {
        hasCrashed.load(ordering: .acquiring) ? running.load(ordering: .relaxed) : nil
    }

    /// Lets the crash take its course.
    package func markDelivered() { isDelivered.store(true, ordering: .releasing) }

    /// Waits up to a second for the loop. It runs in a signal handler, so it neither allocates nor takes locks.
    static func deliverCurrent() {
        guard let pointer = pthread_getspecific(key) else { return }
        let notice: CrashNotice = Unmanaged<CrashNotice>.fromOpaque(pointer).takeUnretainedValue()
        // Requests that were sent together with the culprit get time to arrive.
        _ = poll(nil, 0, 100)
        notice.hasCrashed.store(true, ordering: .releasing)
        notice.loop.wake()
        var waits: Int = 0
        // The first wait lets the network carry the replies.
        repeat {
            _ = poll(nil, 0, 100)
            waits += 1
        } while waits < 10 && !notice.isDelivered.load(ordering: .acquiring)
    }
}
