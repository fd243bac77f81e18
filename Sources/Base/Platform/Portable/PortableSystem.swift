// SPDX-License-Identifier: Apache-2.0

#if !LINUX_BACK_END
    internal import CSwiftRaftPOSIX

    extension BackEnd {
        static var isPortable: Bool { true }

        static func readRandom(into buffer: UnsafeMutableRawBufferPointer) -> Int {
            // `getentropy` refuses to give more at once.
            let count: Int = min(buffer.count, 256)
            return getentropy(buffer.baseAddress, count) == 0 ? count : -1
        }

        /// Where two names have the same number, the first one counts.
        private static let errorNames: [(code: Int32, name: String)] = [
            (E2BIG, "E2BIG"), (EACCES, "EACCES"), (EADDRINUSE, "EADDRINUSE"),
            (EADDRNOTAVAIL, "EADDRNOTAVAIL"), (EAFNOSUPPORT, "EAFNOSUPPORT"), (EAGAIN, "EAGAIN"),
            (EALREADY, "EALREADY"), (EBADF, "EBADF"), (EBADMSG, "EBADMSG"), (EBUSY, "EBUSY"),
            (ECANCELED, "ECANCELED"), (ECHILD, "ECHILD"), (ECONNABORTED, "ECONNABORTED"),
            (ECONNREFUSED, "ECONNREFUSED"), (ECONNRESET, "ECONNRESET"), (EDEADLK, "EDEADLK"),
            (EDESTADDRREQ, "EDESTADDRREQ"), (EDOM, "EDOM"), (EDQUOT, "EDQUOT"), (EEXIST, "EEXIST"),
            (EFAULT, "EFAULT"), (EFBIG, "EFBIG"), (EHOSTDOWN, "EHOSTDOWN"),
            (EHOSTUNREACH, "EHOSTUNREACH"), (EILSEQ, "EILSEQ"), (EINPROGRESS, "EINPROGRESS"),
            (EINTR, "EINTR"), (EINVAL, "EINVAL"), (EIO, "EIO"), (EISCONN, "EISCONN"),
            (EISDIR, "EISDIR"), (ELOOP, "ELOOP"), (EMFILE, "EMFILE"), (EMLINK, "EMLINK"),
            (EMSGSIZE, "EMSGSIZE"), (ENAMETOOLONG, "ENAMETOOLONG"), (ENETDOWN, "ENETDOWN"),
            (ENETRESET, "ENETRESET"), (ENETUNREACH, "ENETUNREACH"), (ENFILE, "ENFILE"),
            (ENOBUFS, "ENOBUFS"), (ENODEV, "ENODEV"), (ENOENT, "ENOENT"), (ENOEXEC, "ENOEXEC"),
            (ENOLCK, "ENOLCK"), (ENOMEM, "ENOMEM"), (ENOPROTOOPT, "ENOPROTOOPT"),
            (ENOSPC, "ENOSPC"), (ENOSYS, "ENOSYS"), (ENOTCONN, "ENOTCONN"), (ENOTDIR, "ENOTDIR"),
            (ENOTEMPTY, "ENOTEMPTY"), (ENOTSOCK, "ENOTSOCK"), (ENOTTY, "ENOTTY"), (ENXIO, "ENXIO"),
            (EOPNOTSUPP, "EOPNOTSUPP"), (ENOTSUP, "ENOTSUP"), (EOVERFLOW, "EOVERFLOW"),
            (EPERM, "EPERM"), (EPIPE, "EPIPE"), (EPROTO, "EPROTO"),
            (EPROTONOSUPPORT, "EPROTONOSUPPORT"), (EPROTOTYPE, "EPROTOTYPE"), (ERANGE, "ERANGE"),
            (EROFS, "EROFS"), (ESPIPE, "ESPIPE"), (ESRCH, "ESRCH"), (ESTALE, "ESTALE"),
            (ETIMEDOUT, "ETIMEDOUT"), (ETXTBSY, "ETXTBSY"), (EXDEV, "EXDEV"),
        ]

        static func errorName(_ code: Int32) -> String? {
            errorNames.first { $0.code == code }?.name
        }

        static func errorText(_ code: Int32) -> String? {
            var text: [CChar] = [CChar](repeating: 0, count: 256)
            guard strerror_r(code, &text, text.count) == 0 else { return nil }
            return String(
                decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        }

        static func usage(of scope: ProcessorTime.Scope) -> rusage {
            var usage: rusage = rusage()
            switch scope {
            case .process, .children: _ = getrusage(scope.rawValue, &usage)
            case .callingThread:
                // POSIX has only a thread's total.
                let microseconds: UInt64 = SystemClock.threadNanoseconds() / 1000
                usage.ru_utime = timeval(
                    tv_sec: time_t(microseconds / 1_000_000),
                    tv_usec: suseconds_t(microseconds % 1_000_000))
            }
            return usage
        }

        static func tuneAllocator(_ setting: ProcessMemory.AllocatorSetting, _ value: Int) {}

        static func disableHugePages() {}
    }
#endif
