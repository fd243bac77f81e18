// SPDX-License-Identifier: Apache-2.0

#if !LINUX_BACK_END
    internal import CSwiftRaftPOSIX

    /// Waits for descriptors and wake-ups, with `poll` and a pipe. Only ``wake()`` may be called from any thread.
    ///
    /// Each wait takes time in proportion to the number of descriptors, and its timeout is rounded up to a millisecond.
    final class Poller {
        private struct Watch {
            let registration: Registration
            var interest: Interest
        }

        private let wakePipe: (readEnd: FileDescriptor, writeEnd: FileDescriptor)
        private var watches: [Watch] = []
        /// The index in `watches` of each descriptor.
        private var indices: [FileDescriptor: Int] = [:]
        /// The argument of `poll`: an entry for each watch, and then one for the pipe.
        private var entries: [pollfd] = []
        /// The result of the last wait. It is a copy, so handlers can change the watches while the loop goes through it.
        private var events: [(token: UInt64, events: ReadyEvents)] = []
        /// The index after the last watch that was reported. Starting there lets every descriptor have its turn.
        private var nextIndex: Int = 0

        init(name: String) throws(SystemError) {
            wakePipe = try Descriptors.pipe(nonblocking: true)
        }

        func close() {
            wakePipe.readEnd.close()
            wakePipe.writeEnd.close()
        }

        func add(_ registration: Registration, _ interest: Interest) throws(SystemError) {
            let fd: FileDescriptor = registration.descriptor
            var status: stat = stat()
            try systemCall("fstat", fd.subject) { fstat(fd.rawValue, &status) }
            // `poll` would report a file as ready every time.
            if status.fileType == cposix_regular_type || status.fileType == cposix_directory_type {
                throw SystemError(call: "poll", errno: EPERM, subject: fd.subject)
            }
            guard indices[fd] == nil else {
                throw SystemError(call: "poll", errno: EEXIST, subject: fd.subject)
            }
            guard watches.count + 1 < cposix_most_descriptors else {
                throw SystemError(call: "poll", errno: EMFILE, subject: fd.subject)
            }
            indices[fd] = watches.count
            watches.append(Watch(registration: registration, interest: interest))
        }

        func modify(_ registration: Registration, _ interest: Interest) throws(SystemError) {
            watches[try index(of: registration)].interest = interest
        }

        func remove(_ registration: Registration) throws(SystemError) {
            remove(at: try index(of: registration))
        }

        private func index(of registration: Registration) throws(SystemError) -> Int {
            guard let index = indices[registration.descriptor],
                watches[index].registration == registration
            else {
                throw SystemError(
                    call: "poll", errno: EBADF, subject: registration.descriptor.description)
            }
            return index
        }

        private func remove(at index: Int) {
            watches.swapAt(index, watches.count - 1)
            indices[watches[index].registration.descriptor] = index
            indices[watches.removeLast().registration.descriptor] = nil
        }

        func wait(nanoseconds: Int64) -> Int {
            events.removeAll(keepingCapacity: true)
            entries.removeAll(keepingCapacity: true)
            for watch in watches {
                entries.append(
                    pollfd(
                        fd: watch.registration.descriptor.rawValue,
                        events: watch.interest.pollEvents, revents: 0))
            }
            entries.append(pollfd(fd: wakePipe.readEnd.rawValue, events: Int16(POLLIN), revents: 0))
            let count: nfds_t = nfds_t(entries.count)
            let result: Int32 = poll(&entries, count, pollTimeout(nanoseconds: nanoseconds))
            guard result > 0 else {
                precondition(
                    result == 0 || lastErrno == EINTR || lastErrno == EAGAIN,
                    "poll: \(SystemError.name(of: lastErrno))")
                return 0
            }
            if entries.removeLast().revents != 0 {
                // Bytes that are left end the next wait, which is harmless.
                var bytes: SIMD64<UInt8> = .zero
                _ = read(wakePipe.readEnd.rawValue, &bytes, 64)
            }
            collectEvents()
            return events.count
        }

        private func collectEvents() {
            var closed: [Int] = []
            let start: Int = nextIndex
            for offset in entries.indices where events.count < EventLoop.maximumEvents {
                let index: Int = (start + offset) % entries.count
                guard entries[index].revents != 0 else { continue }
                let ready: Int16 = cposix_ready_events(entries[index])
                if ready & Int16(POLLNVAL) != 0 {
                    closed.append(index)
                } else {
                    events.append((watches[index].registration.token, ReadyEvents(poll: ready)))
                }
                nextIndex = index + 1
            }
            // Like epoll, forget a descriptor that was closed while it was watched. It would end every wait.
            for index in closed.sorted(by: >) { remove(at: index) }
        }

        func event(at index: Int) -> (token: UInt64, events: ReadyEvents) { events[index] }

        func wake() {
            var byte: UInt8 = 1
            // A full pipe ends the wait too.
            while write(wakePipe.writeEnd.rawValue, &byte, 1) != 1 && lastErrno != EAGAIN {
                precondition(lastErrno == EINTR, "write pipe: \(SystemError.name(of: lastErrno))")
            }
        }
    }
#endif
