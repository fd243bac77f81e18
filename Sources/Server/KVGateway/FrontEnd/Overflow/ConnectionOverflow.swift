// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns one connection's share of the ``OverflowPool``.
///
/// Many clients read only when they have written their whole pipeline, so backpressure alone would deadlock with them. When
/// a client has stopped reading, its unsent replies are *excused* from the connection's limits, and its commands go on. When
/// they cannot, its input is *read ahead* and kept unparsed.
final class ConnectionOverflow {
    /// The unsent replies that do not hold the connection's commands back.
    private(set) var excused: ExcusedBytes = ExcusedBytes()
    /// True if the socket is read although the parser takes no input.
    private(set) var readsAhead: Bool = false
    /// The bytes that have been read ahead.
    private(set) var inputBytes: Int = 0
    /// True while the ``OverflowMonitor`` lists the connection for its next chunk.
    var awaitsParsing: Bool = false
    /// True once the log says that the connection's commands wait.
    var isReported: Bool = false

    private let pool: OverflowPool
    private var chunks: Queue<[UInt8]> = Queue()
    /// The replies that the pool counts. They stay counted until they are sent, even if they are no longer excused.
    private var counted: ExcusedBytes = ExcusedBytes()
    /// The bytes sent, and the last time in milliseconds when that number rose or the connection did not wait.
    private var sent: (count: Int, at: UInt64)
    /// The commands started, and the last time in milliseconds when that number rose.
    private var started: (count: UInt64, at: UInt64)

    private static var chunkBytes: Int { 64 << 10 }

    init(_ connection: Connection, _ pool: OverflowPool) {
        self.pool = pool
        sent = (connection.socket.sentBytes, connection.context.now)
        started = (connection.info.commandCount, connection.context.now)
    }

    /// The milliseconds for which the client has read nothing, and none of its commands has started.
    func stall(at now: UInt64) -> UInt64 { now - max(sent.at, started.at) }

    /// Decides what to buffer. Call it after the connection's output has been offered to its socket.
    func update(_ connection: Connection) {
        let (now, delay): (UInt64, UInt64) = (
            connection.context.now, connection.context.options.overflowMilliseconds
        )
        let waits: Bool = connection.socket.isFull || connection.isBlocked
        if !waits || sent.count != connection.socket.sentBytes {
            sent = (connection.socket.sentBytes, now)
        }
        if started.count != connection.info.commandCount {
            started = (connection.info.commandCount, now)
        }
        let hasStopped: Bool = waits && now - sent.at >= delay
        let mayBuffer: Bool = hasStopped && connection.login.isAuthenticated
        // A subscriber's messages have their own limit.
        let excuses: Bool = mayBuffer && !connection.subscriptions.isActive
        let held: ExcusedBytes = ExcusedBytes(connection.replies.output)
        if excuses, !connection.context.load.isShortOfMemory { count(held) }
        count(ExcusedBytes(own: min(counted.own, held.own), lent: min(counted.lent, held.lent)))
        // The pool also counts the bytes that have been sent and are still in the buffer.
        let sentBytes: Int = held.own - connection.replies.output.ownCount
        excused =
            excuses
            ? ExcusedBytes(own: max(0, counted.own - sentBytes), lent: counted.lent)
            : ExcusedBytes()
        // A closing connection discards its input, so that its client gets to read the last replies.
        readsAhead =
            connection.isClosing
            ? hasStopped : mayBuffer && now - started.at >= delay && !pool.isInputFull
    }

    private func count(_ replies: ExcusedBytes) {
        if replies != counted, pool.addReplies(replies.total - counted.total) { counted = replies }
    }

    func append(_ bytes: UnsafeRawBufferPointer) {
        if let length = chunks.last?.count, length + bytes.count <= Self.chunkBytes {
            unsafe chunks[chunks.count - 1].append(contentsOf: bytes)
        } else {
            unsafe chunks.append(Array(bytes))
        }
        addInput(bytes.count)
    }

    /// Removes the oldest input, about as much as one socket read returns.
    func takeChunk() -> [UInt8]? {
        guard !chunks.isEmpty else { return nil }
        // The queue would keep a removed chunk alive.
        let chunk: [UInt8] = exchange(&chunks[0], with: [])
        chunks.removeFirst(1)
        addInput(-chunk.count)
        return chunk
    }

    func discardInput() {
        chunks = Queue()
        addInput(-inputBytes)
    }

    /// Returns everything to the pool.
    func release() {
        discardInput()
        count(ExcusedBytes())
    }

    private func addInput(_ change: Int) {
        inputBytes += change
        pool.addInput(change)
    }
}

extension ExcusedBytes {
    fileprivate init(_ output: ReplyOutput) {
        self.init(own: output.heldBytes + output.spooledBytes, lent: output.count - output.ownCount)
    }
}
