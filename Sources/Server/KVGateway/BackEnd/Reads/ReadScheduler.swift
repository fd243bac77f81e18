// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns the detached reads, and decides which of them gets the next slice.
///
/// They take turns. While they hold more memory than ``GatewayOptions/clientMemory``, only small ones and the oldest large one grow.
struct ReadScheduler {
    /// The oldest first.
    private(set) var running: [RunningRead] = []
    /// The reads that found no free space. They hold nothing, and start again in order.
    private var waiting: Queue<RunningRead> = Queue()
    /// The index in ``running`` at which the next turn begins.
    private var position: Int = 0
    private let maximumCount: Int
    private let maximumBytes: Int
    private let smallBytes: Int

    init(_ options: GatewayOptions) {
        (maximumCount, maximumBytes) = (options.longReads.maximumCount, options.clientMemory)
        smallBytes = maximumBytes / 4 / maximumCount
    }

    var isEmpty: Bool { running.isEmpty && waiting.isEmpty }

    var all: [RunningRead] { running + waiting.elements }

    var hasWork: Bool { nextIndex != nil || !waiting.isEmpty && hasRoom }

    private var isOverBudget: Bool { running.reduce(0) { $0 + $1.heldBytes } > maximumBytes }

    private var hasRoom: Bool { running.count < maximumCount && !isOverBudget }

    mutating func add(_ read: RunningRead) {
        // A read that has had to hold up writes must not do so again.
        if hasRoom || !read.history.mayDetach
            || running.count < maximumCount && read.heldBytes <= smallBytes
        {
            return running.append(read)
        }
        read.release()
        waiting.append(read)
    }

    mutating func remove(_ read: RunningRead) {
        guard let index = running.firstIndex(where: { $0 === read }) else {
            return waiting.removeAll { $0 === read }
        }
        running.remove(at: index)
        if index < position { position -= 1 }
    }

    /// The read whose turn it is; nil if none can run.
    mutating func next() -> RunningRead? {
        guard let index = nextIndex else { return nil }
        position = index + 1
        return running[index]
    }

    /// Removes the read that has waited longest, if there is free space for it.
    mutating func takeWaiting() -> RunningRead? {
        !waiting.isEmpty && hasRoom ? waiting.popFirst() : nil
    }

    private var nextIndex: Int? {
        // A deferred lease may be waiting for the leases of the other reads.
        let favored: RunningRead? =
            isOverBudget
            ? running.first { $0.heldBytes > smallBytes && $0.lease?.isDeferred != true } : nil
        return running.indices.lazy.map { (position + $0) % running.count }.first { index in
            let read: RunningRead = running[index]
            guard !read.isWaiting else { return false }
            return favored == nil || read === favored || read.heldBytes <= smallBytes
                || !read.mayGrow
        }
    }
}
