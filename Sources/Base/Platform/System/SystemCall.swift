// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// The calling thread's `errno`. It has another name, because the modules Glibc and Darwin declare that one.
var lastErrno: Int32 {
    @inline(__always) get { cposix_errno() }
    set { cposix_set_errno(newValue) }
}

/// The most bytes for one read or write. Linux transfers no more, and macOS refuses more than `Int32.max`.
var maximumTransferBytes: Int { 0x7fff_f000 }

/// A timeout in milliseconds, or -1 for none. It is rounded up, because a loop that wakes early would spin until its deadline.
func pollTimeout(nanoseconds: Int64) -> Int32 {
    nanoseconds > 0 ? Int32(clamping: (nanoseconds - 1) / 1_000_000 + 1) : nanoseconds == 0 ? 0 : -1
}

/// Calls a function that writes a path into a buffer of `PATH_MAX` bytes, and returns its length or -1.
func pathFromSystem(
    _ name: StaticString, _ body: (UnsafeMutablePointer<CChar>) -> Int
) throws(SystemError) -> String {
    var buffer: [CChar] = [CChar](repeating: 0, count: Int(PATH_MAX))
    let count: Int = try systemCall(name) { body(&buffer) }
    return String(decoding: buffer.prefix(count).map { UInt8(bitPattern: $0) }, as: UTF8.self)
}

/// Makes one system call, again while it is interrupted, and throws what it left in `errno`.
@inline(__always)
@discardableResult
func systemCall<Result: SignedInteger & FixedWidthInteger>(
    _ name: StaticString, _ subject: @autoclosure () -> String? = nil, _ body: () -> Result
) throws(SystemError) -> Result {
    while true {
        let result = body()
        if result != -1 { return result }
        let code = lastErrno
        if code == EINTR { continue }
        throw SystemError(call: name.description, errno: code, subject: subject())
    }
}

/// Like `systemCall`, with `nil` for a call that would block.
@inline(__always)
func nonblockingCall<Result: SignedInteger & FixedWidthInteger>(
    _ name: StaticString, _ subject: @autoclosure () -> String? = nil, _ body: () -> Result
) throws(SystemError) -> Result? {
    while true {
        let result = body()
        if result != -1 { return result }
        let code = lastErrno
        if code == EINTR { continue }
        if code == EAGAIN || code == EWOULDBLOCK { return nil }
        throw SystemError(call: name.description, errno: code, subject: subject())
    }
}

/// For calls that return their error instead of leaving it in `errno` (pthreads, posix_spawn).
func throwIfFailed(
    _ code: Int32, _ call: StaticString, _ subject: @autoclosure () -> String? = nil
) throws(SystemError) {
    guard code == 0 else {
        throw SystemError(call: call.description, errno: code, subject: subject())
    }
}
