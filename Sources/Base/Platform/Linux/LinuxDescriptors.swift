// SPDX-License-Identifier: Apache-2.0

#if LINUX_BACK_END
    internal import CSwiftRaftLinux
    internal import CSwiftRaftPOSIX

    // Descriptors and sockets. All are closed on exec, and all sockets are non-blocking.
    extension BackEnd {
        private static var socketFlags: Int32 {
            Int32(SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
        }

        static func pipe(_ ends: UnsafeMutablePointer<Int32>, nonblocking: Bool) -> Int32 {
            clinux_pipe2(ends, nonblocking ? O_CLOEXEC | O_NONBLOCK : O_CLOEXEC)
        }

        static func socket(family: Int32) -> Int32 {
            CSwiftRaftPOSIX.socket(family, cposix_stream_socket | socketFlags, 0)
        }

        static func socketPair(_ ends: UnsafeMutablePointer<Int32>) -> Int32 {
            socketpair(AF_UNIX, cposix_stream_socket | socketFlags, 0, ends)
        }

        static func accept(
            _ listener: FileDescriptor, _ address: UnsafeMutablePointer<sockaddr>,
            _ length: UnsafeMutablePointer<socklen_t>
        ) -> Int32 {
            let result: Int32 = clinux_accept4(listener.rawValue, address, length, socketFlags)
            // Only Linux has this code. It is an error of the new connection, not of the listener.
            if result < 0 && lastErrno == ENONET { lastErrno = ECONNABORTED }
            return result
        }

        /// Runs `body` while no other thread has a new descriptor that is not yet closed on exec. Here, none ever has.
        static func whileNoDescriptorIsCreated<Value>(_ body: () throws(SystemError) -> Value)
            throws(SystemError) -> Value
        {
            try body()
        }

        /// See ``TCP/reserve(_:)``.
        static func reserve(_ address: SocketAddress) throws(SystemError) -> FileDescriptor {
            let fd: FileDescriptor = try TCP.listen(on: address)
            do throws(SystemError) {
                // A socket that allows reuse would share its address as soon as it stops listening.
                try TCP.setOption(fd, SOL_SOCKET, SO_REUSEADDR, 0)
                try systemCall("shutdown", fd.subject) { shutdown(fd.rawValue, Int32(SHUT_RDWR)) }
                return fd
            } catch {
                fd.close()
                throw error
            }
        }

        /// See ``TCP/holdOutput(_:)``.
        static func holdOutput(_ fd: FileDescriptor) throws(SystemError) {
            try TCP.setOption(fd, Int32(IPPROTO_TCP), TCP_CORK, 1)
        }

        /// Bounds the time between retransmissions, if the kernel can.
        static func limitBackoff(_ fd: FileDescriptor, seconds: Int32) {
            try? TCP.setOption(
                fd, Int32(IPPROTO_TCP), TCP_RTO_MAX_MS, Int32(clamping: Int64(seconds) * 1000))
        }
    }
#endif
