// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The part of a snapshot file that is in memory. It grows only as far as one record needs.
///
/// Reads may seek backwards, but never skip bytes. So the node can verify the file's checksum incrementally.
struct SnapshotWindow {
    /// The file offset of the next record.
    var position: Int = 0
    /// True once a read has reached the end of the file.
    private(set) var hasSeenEnd: Bool = false

    private var bytes: [UInt8] = []
    /// The file offset of the first of `bytes`.
    private var start: Int = 0
    /// The end of the furthest read.
    private var furthest: Int = 0
    private let partBytes: Int
    /// The length of the last read that was requested.
    private var requestedBytes: Int = 0

    /// More than the longest record, which is a field and its value.
    private static let longestRecord: Int = 2 * Semantics.current.maximumCommandBytes

    init(partBytes: Int) {
        self.partBytes = partBytes
    }

    private var end: Int { start + bytes.count }

    /// The bytes from ``position`` on that are in memory, as indexes into `bytes`.
    private var available: Range<Int> {
        start...end ~= position ? position - start..<bytes.count : 0..<0
    }

    /// A reader of the bytes in `available`. Its positions are not file offsets.
    var reader: ByteReader { ByteReader(bytes, in: available) }

    /// Calls `body` with the bytes from ``position`` on that are in memory.
    func withBytes<Result>(_ body: (ByteView) -> Result) -> Result {
        unsafe bytes.withUnsafeBytes { unsafe body(ByteView($0)[available]) }
    }

    /// Drops the bytes before ``position``, and returns the range to pass to ``receive(_:)``.
    /// - Returns: nil if more bytes cannot complete the record.
    mutating func nextRead() -> Range<Int>? {
        let rest: Range<Int> = available
        guard !(hasSeenEnd && position + rest.count >= furthest), rest.count < Self.longestRecord
        else { return nil }
        if rest.count < bytes.count { bytes = Array(bytes[rest]) }
        start = min(position, furthest)
        requestedBytes = partBytes
        return end..<end + partBytes
    }

    /// Returns an empty range to pass to ``receive(_:)``.
    mutating func pause() -> Range<Int> {
        requestedBytes = 0
        return end..<end
    }

    /// Moves past all bytes that have been read.
    mutating func skipToFurthest() {
        position = furthest
    }

    mutating func receive(_ part: [UInt8]) {
        bytes += part
        furthest = max(furthest, end)
        if part.count < requestedBytes { hasSeenEnd = true }
    }
}
