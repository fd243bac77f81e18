// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// Files by descriptor: reading, writing and making durable.
///
/// Every call blocks.
///
/// Errors name the path. Thread-safe as the system calls are.
public enum Files {
    /// How to open a file.
    public struct OpenFlags: OptionSet, Hashable, Sendable {
        /// The bits.
        public let rawValue: UInt32

        /// Creates a set from bits.
        public init(rawValue: UInt32) { self.rawValue = rawValue }

        /// For writing too, not only for reading.
        public static let write = OpenFlags(rawValue: 1)
        /// Create it (mode 0640) if it is missing.
        public static let create = OpenFlags(rawValue: 2)
        /// Fail with `EEXIST` if it is there; with `create`.
        public static let exclusive = OpenFlags(rawValue: 4)
        /// Cut it to no bytes.
        public static let truncate = OpenFlags(rawValue: 8)
        /// It must be a directory.
        public static let directory = OpenFlags(rawValue: 16)
        /// Writes without a position go to the end. Where `pwrite` writes then depends on the system.
        public static let append = OpenFlags(rawValue: 32)
        /// Nobody but the owner may read what is created (mode 0600).
        public static let secret = OpenFlags(rawValue: 64)
    }

    /// Opens a file; closed on exec.
    public static func open(_ path: String, _ flags: OpenFlags = []) throws(SystemError)
        -> FileDescriptor
    {
        var bits = flags.contains(.write) ? O_RDWR : O_RDONLY
        if flags.contains(.create) { bits |= O_CREAT }
        if flags.contains(.exclusive) { bits |= O_EXCL }
        if flags.contains(.truncate) { bits |= O_TRUNC }
        if flags.contains(.directory) { bits |= O_DIRECTORY }
        if flags.contains(.append) { bits |= O_APPEND }
        let mode: mode_t = flags.contains(.secret) ? 0o600 : 0o640
        return FileDescriptor(
            rawValue: try systemCall("open", path) { cposix_open(path, bits, mode) })
    }

    /// Reads at a position until the buffer is full or the file ends; returns how many bytes.
    public static func pread(
        _ fd: FileDescriptor, into buffer: UnsafeMutableRawBufferPointer, at offset: Int
    ) throws(SystemError) -> Int {
        var done = 0
        while done < buffer.count {
            let rest = UnsafeMutableRawBufferPointer(rebasing: buffer[done...])
            let count = try systemCall("pread", fd.subject) {
                CSwiftRaftPOSIX.pread(
                    fd.rawValue, rest.baseAddress, min(rest.count, maximumTransferBytes),
                    off_t(offset + done))
            }
            if count == 0 { break }
            done += count
        }
        return done
    }

    /// Reads a range if all of it is in the page cache, and the file system and the back end can tell.
    public static func readIfCached(_ fd: FileDescriptor, _ part: Range<Int>) -> [UInt8]? {
        BackEnd.readIfCached(fd, part)
    }

    /// Reads up to `count` bytes at a position; fewer only where the file ends.
    public static func pread(
        _ fd: FileDescriptor, count: Int, at offset: Int
    ) throws(SystemError) -> [UInt8] {
        var failure: SystemError?
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
            do throws(SystemError) {
                initialized = try pread(fd, into: UnsafeMutableRawBufferPointer(buffer), at: offset)
            } catch {
                failure = error
            }
        }
        if let failure { throw failure }
        return bytes
    }

    /// Writes all bytes at a position.
    ///
    /// After an error any part of them may be in the file.
    public static func pwrite(
        _ fd: FileDescriptor, _ buffer: UnsafeRawBufferPointer, at offset: Int
    ) throws(SystemError) {
        var done = 0
        while done < buffer.count {
            let rest = UnsafeRawBufferPointer(rebasing: buffer[done...])
            let count = try systemCall("pwrite", fd.subject) {
                CSwiftRaftPOSIX.pwrite(
                    fd.rawValue, rest.baseAddress, min(rest.count, maximumTransferBytes),
                    off_t(offset + done))
            }
            // POSIX leaves a write of 0 bytes open; repeating it for ever would be no answer.
            if count == 0 { throw SystemError(call: "pwrite", errno: EIO, subject: fd.subject) }
            done += count
        }
    }

    /// Writes all bytes at a position.
    ///
    /// After an error any part of them may be in the file.
    public static func pwrite(
        _ fd: FileDescriptor, _ bytes: RawSpan, at offset: Int
    ) throws(SystemError) {
        try bytes.withUnsafeBytes { buffer throws(SystemError) in
            try pwrite(fd, buffer, at: offset)
        }
    }

    /// Writes all bytes at a position.
    ///
    /// After an error any part of them may be in the file.
    public static func pwrite(
        _ fd: FileDescriptor, _ bytes: [UInt8], at offset: Int
    ) throws(SystemError) {
        try pwrite(fd, bytes.span.bytes, at: offset)
    }

    /// Writes the pieces one after the other from a position on; returns the number of bytes.
    ///
    /// After an error any part of them may be in the file.
    @discardableResult
    public static func pwrite(
        _ fd: FileDescriptor, pieces: [[UInt8]], at offset: Int
    ) throws(SystemError) -> Int {
        // The storage of an array does not move while the array is alive and unchanged.
        defer { withExtendedLifetime(pieces) {} }
        var rest: ArraySlice<iovec> = pieces.filter { !$0.isEmpty }.map {
            $0.withUnsafeBytes(iovec.init)
        }[...]
        var done: Int = 0
        while !rest.isEmpty {
            var count: Int = try systemCall("pwritev", fd.subject) {
                firstTransfer(of: rest).withUnsafeBufferPointer {
                    pwritev(fd.rawValue, $0.baseAddress, Int32($0.count), off_t(offset + done))
                }
            }
            if count == 0 { throw SystemError(call: "pwritev", errno: EIO, subject: fd.subject) }
            done += count
            while let first = rest.first, first.iov_len <= count {
                count -= first.iov_len
                rest.removeFirst()
            }
            if count > 0 {
                rest[rest.startIndex].iov_base = rest[rest.startIndex].iov_base?.advanced(by: count)
                rest[rest.startIndex].iov_len -= count
            }
        }
        return done
    }

    /// The first of the pieces, or the start of the first, as far as one system call takes them.
    static func firstTransfer(of pieces: ArraySlice<iovec>) -> ArraySlice<iovec> {
        if var first = pieces.first, first.iov_len > maximumTransferBytes {
            first.iov_len = maximumTransferBytes
            return [first]
        }
        var total: Int = 0
        return pieces.prefix(maximumPieces).prefix { piece in
            total += piece.iov_len
            return total <= maximumTransferBytes
        }
    }

    /// `IOV_MAX`.
    private static let maximumPieces: Int = 1024

    /// Makes the file's bytes durable, and of its attributes what is needed to read them.
    ///
    /// After an error nothing is known about what was written since the last success, and repeating
    /// proves nothing: the kernel may have dropped the pages.
    public static func fdatasync(_ fd: FileDescriptor) throws(SystemError) {
        try BackEnd.syncData(fd)
    }

    /// Makes the file's bytes and attributes durable; errors as `fdatasync`.
    ///
    /// On macOS both also flush the drive's cache, and fail on a file system that cannot do that.
    public static func fsync(_ fd: FileDescriptor) throws(SystemError) {
        try systemCall("fsync", fd.subject) { cposix_sync(fd.rawValue) }
    }

    /// Cuts the file, or lengthens it with zeros, to `size` bytes.
    public static func ftruncate(_ fd: FileDescriptor, size: Int) throws(SystemError) {
        try systemCall("ftruncate", fd.subject) {
            CSwiftRaftPOSIX.ftruncate(fd.rawValue, off_t(size))
        }
    }

    /// Sets space aside and lengthens the file, so that writing there cannot run out of space.
    ///
    /// Throws `EOPNOTSUPP` on file systems that cannot, and on the portable back end; nothing has changed then.
    public static func fallocate(
        _ fd: FileDescriptor, offset: Int, count: Int
    ) throws(SystemError) {
        try systemCall("fallocate", fd.subject) {
            BackEnd.preallocate(fd, offset: offset, count: count)
        }
    }

    /// Asks the kernel to remove a range from the page cache. Pages that are not synced stay.
    package static func evict(_ fd: FileDescriptor, _ range: Range<Int>) {
        guard !range.isEmpty else { return }
        BackEnd.evict(fd, range)
    }

    /// The size of the file in bytes.
    public static func size(_ fd: FileDescriptor) throws(SystemError) -> Int {
        var information = stat()
        try systemCall("fstat", fd.subject) { fstat(fd.rawValue, &information) }
        return Int(information.st_size)
    }

    /// Locks the open file for this process; false if another holds it.
    ///
    /// Release the lock with ``unlockAndClose(_:)``.
    public static func tryLock(_ fd: FileDescriptor) throws(SystemError) -> Bool {
        let result = try nonblockingCall("flock", fd.subject) {
            flock(fd.rawValue, LOCK_EX | LOCK_NB)
        }
        return result != nil
    }

    /// Releases a lock and closes the file.
    ///
    /// Closing alone is not enough: a child process that another thread is starting shares the lock until its `exec`.
    package static func unlockAndClose(_ fd: FileDescriptor) {
        _ = flock(fd.rawValue, LOCK_UN)
        fd.close()
    }
}
