// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// A reply whose bytes are not copied into a connection's output.
enum ExternalReply {
    case lent(LentBytes)
    case spooled(SpooledReply)
    case pieces(ReplyPieces)

    /// The memory that only this reply holds.
    var heldBytes: Int { if case .pieces(let reply) = self { reply.count } else { 0 } }

    /// The size of the part that is not copied.
    fileprivate var count: Int {
        switch self {
        case .lent(let value): value.count
        case .spooled(let reply): reply.middle.byteCount
        case .pieces(let reply): reply.count
        }
    }
}

/// Owns the bytes that are ready to be sent on one connection.
///
/// Long values are not copied. They are sent straight from the store, and only the bytes around them are here. So such a
/// reply takes no memory, however slowly the client reads it. The same holds for a ``SpooledReply``.
package struct ReplyOutput {
    /// The output without the external parts.
    var bytes: [UInt8] = []
    /// The bytes at the start that have been sent.
    private var sentBytes = 0
    private var externals: Queue<External> = Queue()
    /// The unsent bytes of all lent values.
    private var lentBytes = 0
    /// The unsent bytes in files.
    private(set) var spooledBytes: Int = 0
    /// The unsent bytes of all ``ReplyPieces``.
    private var pieceBytes: Int = 0
    private var returnedLoans: [UInt64] = []

    /// Bytes that are sent from the store or from a file, with their position in the output and the number sent.
    private struct External {
        let reply: ExternalReply
        /// The offset in ``bytes`` at which the value belongs.
        var offset: Int
        var sentBytes = 0
    }

    /// The most bytes that one connection sends in one iteration, so that others are served in between.
    private static let bytesPerIteration = 256 << 10

    var isEmpty: Bool { bytes.count == sentBytes }

    /// The unsent bytes.
    var count: Int { ownCount + lentBytes }

    /// The unsent bytes without lent values.
    package var ownCount: Int { bytes.count - sentBytes + spooledBytes + pieceBytes }

    /// The memory in use. It is not the capacity, which depends on the allocator and would make simulations differ.
    var heldBytes: Int { bytes.count + pieceBytes }

    mutating func append(_ reply: ExternalReply) {
        switch reply {
        case .lent(let value):
            let offset = ReplyWriter().bulk(ofCount: value.count, to: &bytes)
            externals.append(External(reply: reply, offset: offset))
            lentBytes += value.count
        case .spooled(let spooled):
            bytes += spooled.head
            externals.append(External(reply: reply, offset: bytes.count))
            bytes += spooled.tail
            spooledBytes += reply.count
        case .pieces(let pieces):
            if pieces.count > 0 { externals.append(External(reply: reply, offset: bytes.count)) }
            bytes += pieces.tail
            pieceBytes += pieces.count
        }
    }

    /// Offers the output to `body`, which returns how much it took, or nil if the connection is broken.
    /// - Returns: The total taken; nil if the connection is broken, or a spooled reply cannot be read.
    mutating func send(_ body: (UnsafeRawBufferPointer) -> Int?) -> Int? {
        var total = 0
        while !isEmpty, total < Self.bytesPerIteration {
            let most = Self.bytesPerIteration - total
            let result: (offered: Int, taken: Int?)? = unsafe withNext { next in
                let part = unsafe UnsafeRawBufferPointer(rebasing: next.prefix(most))
                return unsafe (part.count, body(part))
            }
            guard let offered = result?.offered, let taken = result?.taken else { return nil }
            precondition(taken >= 0 && taken <= offered, "\(taken) bytes taken of \(offered)")
            drop(taken)
            total += taken
            if taken < offered { break }
        }
        if isEmpty {
            sentBytes = 0
            bytes.removeAll(keepingCapacity: true)
        } else if sentBytes > bytes.count / 2 {
            bytes.removeSubrange(..<sentBytes)
            for index in 0..<externals.count { externals[index].offset -= sentBytes }
            sentBytes = 0
        }
        return total
    }

    @inline(__always)
    mutating func takeReturnedLoans() -> [UInt64] {
        defer { if !returnedLoans.isEmpty { returnedLoans = [] } }
        return returnedLoans
    }

    /// Calls `body` with the next contiguous bytes.
    @inline(__always)
    private func withNext<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result? {
        if let next = externals.first, next.offset == sentBytes {
            switch next.reply {
            case .lent(let value):
                var result: Result?
                unsafe value.withBytes {
                    result = unsafe body(UnsafeRawBufferPointer(rebasing: $0[next.sentBytes...]))
                }
                return result
            case .spooled(let reply):
                return unsafe reply.middle.bytes(from: next.sentBytes)?.withUnsafeBytes(body)
            case .pieces(let reply):
                return unsafe reply.bytes(from: next.sentBytes).withUnsafeBytes(body)
            }
        }
        let end = externals.first?.offset ?? bytes.count
        return unsafe bytes.withUnsafeBytes {
            unsafe body(UnsafeRawBufferPointer(rebasing: $0[sentBytes..<end]))
        }
    }

    private mutating func drop(_ count: Int) {
        guard let next = externals.first, next.offset == sentBytes else {
            return sentBytes += count
        }
        externals[0].sentBytes += count
        let isDone: Bool = externals[0].sentBytes == next.reply.count
        if isDone { externals.removeFirst(1) }
        switch next.reply {
        case .lent(let value):
            lentBytes -= count
            if isDone { returnedLoans.append(value.id) }
        case .spooled:
            spooledBytes -= count
            // Its file is deleted when the last reference ends.
            if isDone { externals.releaseRemoved() }
        case .pieces:
            pieceBytes -= count
            if isDone { externals.releaseRemoved() }
        }
    }
}
