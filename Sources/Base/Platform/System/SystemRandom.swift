// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// Unpredictable bytes from the kernel, for seeds and identifiers.
///
/// A call is a system call (about 300 ns). Thread-safe.
public enum SystemRandom {
    /// Returns 64 random bits.
    public static func uint64() -> UInt64 {
        var value: UInt64 = 0
        withUnsafeMutableBytes(of: &value) { fill($0) }
        return value
    }

    /// Returns `count` random bytes.
    public static func bytes(count: Int) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
            fill(UnsafeMutableRawBufferPointer(buffer))
            initialized = count
        }
    }

    /// Returns `byteCount` random bytes as twice as many digits, for identifiers and secrets.
    public static func hexadecimal(byteCount: Int) -> String {
        bytes(count: byteCount)
            .map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined()
    }

    /// Fills the whole buffer with random bytes.
    public static func fill(_ buffer: UnsafeMutableRawBufferPointer) {
        var rest = buffer[...]
        while !rest.isEmpty {
            let part = UnsafeMutableRawBufferPointer(rebasing: rest)
            let count = BackEnd.readRandom(into: part)
            // Without entropy nothing safe can be started; no caller could do anything about it.
            precondition(
                count > 0 || lastErrno == EINTR, "cannot get random bytes: errno \(lastErrno)")
            if count > 0 { rest = rest.dropFirst(count) }
        }
    }

    /// Fills the whole array with random bytes.
    public static func fill(_ bytes: inout [UInt8]) {
        bytes.withUnsafeMutableBytes { fill($0) }
    }
}
