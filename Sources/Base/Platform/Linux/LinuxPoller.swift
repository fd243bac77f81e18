// SPDX-License-Identifier: Apache-2.0

#if LINUX_BACK_END
    internal import CSwiftRaftLinux
    internal import CSwiftRaftPOSIX

    /// Waits for descriptors and wake-ups, with epoll and an eventfd. Only ``wake()`` may be called from any thread.
    ///
    /// Copies share everything, and the owner calls ``close()`` once.
    struct Poller {
        private let epoll: FileDescriptor
        private let wakeEvent: FileDescriptor
        private let events: UnsafeMutablePointer<epoll_event>
        /// False once the kernel has refused `epoll_pwait2`, which needs Linux 5.11.
        private let hasPreciseWait: UnsafeMutablePointer<Bool>

        init(name: String) throws(SystemError) {
            let epoll: FileDescriptor = FileDescriptor(
                rawValue: try systemCall("epoll_create1", name) {
                    epoll_create1(Int32(EPOLL_CLOEXEC))
                })
            do throws(SystemError) {
                wakeEvent = try Self.makeWakeEvent(in: epoll, name: name)
            } catch {
                epoll.close()
                throw error
            }
            self.epoll = epoll
            events = .allocate(capacity: EventLoop.maximumEvents)
            hasPreciseWait = .allocate(capacity: 1)
            hasPreciseWait.initialize(to: true)
        }

        private static func makeWakeEvent(in epoll: FileDescriptor, name: String)
            throws(SystemError) -> FileDescriptor
        {
            let flags: Int32 = Int32(EFD_CLOEXEC) | Int32(EFD_NONBLOCK)
            let wakeEvent: FileDescriptor = FileDescriptor(
                rawValue: try systemCall("eventfd", name) { eventfd(0, flags) })
            // Edge triggered: each write is one event, and the counter never needs to be read.
            var event: epoll_event = epoll_event()
            event.events = EPOLLIN.rawValue | EPOLLET.rawValue
            // No registration has this token.
            event.data.u64 = UInt64.max
            do throws(SystemError) {
                try systemCall("epoll_ctl", name) {
                    epoll_ctl(epoll.rawValue, EPOLL_CTL_ADD, wakeEvent.rawValue, &event)
                }
            } catch {
                wakeEvent.close()
                throw error
            }
            return wakeEvent
        }

        func close() {
            events.deallocate()
            hasPreciseWait.deallocate()
            wakeEvent.close()
            epoll.close()
        }

        /// Watches a descriptor, level triggered.
        /// - Throws: `EEXIST` if it is watched already, and `EPERM` for a regular file or a directory.
        func add(_ registration: Registration, _ interest: Interest) throws(SystemError) {
            try control(EPOLL_CTL_ADD, registration, interest)
        }

        func modify(_ registration: Registration, _ interest: Interest) throws(SystemError) {
            try control(EPOLL_CTL_MOD, registration, interest)
        }

        /// Stops watching a descriptor. The events of the last wait stay as they are.
        func remove(_ registration: Registration) throws(SystemError) {
            try control(EPOLL_CTL_DEL, registration, [])
        }

        private func control(_ operation: Int32, _ registration: Registration, _ interest: Interest)
            throws(SystemError)
        {
            var event: epoll_event = epoll_event()
            if interest.contains(.read) { event.events |= EPOLLIN.rawValue }
            if interest.contains(.write) { event.events |= EPOLLOUT.rawValue }
            event.data.u64 = registration.token
            try systemCall("epoll_ctl", registration.descriptor.subject) {
                epoll_ctl(epoll.rawValue, operation, registration.descriptor.rawValue, &event)
            }
        }

        /// Waits for events, without a timeout if `nanoseconds` is negative.
        /// - Returns: The number of events, which is 0 after a timeout or an interruption.
        func wait(nanoseconds: Int64) -> Int {
            let maximum: Int32 = Int32(EventLoop.maximumEvents)
            let result: Int32
            if nanoseconds > 0 && hasPreciseWait.pointee {
                result = clinux_epoll_pwait2(epoll.rawValue, events, maximum, nanoseconds)
                if result < 0 && (lastErrno == ENOSYS || lastErrno == EPERM) {
                    hasPreciseWait.pointee = false
                    return 0
                }
            } else {
                result = epoll_wait(
                    epoll.rawValue, events, maximum, pollTimeout(nanoseconds: nanoseconds))
            }
            if result >= 0 { return Int(result) }
            precondition(lastErrno == EINTR, "epoll_wait: \(SystemError.name(of: lastErrno))")
            return 0
        }

        /// An event of the last wait. Its token may belong to no registration.
        func event(at index: Int) -> (token: UInt64, events: ReadyEvents) {
            let event: epoll_event = events[index]
            var ready: ReadyEvents = []
            if event.events & EPOLLIN.rawValue != 0 { ready.formUnion(.readable) }
            if event.events & EPOLLOUT.rawValue != 0 { ready.formUnion(.writable) }
            if event.events & EPOLLHUP.rawValue != 0 { ready.formUnion(.hangup) }
            if event.events & EPOLLERR.rawValue != 0 { ready.formUnion(.error) }
            return (event.data.u64, ready)
        }

        /// Ends the current or the next wait. A signal handler may call it.
        func wake() {
            var one: UInt64 = 1
            // The counter would have to reach 2^64 - 1 for this to fail otherwise.
            while write(wakeEvent.rawValue, &one, 8) != 8 {
                precondition(
                    lastErrno == EINTR, "write eventfd: \(SystemError.name(of: lastErrno))")
            }
        }
    }
#endif
