// SPDX-License-Identifier: Apache-2.0

/// Owns the batch that the back end is filling for one front end, and counts the memory of that front end's clients.
package final class ReplyOutbox {
    let frontEnd: Int
    /// True if the front end is at the other end of a link, and so perhaps on another node.
    let isLink: Bool
    /// True if the front end is in another process, and so cannot borrow values.
    package var isRemote: Bool = false
    /// Set if large replies are sent in parts, because the front end is in another process.
    package var downloadOptions: LargeValueOptions?
    /// See ``RequestBatch/directoryIndex``, and the time in milliseconds when it last rose.
    package var directoryIndex: (value: UInt64, since: UInt64) = (0, 0)
    private(set) var sequence = BatchSequence()
    /// What the front end last reported.
    private(set) var usage = FrontEndUsage()

    /// The bytes that the front end has reported as unsent, and those that it has borrowed, for all open clients.
    @safe @exclusivity(unchecked) var unsentBytes: Int = 0

    private var batch: ReplyBatch
    private var spare: ReplyBatch?
    private var sentLoad = MemberLoad()
    private var inTransit = UnacknowledgedBytes()
    /// The part of `inTransit` that is memory for input.
    private var grantsInTransit: UnacknowledgedBytes = UnacknowledgedBytes()
    /// The sum of ``Client/heldBytes``.
    private var chargedBytes = 0
    /// The clients to resume when a batch is acknowledged.
    private var waiting: [Client] = []

    private static var keptBytes: Int { 1 << 20 }

    init(frontEnd: Int, isLink: Bool = false) {
        self.isLink = isLink
        self.frontEnd = frontEnd
        batch = ReplyBatch(frontEnd: frontEnd)
    }

    /// The memory for this front end's clients: in the front end, in the queue to it, and in the back end.
    var heldBytes: Int { usage.heldBytes + inTransit.count(in: sequence) + chargedBytes }

    /// The sum of ``Client/outputBytes``.
    var outputBytes: Int {
        unsentBytes + max(0, inTransit.count(in: sequence) - grantsInTransit.count(in: sequence))
    }

    /// True if a batch has to be sent.
    package var hasWork: Bool { !batch.entries.isEmpty || sequence.isUrgent }

    /// Updates the count after a change of ``Client/heldBytes``.
    @inline(__always)
    func charge(_ client: Client) {
        let bytes = client.heldBytes
        chargedBytes += bytes - client.reserved.charged
        client.reserved.charged = bytes
    }

    /// Appends bytes to the batch's payload, and returns their range.
    @inline(__always)
    func encode(_ write: (inout [UInt8]) -> Void) -> Range<Int> {
        let start = batch.payload.count
        write(&batch.payload)
        return start..<batch.payload.count
    }

    func send(_ message: consuming ReplyBatch.Message, byteCount: Int) {
        batch.messages.append(message)
        add(.message, byteCount: byteCount)
    }

    @inline(__always)
    func add(_ entry: ReplyBatch.Entry, byteCount: Int) {
        batch.entries.append(entry)
        if byteCount > 0 { inTransit.add(byteCount, to: sequence) }
    }

    /// Lets the front end allocate memory for a connection's long command.
    func grant(_ bytes: Int, to connection: ConnectionID) {
        grantsInTransit.add(bytes, to: sequence)
        send(.event(connection, .memoryGranted), byteCount: bytes)
    }

    /// Makes the front end wake the back end when the bytes in the queue have left it.
    func requestAcknowledgement() {
        if inTransit.count(in: sequence) > 0 { sequence.requestAcknowledgement() }
    }

    /// Makes the front end acknowledge the current batch at once, and returns its number.
    func requestReceipt() -> UInt64 {
        sequence.requestAcknowledgement()
        return sequence.current
    }

    func awaitAcknowledgement(for client: Client) {
        waiting.append(client)
        sequence.requestAcknowledgement()
    }

    /// Takes the header of a request batch whose messages are processed before the next ``takeBatch(_:tolerance:at:)``.
    func receive(_ header: BatchSequence.Header, _ usage: FrontEndUsage) {
        let hasAdvanced = header.acknowledges > sequence.acknowledged
        sequence.receive(header)
        sequence.acknowledge()
        self.usage = usage
        guard hasAdvanced, !waiting.isEmpty else { return }
        for client in waiting { client.acknowledged() }
        waiting.removeAll(keepingCapacity: true)
    }

    /// Ends the batch; nil if the front end need not hear anything.
    /// - Parameter tolerance: How far ``MemberLoad/collectedElsewhere`` may change without a batch of its own.
    func takeBatch(_ load: MemberLoad, tolerance: Int, at clusterTime: Int64) -> ReplyBatch? {
        let hasOtherLoad =
            load.isOverDataLimit != sentLoad.isOverDataLimit
            || load.isShortOfMemory != sentLoad.isShortOfMemory
            || load.isLargeTurnAwaited != sentLoad.isLargeTurnAwaited
            || abs(load.collectedElsewhere - sentLoad.collectedElsewhere) > tolerance
        guard hasWork || hasOtherLoad else { return nil }
        let full = batch
        full.header = sequence.send()
        full.load = load
        full.clusterTime = clusterTime
        sentLoad = load
        batch = spare.take() ?? ReplyBatch(frontEnd: frontEnd)
        return full
    }

    /// Takes back a batch that has been processed, to save allocations.
    func reuse(_ used: ReplyBatch) {
        guard used.payload.capacity <= Self.keptBytes else { return }
        used.entries.removeAll(keepingCapacity: true)
        if !used.payload.isEmpty { used.payload.removeAll(keepingCapacity: true) }
        spare = used
    }

    func discard() { waiting = [] }
}
