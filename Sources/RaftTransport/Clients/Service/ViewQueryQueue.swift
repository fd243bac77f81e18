// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftPlatform

/// Holds a service's queries that run on read views.
///
/// Each runs by itself, so that a slow one holds up no other. The size of an answer is unknown until it is computed,
/// so only a few of them are started at a time, and only for clients that read their answers.
struct ViewQueryQueue<Machine: StateMachine & ~Copyable> {
    struct Query: Sendable {
        let ticket: ServiceWork.Ticket
        let consistency: ReadConsistency
        let read: AnyRaftQuery<Machine>.ViewRead
        /// The number that identifies the query's name after a crash.
        let number: Int
        /// Set by the thread that runs the query.
        let hasBegun: Locked<Bool> = Locked(false)
    }

    private struct Started {
        let serial: UInt64
        let level: Int
        let query: Query
        /// Cancels the query on the node; nil once it has been called.
        var cancel: (@Sendable () -> Void)?
    }

    /// The waiting queries of one consistency level. Stale reads must not wait behind those that need a leader.
    private struct Level {
        /// The waiting queries of each connection. No queue is empty.
        var waiting: [Int: Queue<Query>] = [:]
        /// The ids of the connections with waiting queries, least recently served first.
        var order: [Int] = []
        var startedCount: Int = 0

        mutating func takeNext(_ engine: ServiceEngine) -> Query? {
            guard let position = order.firstIndex(where: engine.hasRoom),
                let query = waiting[order[position]]?.first, startedCount < query.read.limit
            else { return nil }
            let id: Int = order.remove(at: position)
            waiting[id]?.removeFirst(1)
            if waiting[id]?.isEmpty == true { waiting[id] = nil } else { order.append(id) }
            startedCount += 1
            return query
        }
    }

    private var levels: [Level] = [Level(), Level(), Level()]
    /// The queries that the node has and that are not answered.
    private var started: [Started] = []
    private var lastSerial: UInt64 = 0
    private var isAbandoned: Bool = false

    var awaitsNode: Bool { !started.isEmpty }

    /// The queries that have begun to run, and that are neither answered nor cancelled.
    var running: [ServiceWork.RequestID] {
        started.filter { $0.cancel != nil && $0.query.hasBegun.withLock { $0 } }.map(
            \.query.ticket.request)
    }

    mutating func add(_ query: Query, level: Int) {
        let id: Int = query.ticket.connection
        if levels[level].waiting[id] == nil { levels[level].order.append(id) }
        levels[level].waiting[id, default: Queue()].append(query)
    }

    /// Starts the queries that may run now.
    /// - Parameter start: Passes a query to the node, and returns a closure that cancels it. Pass the serial number to
    ///   `finish` afterwards.
    mutating func start(
        _ engine: ServiceEngine, _ start: (Query, _ serial: UInt64) -> @Sendable () -> Void
    ) {
        for level in levels.indices where !isAbandoned && !levels[level].order.isEmpty {
            for id in levels[level].order where !engine.isOpen(id) {
                levels[level].waiting[id] = nil
            }
            levels[level].order.removeAll { !engine.isOpen($0) }
            while let query = levels[level].takeNext(engine) {
                lastSerial += 1
                started.append(
                    Started(
                        serial: lastSerial, level: level, query: query,
                        cancel: start(query, lastSerial)))
            }
        }
    }

    mutating func finish(_ serial: UInt64, _ reply: ServiceReply, _ engine: inout ServiceEngine) {
        guard let position = started.firstIndex(where: { $0.serial == serial }) else { return }
        let ended: Started = started.remove(at: position)
        levels[ended.level].startedCount -= 1
        engine.finish(ended.query.ticket, reply)
    }

    /// Cancels the started queries whose answers are no longer needed. Each is still finished as usual.
    mutating func cancel(where isUnwanted: (ServiceWork.Ticket) -> Bool) {
        for position in started.indices where isUnwanted(started[position].query.ticket) {
            started[position].cancel.take()?()
        }
    }

    /// Removes and returns all unanswered queries, and starts no more.
    mutating func abandon() -> [Query] {
        isAbandoned = true
        let waiting: [Query] = exchange(&levels, with: [Level(), Level(), Level()]).flatMap {
            level in level.order.flatMap { level.waiting[$0]?.elements ?? [] }
        }
        return exchange(&started, with: []).map(\.query) + waiting
    }
}
