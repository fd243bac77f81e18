// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// The bytes that wait to be written to a socket. Short frames are copied into one buffer, and long entries are not.
///
/// The caller must keep the queue within the byte limit that it was created with.
struct OutputQueue: ~Copyable {
    private var gathered: IOBuffer
    /// The queued data that is written after the contiguous buffer ``gathered``: long log entries, which are not
    /// copied, and the short frames that follow each of them.
    private var pieces: [Piece] = []
    /// The number of bytes of the first element of ``pieces`` that have been written to the socket.
    private var taken = 0
    private var pieceBytes = 0

    private struct Piece {
        var bytes: [UInt8]
        let isLong: Bool
    }

    /// The approximate number of bytes of long entries that are written in one event-loop iteration.
    private static let bytesPerTurn = 1 << 20

    /// - Parameter limit: The maximum number of bytes in the queue.
    init(limit: Int) { gathered = IOBuffer(limit: limit) }

    var count: Int { gathered.count + pieceBytes }

    var isEmpty: Bool { gathered.isEmpty && pieces.isEmpty }

    mutating func append(_ bytes: UnsafeRawBufferPointer) {
        guard let last = pieces.indices.last else {
            let fits = unsafe gathered.append(bytes)
            precondition(fits, "no room for \(bytes.count) bytes behind \(count)")
            return
        }
        pieceBytes += bytes.count
        if pieces[last].isLong {
            pieces.append(Piece(bytes: unsafe [UInt8](bytes), isLong: false))
        } else {
            unsafe pieces[last].bytes.append(contentsOf: bytes)
        }
    }

    /// Adds the bytes of a long entry without copying them.
    mutating func append(long bytes: [UInt8]) {
        pieces.append(Piece(bytes: bytes, isLong: true))
        pieceBytes += bytes.count
    }

    /// Writes queued bytes to the socket, oldest first.
    /// - Returns: The number of bytes that the socket has accepted.
    mutating func write(to socket: Socket) throws(SystemError) -> Int {
        var written: Int = 0
        while written < Self.bytesPerTurn, let piece = pieces.first {
            guard piece.isLong else {
                let fits: Bool = unsafe piece.bytes.withUnsafeBytes { unsafe gathered.append($0) }
                precondition(fits, "no room for \(piece.bytes.count) bytes")
                pieceBytes -= pieces.removeFirst().bytes.count
                continue
            }
            let part: ArraySlice<UInt8> = piece.bytes[taken...].prefix(Self.bytesPerTurn)
            let before: Int = gathered.count
            let result: Result<WriteResult, SystemError> = unsafe gathered.withUnsafeReadableBytes {
                head in
                unsafe part.withUnsafeBytes { tail in
                    Result { () throws(SystemError) in try unsafe socket.write(head, tail) }
                }
            }
            guard case .bytes(let count) = try result.get() else { return written }
            written += count
            gathered.consume(min(count, before))
            taken += max(0, count - before)
            pieceBytes -= max(0, count - before)
            guard taken == piece.bytes.count else { return written }
            pieces.removeFirst()
            taken = 0
        }
        guard pieces.isEmpty, !gathered.isEmpty,
            case .bytes(let count) = try gathered.writeOnce(to: socket)
        else { return written }
        return written + count
    }

    mutating func removeAll() {
        gathered.removeAll()
        pieces = []
        taken = 0
        pieceBytes = 0
    }
}
