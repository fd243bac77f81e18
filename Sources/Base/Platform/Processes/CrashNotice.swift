// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftPOSIX
internal import Synchronization

/// Lets an event loop tell its clients which work has crashed another thread, before the process ends.
package final class CrashNotice: Sendable {
    /// What one thread is running.
    private struct Work {
        let notice: Unmanaged<CrashNotice>
        let number: Int
    }

    private let loop: EventLoop
    private let crashedNumber: Atomic<Int> = Atomic(0)
    private let hasCrashed: Atomic<Bool> = Atomic(false)
    private let isDelivered: Atomic<Bool> = Atomic(false)

    /// Points to each thread's `Work` during ``watching(_:_:)``.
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

    /// Runs work under a number of the caller's choice. Several threads may call it at once.
    package func watching<Value>(_ number: Int, _ body: () -> Value) -> Value {
        FaultHandler.prepareThread()
        var work: Work = Work(notice: .passUnretained(self), number: number)
        return withUnsafeMutablePointer(to: &work) { pointer in
            pthread_setspecific(Self.key, pointer)
            defer { pthread_setspecific(Self.key, nil) }
            return body()
        }
    }

    /// The number of the work that has crashed, if any.
    package var culprit: Int? {
        hasCrashed.load(ordering: .acquiring) ? crashedNumber.load(ordering: .relaxed) : nil
    }

    /// Lets the crash take its course.
    package func markDelivered() { isDelivered.store(true, ordering: .releasing) }

    /// Waits up to a second for the loop. It runs in a signal handler, so it neither allocates nor takes locks.
    static func deliverCurrent() {
        guard let pointer = pthread_getspecific(key) else { return }
        let work: Work = pointer.load(as: Work.self)
        let notice: CrashNotice = work.notice.takeUnretainedValue()
        notice.crashedNumber.store(work.number, ordering: .relaxed)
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
