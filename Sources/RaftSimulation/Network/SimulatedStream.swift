// SPDX-License-Identifier: Apache-2.0

internal import RaftTransport

/// The bytes of one direction of a connection, from the sender's queue until the receiver consumes them.
///
/// Positions are offsets from the first byte of the stream. They always satisfy:
///
///     taken ≤ arrived ≤ written ≤ end
struct SimulatedStream {
    private var bytes: [UInt8] = []
    /// The stream offset of `bytes[0]`. Earlier bytes have been consumed and discarded.
    private var base = 0
    /// The position up to which the receiver has consumed the stream.
    private(set) var taken = 0
    /// The position up to which bytes have reached the receiver's machine.
    private(set) var arrived = 0
    /// The position up to which bytes have left the sender's queue.
    private(set) var written = 0
    /// The stream offset from which no byte will ever arrive, because the connection broke; `Int.max` until then.
    private(set) var limit = Int.max
    /// The stream offsets of the bytes that were corrupted in transit.
    private(set) var damage: [Int] = []

    /// The stream position after the last byte that the sender has queued.
    var end: Int { base + bytes.count }
    /// How many bytes wait in the sender's queue.
    var queued: Int { end - written }
    /// The number of bytes that have arrived and have not been consumed.
    var available: Int { arrived - taken }

    /// Queues a frame with its header.
    /// - Parameter sealed: The authenticated header if the connection uses a secret, or nil to use a plain header.
    mutating func append(_ frame: [UInt8], behind sealed: (UInt64, UInt64, UInt64, UInt64)?) {
        if let sealed {
            for word in [sealed.0, sealed.1, sealed.2, sealed.3] { append(word, count: 8) }
        } else {
            let header = FrameCodec.header(for: frame)
            append(UInt64(header.contents), count: 8)
            append(UInt64(header.checksum), count: 4)
        }
        bytes.append(contentsOf: frame)
    }

    private mutating func append(_ value: UInt64, count: UInt64) {
        for byte in 0..<count { bytes.append(UInt8(truncatingIfNeeded: value >> (8 * byte))) }
    }

    /// Queues bytes without a frame header.
    mutating func append(raw more: [UInt8]) { bytes.append(contentsOf: more) }

    /// Sends up to `room` queued bytes.
    /// - Returns: The positions of the bytes that were sent.
    mutating func write(atMost room: Int) -> Range<Int> {
        let start = written
        written += max(0, min(room, queued))
        return start..<written
    }

    /// Drops what is still in the sender's queue.
    mutating func dropQueue() { bytes.removeLast(queued) }

    /// Records that the bytes up to a stream position have reached the receiver's machine.
    mutating func arrive(through position: Int) {
        arrived = max(arrived, min(position, limit, written))
    }

    /// Drops the bytes from `position` on, so that only a prefix of those in flight arrives.
    mutating func cutShort(after position: Int) {
        precondition(position >= arrived, "cut short at \(position) after \(arrived) arrived")
        limit = min(limit, position)
    }

    /// Calls `body` with the bytes that have arrived and have not been consumed.
    func withAvailable<Result>(_ body: (RawSpan) -> Result) -> Result {
        let span = unsafe bytes.span.bytes
        return body(span.extracting(taken - base..<arrived - base))
    }

    /// Calls `body` with all unconsumed bytes that have arrived or can still arrive, including queued ones.
    func withUntaken<Result>(_ body: (RawSpan) -> Result) -> Result {
        let span = unsafe bytes.span.bytes
        return body(span.extracting(taken - base..<max(taken, min(end, limit)) - base))
    }

    /// Consumes bytes that have arrived.
    mutating func take(_ count: Int) {
        precondition(count <= available, "took \(count) of \(available) bytes")
        taken += count
        if taken == end {
            bytes.removeAll(keepingCapacity: true)
            base = taken
        } else if taken - base > 1 << 16, taken - base > bytes.count / 2 {
            bytes.removeFirst(taken - base)
            base = taken
        }
    }

    /// Flips a bit in a byte that has not arrived yet.
    mutating func flip(bit: Int, at position: Int) {
        precondition(arrived <= position && position < end, "no byte on its way at \(position)")
        bytes[position - base] ^= 1 << UInt8(bit)
        damage.append(position)
    }
}
