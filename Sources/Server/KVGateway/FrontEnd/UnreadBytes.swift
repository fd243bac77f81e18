// SPDX-License-Identifier: Apache-2.0

/// Owns the input of one connection that cannot be processed yet: an incomplete command, or the commands after a
/// stalled one.
///
/// An empty buffer holds no memory. Consuming is cheap, because the consumed prefix is removed only when it is more
/// than half of the buffer.
struct UnreadBytes {
    private var bytes: [UInt8] = []
    private var start = 0
    /// The capacity that ``reserve(_:)`` has requested, in bytes.
    private var reservedBytes = 0

    private static var keptBytes: Int { 256 << 10 }

    /// The number of unconsumed bytes.
    var count: Int { bytes.count - start }

    var isEmpty: Bool { bytes.isEmpty }

    /// The requested memory in bytes. The actual capacity is not used, because the allocator may vary it between runs.
    var heldBytes: Int { max(bytes.count, reservedBytes) }

    /// Reserves capacity for `count` unconsumed bytes in total, so that appending them causes no reallocation.
    mutating func reserve(_ count: Int) {
        reservedBytes = max(reservedBytes, start + count)
        bytes.reserveCapacity(reservedBytes)
    }

    /// Appends bytes to the buffer.
    mutating func append(_ more: UnsafeRawBufferPointer) {
        guard unsafe !more.isEmpty else { return }
        if start > bytes.count / 2 {
            bytes.removeSubrange(..<start)
            start = 0
        }
        unsafe bytes.append(contentsOf: more)
    }

    /// Passes the unconsumed bytes to `body`, which returns how many it consumed, and discards those.
    mutating func consume(_ body: (UnsafeRawBufferPointer) -> Int) {
        let offered = count
        let consumed = unsafe bytes.withUnsafeBytes {
            unsafe body(UnsafeRawBufferPointer(rebasing: $0[start...]))
        }
        precondition(consumed >= 0 && consumed <= offered, "\(consumed) consumed of \(offered)")
        start += consumed
        if start == bytes.count {
            self = UnreadBytes()
        } else if start > Self.keptBytes, count < start / 2 {
            // A long command has been consumed. The remaining input fits in a smaller buffer.
            bytes = Array(bytes[start...])
            start = 0
            reservedBytes = 0
        }
    }

    /// Discards all bytes and frees the buffer.
    mutating func removeAll() { self = UnreadBytes() }
}
