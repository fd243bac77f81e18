// SPDX-License-Identifier: Apache-2.0

#if !LINUX_BACK_END
    internal import CSwiftRaftPOSIX
    internal import Synchronization

    extension BackEnd {
        /// Where the handler reports one signal.
        private struct Route: ~Copyable {
            /// It is never closed, because a handler may be about to use it.
            let socket: Atomic<Int32> = Atomic(-1)
            /// True while the socket holds this signal. So a flood of one signal cannot fill the socket and crowd out another.
            let isPending: Atomic<Bool> = Atomic(false)
        }

        /// A route for each signal number. The handler finds it initialized, because ``watch(_:)`` uses it first.
        nonisolated(unsafe) private static let routes: UnsafeMutablePointer<Route> = {
            let routes: UnsafeMutablePointer<Route> = .allocate(capacity: 256)
            for number in 0..<256 { (routes + number).initialize(to: Route()) }
            return routes
        }()

        // A self-pipe. It is made of sockets, so that the handler can write without `SIGPIPE` after the reader has closed its end.
        static func watch(_ signals: [Signal]) throws(SystemError) -> FileDescriptor {
            let (readEnd, writeEnd): (FileDescriptor, FileDescriptor) = try TCP.socketPair()
            for signal in signals {
                routes[Int(signal.rawValue)].socket.store(
                    writeEnd.rawValue, ordering: .sequentiallyConsistent)
                routes[Int(signal.rawValue)].isPending.store(
                    false, ordering: .sequentiallyConsistent)
                // This fails only for the signals that cannot be caught, which a signalfd ignores too.
                _ = cposix_handle_signal(signal.rawValue) { BackEnd.report($0) }
            }
            // The other threads block the signals, so this one receives them, and nothing else is interrupted.
            Thread.spawn(name: "signals") {
                var set: sigset_t = SignalSet(signals).set
                pthread_sigmask(SIG_UNBLOCK, &set, nil)
                while true { pause() }
            }
            return readEnd
        }

        /// Runs in a signal handler, so it neither allocates nor takes locks.
        private static func report(_ number: Int32) {
            guard !routes[Int(number)].isPending.exchange(true, ordering: .sequentiallyConsistent)
            else { return }
            let interrupted: Int32 = lastErrno
            var byte: UInt8 = UInt8(truncatingIfNeeded: number)
            _ = send(
                routes[Int(number)].socket.load(ordering: .sequentiallyConsistent), &byte, 1,
                Int32(MSG_NOSIGNAL))
            lastErrno = interrupted
        }

        static func nextSignal(from fd: FileDescriptor) throws(SystemError) -> Signal? {
            var bytes: [UInt8] = []
            guard case .bytes = try fd.read(appendingTo: &bytes, maximum: 1) else { return nil }
            routes[Int(bytes[0])].isPending.store(false, ordering: .sequentiallyConsistent)
            return Signal(rawValue: Int32(bytes[0]))
        }

        // A thread waits for the child, which leaves `SIGCHLD` to the program.
        static func watchExit(of child: Int32) throws(SystemError) -> FileDescriptor {
            let (readEnd, writeEnd): (FileDescriptor, FileDescriptor) = try TCP.socketPair()
            Thread.spawn(name: "child-exit") {
                cposix_await_exit(child)
                // Closing alone would go unnoticed while another child that is being started has a copy.
                _ = try? writeEnd.write([0])
                writeEnd.close()
            }
            return readEnd
        }
    }
#endif
