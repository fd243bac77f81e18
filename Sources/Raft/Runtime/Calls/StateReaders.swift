// SPDX-License-Identifier: Apache-2.0

/// Holds a node's unfinished reads: until their consistency is confirmed, and then while they wait
/// behind an incremental read.
///
/// It calls no reader itself, so that a callback never runs during an access to this value.
struct StateReaders<Reader> {
    /// The reads whose consistency the member has not confirmed yet, for example by a read index.
    var waiting: CallTable<Reader> = CallTable()
    /// The incremental read in progress, followed by the reads that are ready but must wait for it.
    private var queue: Queue<Reader> = Queue()
    /// True while an incremental read is in progress or reads wait behind it. The state must not change meanwhile.
    ///
    /// It is stored, because in generic code querying the queue costs more than the rest of an idle
    /// iteration.
    private(set) var holdsState: Bool = false

    /// The first read in the queue, which is the one being served.
    @inline(__always)
    var current: Reader? { queue.first }

    mutating func enqueue(_ reader: Reader) {
        queue.append(reader)
        holdsState = true
    }

    mutating func dequeue() -> Reader? {
        defer { holdsState = !queue.isEmpty }
        return queue.popFirst()
    }
}
