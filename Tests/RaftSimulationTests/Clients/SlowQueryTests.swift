// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import RaftTransport

/// A client whose query has reached a service, in virtual time.
private struct SlowQuery {
    var pair: EnginePair
    var scheduler = QueryScheduler(QueryTable(RemoteCounter.times))
    var reporter = ProgressReporter()
    let call = RemoteCall(query: "times", 1, .linearizable, deadline: .zero + .seconds(60))
    private var batches: [QueryScheduler<RemoteCounter>.Batch] = []

    init(client: UInt16 = ClientWire.version, service: UInt16 = ClientWire.version) {
        pair = EnginePair(versions: (client, service))
        pair.status.leader = pair.status.member
        pair.client.submit(call)
        pair.exchange()
        batches = scheduler.schedule(pair.work.flatMap(\.queries), &pair.service)
    }

    /// How often the service has received the query.
    var attempts: Int { pair.work.flatMap(\.queries).count }

    mutating func wait(seconds: Int) {
        for _ in 0..<10 * seconds {
            for request in exchange(&pair.cancelled, with: []) { reporter.forget(request) }
            reporter.report(scheduler, to: &pair.service, at: pair.now)
            pair.exchange()
        }
    }

    /// Calls `body` while the query runs, and then answers the query.
    mutating func run(_ body: (inout SlowQuery) -> Void) throws {
        let (batch, running) = (try #require(batches.first), reporter.machineQuery)
        let replies = batch.run(
            on: RemoteCounter(()), at: .zero,
            watching: { _, ticket, query in
                running.run(ticket) {
                    body(&self)
                    return query()
                }
            })
        scheduler.finish(batch, replies, &pair.service)
        pair.exchange()
    }

    mutating func propose() -> RemoteCall {
        let command = RemoteCall([1], of: RemoteCounter.self, deadline: .zero + .seconds(60))
        pair.client.submit(command)
        pair.exchange()
        return command
    }

    /// Proposes and answers more commands than a connection may have in flight, and expects their results.
    mutating func overtake() {
        for _ in 0..<3 {
            let commands = pair.propose(Array(repeating: 1, count: 700))
            pair.answer(.success(Applied(output: 1, index: LogIndex(9))))
            #expect(pair.client.takeFinished().count == 1 && commands.error == nil)
        }
    }
}

@Suite struct SlowQueryTests {
    @Test func `a query of 15 seconds runs once and is answered`() throws {
        var slow = SlowQuery()
        try slow.run { $0.wait(seconds: 15) }
        #expect(slow.attempts == 1 && slow.pair.client.takeFinished().count == 1)
        #expect(slow.call.error == nil)
    }

    @Test func `any number of commands pass a slow query`() throws {
        var slow = SlowQuery()
        try slow.run { slow in
            slow.overtake()
            slow.wait(seconds: 3)
        }
        #expect(slow.attempts == 1 && slow.pair.client.takeFinished().count == 1)
        #expect(slow.call.error == nil)
    }

    @Test func `a query that many commands have passed is repeated if its member goes silent`() {
        var slow = SlowQuery()
        slow.overtake()
        slow.wait(seconds: 3)
        #expect(slow.attempts == 2)
    }

    @Test func `a client leaves a member that does not start its query`() {
        var slow = SlowQuery()
        slow.wait(seconds: 3)
        #expect(slow.attempts == 2)
    }

    @Test func `a client leaves a member that goes silent during a query`() throws {
        var slow = SlowQuery()
        try slow.run { slow in
            slow.wait(seconds: 5)
            #expect(slow.attempts == 1)
            for _ in 0..<25 { slow.pair.exchange() }
            #expect(slow.attempts == 2)
        }
    }

    @Test func `a client leaves a member without a leader only if other calls wait`() throws {
        var slow = SlowQuery()
        try slow.run { slow in
            slow.pair.status.leader = nil
            slow.wait(seconds: 5)
            #expect(slow.pair.dialed.count == 1)
            _ = slow.propose()
            slow.wait(seconds: 1)
            #expect(slow.pair.dialed.count == 2)
        }
    }

    @Test func `a command that fails once is retried without waiting for a slow query`() throws {
        var slow = SlowQuery()
        try slow.run { slow in
            slow.wait(seconds: 1)
            let command = slow.propose()
            slow.pair.answer(.failure(.outcomeUnknown))
            #expect(slow.pair.work.flatMap(\.tickets).count == 2)
            slow.pair.answer(.success(Applied(output: 1, index: LogIndex(9))))
            #expect(slow.pair.client.takeFinished().count == 1 && command.error == nil)
            slow.wait(seconds: 5)
        }
        #expect(slow.attempts == 1 && slow.pair.client.takeFinished().count == 1)
    }

    @Test func `a client leaves a member that keeps refusing its commands during a query`() throws {
        var slow = SlowQuery()
        try slow.run { slow in
            slow.wait(seconds: 1)
            _ = slow.propose()
            slow.pair.answer(.failure(.rejected(.stopped)))
            slow.wait(seconds: 3)
            #expect(slow.pair.dialed.count == 2)
        }
    }

    @Test func `a cancelled query that goes on does not keep its client at the member`() throws {
        var slow = SlowQuery()
        try slow.run { slow in
            slow.wait(seconds: 1)
            slow.pair.client.cancel(slow.call)
            _ = slow.propose()
            slow.wait(seconds: 3)
            #expect(slow.pair.dialed.count == 2 && slow.attempts == 1)
        }
    }

    @Test(arguments: [(2, 3), (3, 2)] as [(UInt16, UInt16)])
    func `with an end of protocol version 2, a query is answered without progress reports`(
        client: UInt16, service: UInt16
    ) throws {
        var slow = SlowQuery(client: client, service: service)
        try slow.run { $0.wait(seconds: 1) }
        #expect(slow.attempts == 1 && slow.pair.client.takeFinished().count == 1)
        #expect(slow.call.error == nil)
    }
}
