// SPDX-License-Identifier: Apache-2.0

#if LINUX_BACK_END
    internal import CSwiftRaftLinux
    internal import CSwiftRaftPOSIX

    extension BackEnd {
        /// See ``Files/fdatasync(_:)``.
        static func syncData(_ fd: FileDescriptor) throws(SystemError) {
            try systemCall("fdatasync", fd.subject) { fdatasync(fd.rawValue) }
        }

        /// See ``Files/fallocate(_:offset:count:)``.
        static func preallocate(_ fd: FileDescriptor, offset: Int, count: Int) -> Int32 {
            clinux_fallocate(fd.rawValue, 0, off_t(offset), off_t(count))
        }

        /// Turns `O_DIRECT` on or off.
        static func setDirectIO(_ fd: FileDescriptor, _ isDirect: Bool) -> Int32 {
            clinux_set_direct(fd.rawValue, isDirect)
        }

        /// See ``Files/readIfCached(_:_:)``.
        static func readIfCached(_ fd: FileDescriptor, _ part: Range<Int>) -> [UInt8]? {
            let bytes: [UInt8] = [UInt8](unsafeUninitializedCapacity: part.count) { buffer, count in
                let offset: off_t = off_t(part.lowerBound)
                count = max(
                    0, clinux_pread_nowait(fd.rawValue, buffer.baseAddress, part.count, offset))
            }
            return bytes.count == part.count ? bytes : nil
        }

        /// Asks the kernel to remove a range from the page cache.
        static func evict(_ fd: FileDescriptor, _ range: Range<Int>) {
            _ = posix_fadvise(
                fd.rawValue, off_t(range.lowerBound), off_t(range.count), POSIX_FADV_DONTNEED)
        }

        /// True only if it is certain that no other descriptor in any process has the file open.
        static func isOnlyUser(of file: FileDescriptor) -> Bool {
            clinux_is_only_user(file.rawValue)
        }

        /// Calls `body` with a path from which it can read the contents once. They never reach a disk.
        /// - Returns: nil if there can be no such path. Then `body` was not called.
        static func withMemoryFile<Value>(_ contents: [UInt8], _ body: (String) -> Value) -> Value?
        {
            let number: Int32 = clinux_memfd_create("contents")
            guard number >= 0 else { return nil }
            let file: FileDescriptor = FileDescriptor(rawValue: number)
            defer { file.close() }
            let path: String = "\(CPOSIX_DESCRIPTOR_FOLDER)/\(number)"
            guard (try? Files.pwrite(file, contents, at: 0)) != nil, access(path, R_OK) == 0 else {
                return nil
            }
            return body(path)
        }

        /// The text of a file under `/proc` or `/sys`, or nil if it cannot be read.
        static func kernelText(of path: String) -> String? {
            (try? Files.readAll(path, limit: 16 << 20)).map { String(decoding: $0, as: UTF8.self) }
        }
    }
#endif
