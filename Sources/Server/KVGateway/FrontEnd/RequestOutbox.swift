// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Owns the batch that a front end is filling for the back end.
package struct RequestOutbox {
    package private(set) var sequence = BatchSequence()
    /// The memory that the front end holds. Every batch reports it.
    var usage = FrontEndUsage()

    private var batch: RequestBatch
    private var spare: RequestBatch?
    /// True if the batch has anything to report.
    private var hasChanges = false
    /// The connections that wait for an acknowledgement.
    private var waitingSlots: [UInt32] = []
    private var waitingMark: UInt64 = 1

    private static var keptBytes: Int { 1 << 20 }

    package init(frontEnd: Int) { batch = RequestBatch(frontEnd: frontEnd) }

    package var isUrgent: Bool { batch.isUrgent || sequence.isUrgent }

    /// The bytes of the batch's requests.
    package var payload: ByteWriter {
        _read { yield batch.payload }
        _modify { yield &batch.payload }
    }

    /// Removes the end of the payload, and returns it. If that is most of a large payload, it is not copied.
    package mutating func removePayload(from start: Int) -> [UInt8] {
        guard batch.payload.bytes.count > max(Self.keptBytes, 2 * start) else {
            defer { batch.payload.bytes.removeSubrange(start...) }
            return Array(batch.payload.bytes[start...])
        }
        let earlier: [UInt8] = Array(batch.payload.bytes[..<start])
        var removed: [UInt8] = exchange(&batch.payload.bytes, with: earlier)
        if start > 0 { removed.removeFirst(start) }
        return removed
    }

    @inline(__always)
    package mutating func count(_ change: (inout GatewayStatistics) -> Void) {
        change(&batch.statistics)
        hasChanges = true
    }

    @inline(__always)
    package mutating func send(_ request: Request, slot: UInt32) {
        batch.entries.append(.request(slot: slot, request))
        batch.isUrgent = true
        hasChanges = true
    }

    package mutating func send(_ message: consuming RequestBatch.Message, isUrgent: Bool = true) {
        batch.entries.append(.message)
        batch.messages.append(message)
        if isUrgent { batch.isUrgent = true }
        hasChanges = true
    }

    /// Adds a command to the audit log.
    /// - Parameter append: Appends the command's line to ``AuditRecord/commands``.
    mutating func audit(
        user: [UInt8]?, client: String, isRefused: Bool, _ append: (inout [UInt8]) -> Void
    ) {
        let continuesLast: Bool =
            batch.audited.last.map {
                $0.isRefused == isRefused && $0.client == client && $0.userName == user
            } ?? false
        if !continuesLast {
            var record: AuditRecord = AuditRecord(
                userName: user, client: client, isRefused: isRefused)
            record.commands.reserveCapacity(128)
            batch.audited.append(record)
        }
        append(&batch.audited[batch.audited.count - 1].commands)
        batch.isUrgent = true
        hasChanges = true
    }

    /// The inquiry that ends the batch, if it is that of the connection's previous command and has the same words.
    /// - Parameter start: Where the words of the current command begin in the payload, which they end.
    func inquiry(repeatedFrom start: Int, on slot: UInt32, after reply: UInt32) -> SharedInquiry? {
        let bytes: [UInt8] = batch.payload.bytes
        guard start < bytes.count,
            case .request(slot, let previous, .other(.inquiry(let shared)))? = batch.messages.last,
            previous.reply == reply, bytes[previous.bytes] == bytes[start...]
        else { return nil }
        return shared
    }

    /// Has a connection flushed when the back end has acknowledged a batch.
    /// - Parameter mark: Kept by the connection, so that it is listed only once.
    mutating func awaitAcknowledgement(for slot: UInt32, mark: inout UInt64) {
        guard mark != waitingMark else { return }
        mark = waitingMark
        waitingSlots.append(slot)
        sequence.requestAcknowledgement()
    }

    /// Makes the back end acknowledge the current batch at once, and returns its number.
    package mutating func requestReceipt() -> UInt64 {
        sequence.requestAcknowledgement()
        return sequence.current
    }

    mutating func takeWaitingSlots() -> [UInt32] {
        guard !waitingSlots.isEmpty else { return [] }
        waitingMark += 1
        defer { waitingSlots = [] }
        return waitingSlots
    }

    package mutating func receive(_ header: BatchSequence.Header) {
        sequence.receive(header)
        hasChanges = true
    }

    /// Acknowledges the reply batches. Call it after their effect on each connection's ``Backlog`` has been reported.
    package mutating func acknowledge() { sequence.acknowledge() }

    /// Ends the batch; nil if there is nothing to report.
    package mutating func takeBatch() -> RequestBatch? {
        guard hasChanges || sequence.isUrgent else { return nil }
        let full = batch
        full.isUrgent = isUrgent
        full.usage = usage
        // Until the reply batches are acknowledged, there is still something to report.
        hasChanges = !sequence.hasAcknowledgedAll
        full.header = sequence.send()
        batch = spare.take() ?? RequestBatch(frontEnd: full.frontEnd)
        return full
    }

    /// Takes back a batch that has been processed, to save allocations.
    mutating func reuse(_ used: RequestBatch) {
        guard used.payload.bytes.capacity <= Self.keptBytes else { return }
        used.entries.removeAll(keepingCapacity: true)
        if !used.messages.isEmpty { used.messages.removeAll(keepingCapacity: true) }
        if !used.audited.isEmpty { used.audited = [] }
        used.payload.bytes.removeAll(keepingCapacity: true)
        used.statistics = GatewayStatistics()
        used.commands.removeAll()
        used.isUrgent = false
        spare = used
    }
}
