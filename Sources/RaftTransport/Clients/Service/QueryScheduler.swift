// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Holds queries back while their clients have too many unread answers.
///
/// The size of an answer is unknown until it is computed. So the node gets one batch at a time for each consistency
/// level, and stops when the answers reach a size limit. The other queries wait for the next batch.
package struct QueryScheduler<Machine: StateMachine & ~Copyable> {
    fileprivate struct Query: Sendable {
        let ticket: ServiceWork.Ticket
        let consistency: ReadConsistency
        let read: AnyRaftQuery<Machine>.Read
        /// The index of the query's name among the sorted names of the service's queries. It identifies the query
        /// after a crash.
        let number: Int
    }

    /// The queries that share one read of the node.
    package struct Batch: Sendable {
        package let consistency: ReadConsistency
        fileprivate let queries: [Query]
        fileprivate let byteLimit: Int

        /// Runs the batch's queries in order, until the answers reach the byte limit or time runs out. At least one
        /// runs.
        package func run(
            on machine: borrowing Machine, at index: LogIndex, now: ClusterTime = .zero,
            hasTime: () -> Bool = { true },
            watching: (_ query: Int, ServiceWork.Ticket, () -> ServiceReply) -> ServiceReply = {
                $2()
            }
        ) -> [ServiceReply] {
            var replies: [ServiceReply] = []
            var byteCount: Int = 0
            let context: ReadContext = ReadContext(appliedIndex: index, now: now)
            for query in queries where byteCount < byteLimit {
                let reply: ServiceReply = watching(query.number, query.ticket) {
                    query.read(machine, context)
                }
                if case .answer(let bytes, _) = reply { byteCount += bytes.count }
                replies.append(reply)
                if !hasTime() { break }
            }
            return replies
        }

        /// Returns an error reply for every query of the batch, after the node's read has failed.
        package func failing(_ error: ReadError) -> [ServiceReply] {
            Array(repeating: ServiceReply(error), count: queries.count)
        }
    }

    /// The queries of one consistency level. Stale reads must not wait behind those that need a leader.
    private struct Level {
        /// The unanswered queries of each connection, including those of the running batch. No queue is empty.
        var waiting: [Int: Queue<Query>] = [:]
        /// The ids of the connections with unanswered queries, least recently served first.
        var order: [Int] = []
        var isRunning: Bool = false

        mutating func removeClosed(_ engine: borrowing ServiceEngine) {
            for id in order where !engine.isOpen(id) { waiting[id] = nil }
            order = order.filter { waiting[$0] != nil }
        }

        func next(_ engine: borrowing ServiceEngine) -> [Query] {
            var queries: [Query] = []
            for id in order where engine.hasRoom(on: id) {
                guard let queue = waiting[id] else { continue }
                for position in 0..<min(queue.count, ClientWire.requestsInFlight - queries.count) {
                    let query: Query = queue[position]
                    guard query.consistency == (queries.first ?? query).consistency else { break }
                    queries.append(query)
                }
            }
            return queries
        }
    }

    private let table: QueryTable<Machine>
    private let batchBytes: Int
    private let names: [String]
    private var levels: [Level] = [Level(), Level(), Level()]
    /// The queries that run on read views, and not in batches. The driver starts and finishes them.
    var views: ViewQueryQueue<Machine> = ViewQueryQueue()

    /// - Parameter batchBytes: A batch of queries ends when its answers total this many bytes.
    package init(_ table: QueryTable<Machine>, batchBytes: Int = 1 << 20) {
        self.table = table
        names = table.names
        self.batchBytes = batchBytes
    }

    /// True while the node has queries that are not answered.
    var awaitsNode: Bool { views.awaitsNode || levels.contains { $0.isRunning } }

    /// Takes new queries, and returns the batches to run now. Pass each to `finish` afterwards.
    package mutating func schedule(
        _ requests: [ServiceWork.Query], _ engine: inout ServiceEngine
    ) -> [Batch] {
        for request in requests {
            if let query = table.prepare(request, &engine) { add(query, for: request) }
        }
        var batches: [Batch] = []
        for level in levels.indices where !levels[level].order.isEmpty {
            levels[level].removeClosed(engine)
            guard !levels[level].isRunning else { continue }
            let queries: [Query] = levels[level].next(engine)
            guard let first = queries.first else { continue }
            levels[level].isRunning = true
            batches.append(
                Batch(consistency: first.consistency, queries: queries, byteLimit: batchBytes))
        }
        return batches
    }

    private mutating func add(_ query: AnyRaftQuery<Machine>.Bound, for request: ServiceWork.Query)
    {
        let (ticket, consistency): (ServiceWork.Ticket, ReadConsistency) = (
            request.ticket, request.consistency
        )
        let level: Int = Self.level(of: consistency)
        let number: Int = names.firstIndex(of: request.name) ?? 0
        switch query {
        case .onView(let read):
            views.add(
                .init(ticket: ticket, consistency: consistency, read: read, number: number),
                level: level)
        case .onMachine(let read):
            let id: Int = ticket.connection
            if levels[level].waiting[id] == nil { levels[level].order.append(id) }
            levels[level].waiting[id, default: Queue()].append(
                Query(ticket: ticket, consistency: consistency, read: read, number: number))
        }
    }

    /// Sends the replies to those queries of a batch that have run. The others wait for the next batch.
    package mutating func finish(
        _ batch: Batch, _ replies: [ServiceReply], _ engine: inout ServiceEngine
    ) {
        let level: Int = Self.level(of: batch.consistency)
        var served: Set<Int> = []
        for (query, reply) in zip(batch.queries, replies) {
            engine.finish(query.ticket, reply)
            let id: Int = query.ticket.connection
            served.insert(id)
            levels[level].waiting[id]?.removeFirst(1)
            if levels[level].waiting[id]?.isEmpty == true { levels[level].waiting[id] = nil }
        }
        let order: [Int] = levels[level].order.filter { levels[level].waiting[$0] != nil }
        levels[level].order = order.filter { !served.contains($0) } + order.filter(served.contains)
        levels[level].isRunning = false
    }

    /// Ends all waiting queries after one has crashed the node.
    ///
    /// Clients retry them on another member. But if `isBlamed` is set, queries with the crashed query's name fail as
    /// invalid.
    package mutating func abandon(
        afterCrashOf number: Int, isBlamed: Bool, _ engine: inout ServiceEngine
    ) {
        let crash: ServiceReply = .failure(
            .invalid,
            "a call of query '\(names[number])' has crashed the member; correct the query or its argument before you try again"
        )
        func reply(to query: Int) -> ServiceReply {
            isBlamed && query == number ? crash : ServiceReply(ReadError.stopped)
        }
        for query in views.abandon() { engine.finish(query.ticket, reply(to: query.number)) }
        for level in exchange(&levels, with: Array(repeating: Level(isRunning: true), count: 3)) {
            for query in level.order.flatMap({ level.waiting[$0]?.elements ?? [] }) {
                engine.finish(query.ticket, reply(to: query.number))
            }
        }
    }

    private static func level(of consistency: ReadConsistency) -> Int {
        switch consistency {
        case .linearizable: 0
        case .recent: 1
        case .stale: 2
        }
    }
}
