// SPDX-License-Identifier: Apache-2.0

/// Holds a node's unfinished reads: first until the member admits them, then while an incremental read has the state.
///
/// It calls no reader itself, so that a callback never runs during an access to this value.
struct StateReaders<Reader> {
    /// The reads that the member has not yet reported as readable.
    var waiting: CallTable<Reader> = CallTable()
    /// An incremental read, and the readable reads that came after it.
    private var queue: Queue<Reader> = Queue()
    /// True while the queue has a read. The state must not change meanwhile.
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
