// SPDX-License-Identifier: Apache-2.0

#if LINUX_BACK_END
    internal import CSwiftRaftLinux
    internal import CSwiftRaftPOSIX

    extension BackEnd {
        /// Returns a descriptor that becomes readable when one of the signals arrives. The calling thread has blocked them.
        static func watch(_ signals: [Signal]) throws(SystemError) -> FileDescriptor {
            var set: sigset_t = SignalSet(signals).set
            let flags: Int32 = Int32(SFD_CLOEXEC) | Int32(SFD_NONBLOCK)
            return FileDescriptor(
                rawValue: try systemCall("signalfd") { signalfd(-1, &set, flags) })
        }

        /// Takes a signal from a descriptor of ``watch(_:)``. One that arrives again before it is taken counts once.
        static func nextSignal(from fd: FileDescriptor) throws(SystemError) -> Signal? {
            var info: signalfd_siginfo = signalfd_siginfo()
            let result: ReadResult = try withUnsafeMutableBytes(of: &info) {
                buffer throws(SystemError) in
                try fd.read(into: buffer)
            }
            guard case .bytes = result else { return nil }
            return Signal(rawValue: Int32(bitPattern: info.ssi_signo))
        }

        /// Returns a descriptor that becomes readable when a child has ended. The child is not reaped.
        static func watchExit(of child: Int32) throws(SystemError) -> FileDescriptor {
            FileDescriptor(
                rawValue: try systemCall("pidfd_open", "process \(child)") {
                    clinux_pidfd_open(child)
                })
        }
    }
#endif
