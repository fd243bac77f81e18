// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// A number the kernel gave for an open file, socket or pipe.
///
/// A plain value: copying does not duplicate, and whoever owns it calls `close()` exactly once.
public struct FileDescriptor: Hashable, Sendable, CustomStringConvertible {
    /// The kernel's number, at least 0.
    public let rawValue: Int32

    /// Wraps a descriptor that the kernel gave.
    public init(rawValue: Int32) {
        precondition(rawValue >= 0, "file descriptor \(rawValue) is negative")
        self.rawValue = rawValue
    }

    /// Standard input, descriptor 0.
    public static let standardInput = FileDescriptor(rawValue: 0)

    /// Standard output, descriptor 1.
    public static let standardOutput = FileDescriptor(rawValue: 1)

    /// Standard error, descriptor 2.
    public static let standardError = FileDescriptor(rawValue: 2)

    /// The number, such as `fd 7`.
    public var description: String { "fd \(rawValue)" }
}

/// What came of one attempt to read.
public enum ReadResult: Hashable, Sendable {
    /// So many bytes were read, at least 1.
    case bytes(Int)
    /// Nothing is there now; wait until the descriptor is readable.
    case wouldBlock
    /// The other side has closed, or the file ends here.
    case endOfFile
    /// The buffer holds as much as it may: consume before reading on.
    case bufferFull
}

/// What came of one attempt to write.
public enum WriteResult: Hashable, Sendable {
    /// So many bytes were taken; may be fewer than offered, and is 0 only if none were offered.
    case bytes(Int)
    /// Nothing can be taken now; wait until the descriptor is writable.
    case wouldBlock
}

extension FileDescriptor {
    /// Reads once into the buffer, which must not be empty.
    public func read(into buffer: UnsafeMutableRawBufferPointer) throws(SystemError) -> ReadResult {
        precondition(!buffer.isEmpty, "read into an empty buffer cannot tell the end of the file")
        let count = try nonblockingCall("read", subject) {
            CSwiftRaftPOSIX.read(
                rawValue, buffer.baseAddress, min(buffer.count, maximumTransferBytes))
        }
        guard let count else { return .wouldBlock }
        return count == 0 ? .endOfFile : .bytes(count)
    }

    /// Reads once and appends to the array, at most `maximum` bytes.
    public func read(
        appendingTo bytes: inout [UInt8], maximum: Int = 65536
    ) throws(SystemError) -> ReadResult {
        try bytes.append(upTo: maximum) { buffer throws(SystemError) in try read(into: buffer) }
    }

    /// Writes two buffers to a socket with one system call.
    func sendBoth(_ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer)
        throws(SystemError) -> WriteResult
    {
        var pieces: (iovec, iovec) = (iovec(first), iovec(second))
        guard first.count + second.count <= maximumTransferBytes else { return try write(first) }
        let count: Int? = try nonblockingCall("write", subject) {
            withUnsafeMutableBytes(of: &pieces) { list in
                var message: msghdr = msghdr()
                message.msg_iov = list.baseAddress?.assumingMemoryBound(to: iovec.self)
                message.msg_iovlen = 2
                return sendmsg(rawValue, &message, Int32(MSG_NOSIGNAL))
            }
        }
        return count.map { .bytes($0) } ?? .wouldBlock
    }

    /// Writes once from the buffer.
    ///
    /// A peer that is gone is `EPIPE`, not a signal, for sockets; other descriptors need
    /// `Signals.ignoreBrokenPipe()`.
    public func write(_ buffer: UnsafeRawBufferPointer) throws(SystemError) -> WriteResult {
        if buffer.isEmpty { return .bytes(0) }
        let size: Int = min(buffer.count, maximumTransferBytes)
        let count = try nonblockingCall("write", subject) {
            // For a socket, this is write(2) without the signal.
            let sent = send(rawValue, buffer.baseAddress, size, Int32(MSG_NOSIGNAL))
            guard sent == -1, lastErrno == ENOTSOCK else { return sent }
            return CSwiftRaftPOSIX.write(rawValue, buffer.baseAddress, size)
        }
        return count.map { .bytes($0) } ?? .wouldBlock
    }

    /// Writes once from the array.
    public func write(_ bytes: [UInt8]) throws(SystemError) -> WriteResult {
        let result = bytes.withUnsafeBytes { buffer in
            Result { () throws(SystemError) in try write(buffer) }
        }
        return try result.get()
    }

    /// Gives the descriptor back; using or closing it afterwards is a programming error.
    public func close() {
        // After EINTR or EIO the descriptor is gone: repeating could close someone else's.
        let result = CSwiftRaftPOSIX.close(rawValue)
        precondition(
            result == 0 || lastErrno != EBADF,
            "descriptor \(rawValue) was closed twice, or was never open")
    }

    /// Makes the descriptor blocking or non-blocking.
    public func setNonblocking(_ nonblocking: Bool) throws(SystemError) {
        let old = try systemCall("fcntl", subject) { cposix_fcntl(rawValue, F_GETFL, 0) }
        let new = nonblocking ? old | O_NONBLOCK : old & ~O_NONBLOCK
        if new != old {
            try systemCall("fcntl", subject) { cposix_fcntl(rawValue, F_SETFL, new) }
        }
    }

    /// Says whether programs started from this process keep the descriptor.
    public func setCloseOnExec(_ closes: Bool) throws(SystemError) {
        try systemCall("fcntl", subject) {
            cposix_fcntl(rawValue, F_SETFD, closes ? FD_CLOEXEC : 0)
        }
    }

    /// Blocks until one of the events or the timeout; the empty set means that time is up.
    ///
    /// For programs without an event loop. A negative timeout waits for ever.
    public func wait(
        for interest: Interest, timeoutMilliseconds: Int
    ) throws(SystemError) -> ReadyEvents {
        let end =
            SystemClock.monotonicNanoseconds() / 1_000_000 + UInt64(max(0, timeoutMilliseconds))
        while true {
            let left = end - min(end, SystemClock.monotonicNanoseconds() / 1_000_000)
            let timeout = timeoutMilliseconds < 0 ? -1 : Int32(clamping: left)
            var entry = pollfd(fd: rawValue, events: interest.pollEvents, revents: 0)
            let count = poll(&entry, 1, timeout)
            if count > 0 {
                let events: Int16 = cposix_ready_events(entry)
                precondition(events & Int16(POLLNVAL) == 0, "\(self) is not open")
                return ReadyEvents(poll: events)
            }
            if count == 0 && timeoutMilliseconds >= 0 && left <= UInt64(Int32.max) { return [] }
            guard count == 0 || lastErrno == EINTR else {
                throw SystemError(call: "poll", errno: lastErrno, subject: subject)
            }
        }
    }

    /// Whether the descriptor is a terminal.
    public var isTerminal: Bool { isatty(rawValue) == 1 }

    /// What the kernel calls this descriptor (a path, `socket:[…]`): for error messages only.
    var subject: String {
        (try? pathFromSystem("readlink") { cposix_descriptor_path(rawValue, $0) }) ?? description
    }
}

extension [UInt8] {
    /// Adds what one attempt to read brings.
    mutating func append(
        upTo maximum: Int,
        _ read: (UnsafeMutableRawBufferPointer) throws(SystemError) -> ReadResult
    ) throws(SystemError) -> ReadResult {
        precondition(maximum > 0, "maximum \(maximum) must be positive")
        var result = ReadResult.wouldBlock
        var failure: SystemError?
        self += [UInt8](unsafeUninitializedCapacity: maximum) { buffer, initialized in
            do throws(SystemError) {
                result = try read(UnsafeMutableRawBufferPointer(buffer))
                if case .bytes(let count) = result { initialized = count }
            } catch {
                failure = error
            }
        }
        if let failure { throw failure }
        return result
    }
}

extension iovec {
    /// A piece for a system call that only reads it.
    init(_ bytes: UnsafeRawBufferPointer) {
        self.init(
            iov_base: UnsafeMutableRawPointer(mutating: bytes.baseAddress), iov_len: bytes.count)
    }
}
