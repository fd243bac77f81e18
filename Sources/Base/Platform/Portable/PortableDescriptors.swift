// SPDX-License-Identifier: Apache-2.0

#if !LINUX_BACK_END
    internal import CSwiftRaftPOSIX

    extension BackEnd {
        /// Held from the creation of a descriptor until it is closed on exec, and while a child is started.
        private static let creation: Lock = Lock()

        static func pipe(_ ends: UnsafeMutablePointer<Int32>, nonblocking: Bool) -> Int32 {
            creating {
                CSwiftRaftPOSIX.pipe(ends) == 0
                    ? configure([ends[0], ends[1]], nonblocking: nonblocking) : -1
            }
        }

        static func socket(family: Int32) -> Int32 {
            creating {
                let fd: Int32 = CSwiftRaftPOSIX.socket(family, cposix_stream_socket, 0)
                return fd >= 0 && configure([fd], nonblocking: true) == 0 ? fd : -1
            }
        }

        static func socketPair(_ ends: UnsafeMutablePointer<Int32>) -> Int32 {
            creating {
                socketpair(AF_UNIX, cposix_stream_socket, 0, ends) == 0
                    ? configure([ends[0], ends[1]], nonblocking: true) : -1
            }
        }

        static func accept(
            _ listener: FileDescriptor, _ address: UnsafeMutablePointer<sockaddr>,
            _ length: UnsafeMutablePointer<socklen_t>
        ) -> Int32 {
            creating {
                // Whether the socket inherits `O_NONBLOCK` from the listener differs between systems, so it is always set.
                let fd: Int32 = CSwiftRaftPOSIX.accept(listener.rawValue, address, length)
                guard fd >= 0, configure([fd], nonblocking: true) != 0 else { return fd }
                // That can fail for a connection that the peer has already reset.
                lastErrno = ECONNABORTED
                return -1
            }
        }

        static func whileNoDescriptorIsCreated<Value>(_ body: () throws(SystemError) -> Value)
            throws(SystemError) -> Value
        {
            try creation.withLock(body)
        }

        /// Runs `body` under the lock, and keeps its `errno`.
        private static func creating(_ body: () -> Int32) -> Int32 {
            let (result, code): (Int32, Int32) = creation.withLock { (body(), lastErrno) }
            lastErrno = code
            return result
        }

        /// Sets the flags of new descriptors. If that fails, it closes them all.
        private static func configure(_ descriptors: [Int32], nonblocking: Bool) -> Int32 {
            let isDone: Bool = descriptors.allSatisfy { fd in
                cposix_fcntl(fd, F_SETFD, FD_CLOEXEC) != -1
                    && (!nonblocking || cposix_fcntl(fd, F_SETFL, O_NONBLOCK) != -1)
            }
            if isDone { return 0 }
            let code: Int32 = lastErrno
            for fd in descriptors { close(fd) }
            lastErrno = code
            return -1
        }

        // POSIX has no way to stop listening, so the socket is only bound.
        static func reserve(_ address: SocketAddress) throws(SystemError) -> FileDescriptor {
            // Reuse is needed only while old connections linger, and it can let a second socket be bound too.
            if let fd = try? TCP.bind(to: address, reusing: false) { return fd }
            let fd: FileDescriptor = try TCP.bind(to: address, reusing: true)
            do throws(SystemError) { try TCP.setOption(fd, SOL_SOCKET, SO_REUSEADDR, 0) } catch {
                fd.close()
                throw error
            }
            return fd
        }

        static func holdOutput(_ fd: FileDescriptor) throws(SystemError) {}

        static func limitBackoff(_ fd: FileDescriptor, seconds: Int32) {}
    }
#endif
