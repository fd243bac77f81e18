// SPDX-License-Identifier: Apache-2.0

#if !LINUX_BACK_END
    internal import CSwiftRaftPOSIX

    extension BackEnd {
        static func syncData(_ fd: FileDescriptor) throws(SystemError) { try Files.fsync(fd) }

        // The caller writes zeros instead, which gives the same file.
        static func preallocate(_ fd: FileDescriptor, offset: Int, count: Int) -> Int32 {
            unsupported()
        }

        static func setDirectIO(_ fd: FileDescriptor, _ isDirect: Bool) -> Int32 {
            isDirect ? unsupported() : 0
        }

        static func readIfCached(_ fd: FileDescriptor, _ part: Range<Int>) -> [UInt8]? { nil }

        static func evict(_ fd: FileDescriptor, _ range: Range<Int>) {}

        static func isOnlyUser(of file: FileDescriptor) -> Bool { false }

        // The file is a pipe. A thread fills it, because the contents may not fit.
        static func withMemoryFile<Value>(_ contents: [UInt8], _ body: (String) -> Value) -> Value?
        {
            guard let (readEnd, writeEnd) = try? Descriptors.pipe(nonblocking: false) else {
                return nil
            }
            Thread.spawn(name: "memory-file") {
                var rest: [UInt8] = contents
                while !rest.isEmpty, case .bytes(let count)? = try? writeEnd.write(rest) {
                    rest.removeFirst(count)
                }
                writeEnd.close()
            }
            defer {
                // Closing the pipe before the thread has finished would raise `SIGPIPE`.
                var unread: [UInt8] = []
                while case .bytes? = try? readEnd.read(appendingTo: &unread) {}
                readEnd.close()
            }
            let path: String = "\(CPOSIX_DESCRIPTOR_FOLDER)/\(readEnd.rawValue)"
            return access(path, R_OK) == 0 ? body(path) : nil
        }

        static func kernelText(of path: String) -> String? { nil }

        private static func unsupported() -> Int32 {
            lastErrno = EOPNOTSUPP
            return -1
        }
    }
#endif
