// SPDX-License-Identifier: Apache-2.0

/// Numbers the batches that one side sends, and tracks the acknowledgements in both directions.
///
/// An acknowledgement travels with the next batch in the other direction, and normally causes no wake-up. A side that waits
/// for one calls ``requestAcknowledgement()``.
package struct BatchSequence {
    /// The sequence number and acknowledgement fields of one batch.
    package struct Header {
        package var number: UInt64 = 0
        /// The last batch from the other side that has been processed.
        package var acknowledges: UInt64 = 0
        /// True if the sender waits for the acknowledgement of this batch.
        package var wantsAcknowledgement = false

        package init(
            number: UInt64 = 0, acknowledges: UInt64 = 0, wantsAcknowledgement: Bool = false
        ) {
            self.number = number
            self.acknowledges = acknowledges
            self.wantsAcknowledgement = wantsAcknowledgement
        }
    }

    /// The number of the batch that is being filled.
    private(set) var current: UInt64 = 1
    /// The last batch that the other side has processed.
    package private(set) var acknowledged: UInt64 = 0
    /// True if the other side waits for the next batch, or this side for its acknowledgement.
    var isUrgent: Bool { wantsAcknowledgement || owesAcknowledgement }

    private var wantsAcknowledgement = false
    private var owesAcknowledgement = false
    private var processed: UInt64 = 0
    /// The last batch that has arrived, and whether any since ``acknowledge()`` asked for an acknowledgement.
    private var received = (number: UInt64(0), isAwaited: false)

    var hasAcknowledgedAll: Bool { processed == received.number }

    mutating func requestAcknowledgement() { wantsAcknowledgement = true }

    mutating func receive(_ header: Header) {
        acknowledged = header.acknowledges
        received = (header.number, received.isAwaited || header.wantsAcknowledgement)
    }

    /// Marks all received batches as processed.
    mutating func acknowledge() {
        processed = received.number
        if received.isAwaited { owesAcknowledgement = true }
        received.isAwaited = false
    }

    /// Ends the current batch and returns its header.
    mutating func send() -> Header {
        defer {
            current += 1
            wantsAcknowledgement = false
            owesAcknowledgement = false
        }
        return Header(
            number: current, acknowledges: processed, wantsAcknowledgement: wantsAcknowledgement)
    }
}

/// Counts bytes in batches that the other side has not acknowledged, in constant space.
///
/// The count is never too low. It includes at most one round trip of bytes too many, and is zero once all batches are
/// acknowledged.
struct UnacknowledgedBytes {
    private var older = (batch: UInt64(0), bytes: 0)
    private var newer = (batch: UInt64(0), bytes: 0)

    /// Adds bytes to the current batch.
    @inline(__always)
    mutating func add(_ bytes: Int, to sequence: BatchSequence) {
        if newer.batch != sequence.current {
            if older.batch <= sequence.acknowledged {
                older = newer
                newer.bytes = 0
            }
            newer.batch = sequence.current
        }
        newer.bytes += bytes
    }

    @inline(__always)
    func count(in sequence: BatchSequence) -> Int {
        (older.batch > sequence.acknowledged ? older.bytes : 0)
            + (newer.batch > sequence.acknowledged ? newer.bytes : 0)
    }
}
