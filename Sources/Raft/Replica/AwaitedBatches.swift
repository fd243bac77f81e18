// SPDX-License-Identifier: Apache-2.0

/// Tracks which commands of each proposed batch still lack an outcome. It is the non-generic part of ``ProposalCallers``.
struct AwaitedBatches {
    enum Caller {
        /// The boxed completion of a batch of commands.
        case commands(AnyObject)
        case operation(@Sendable (Result<SessionID, ProposalError>) -> Void)
    }

    struct Batch {
        let first: UInt64
        let count: Int
        fileprivate var unfinished: Int
        /// The sequence numbers of the commands that failed while other commands of the batch still waited.
        fileprivate var givenUp: [Range<UInt64>] = []
        let caller: Caller

        /// Returns the sequence number that ends (exclusively) the range of this batch's commands from `sequence` on
        /// that have either all been reported as failed (`isGivenUp`), or are all still awaited by the caller.
        func run(from sequence: UInt64) -> (end: UInt64, isGivenUp: Bool) {
            var end: UInt64 = first + UInt64(count)
            for part in givenUp {
                if part.contains(sequence) { return (part.upperBound, true) }
                if part.lowerBound > sequence { end = min(end, part.lowerBound) }
            }
            return (end, false)
        }
    }

    /// The proposed batches, ordered by sequence number. Finished batches are dropped from the front.
    private var batches: Queue<Batch> = Queue()

    var isEmpty: Bool { batches.isEmpty }

    subscript(slot: Int) -> Batch { batches[slot] }

    /// Adds a proposed batch, whose sequence numbers must follow those of the previous batch.
    mutating func append(_ sequences: Range<UInt64>, _ caller: Caller) {
        batches.append(
            Batch(
                first: sequences.lowerBound, count: sequences.count, unfinished: sequences.count,
                caller: caller))
    }

    /// Records that `count` commands of the batch at position `slot` have outcomes.
    /// The positions of all batches may change.
    mutating func finish(_ count: Int, in slot: Int) {
        batches[slot].unfinished -= count
        while !batches.isEmpty, batches[0].unfinished == 0 { batches.removeFirst(1) }
    }

    /// Records that commands of the batch at position `slot` have failed. The positions of all batches may change.
    mutating func giveUp(_ sequences: Range<UInt64>, in slot: Int) {
        batches[slot].givenUp.append(sequences)
        finish(sequences.count, in: slot)
    }

    /// Returns the queue position of the unfinished batch that holds a command's sequence number, if any.
    ///
    /// Outcomes arrive nearly in order, so the first batch is checked before the binary search.
    func slot(of sequence: UInt64) -> Int? {
        var (low, high): (Int, Int) = (0, batches.count)
        if high == 0 { return nil }
        if sequence < batches[0].first + UInt64(batches[0].count) {
            return sequence >= batches[0].first && batches[0].unfinished > 0 ? 0 : nil
        }
        while high - low > 1 {
            let middle: Int = (low + high) / 2
            if batches[middle].first <= sequence { low = middle } else { high = middle }
        }
        let batch: Batch = batches[low]
        return sequence < batch.first + UInt64(batch.count) && batch.unfinished > 0 ? low : nil
    }
}
