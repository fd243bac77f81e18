// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

@Suite(.serialized, .timeLimit(.minutes(2))) struct ClientServiceTests {
    private typealias Client = RaftClient<RemoteCounter>

    @Test func `the hook decides by identity and request, and refusals are reported`() async throws
    {
        let events = Locked<[ClientServiceEvent]>([])
        var options = ClientServiceOptions()
        options.observe = { event in events.withLock { $0.append(event) } }
        @Sendable func authorize(_ client: ClientIdentity, _ request: ClientRequest<Int>) -> Bool {
            guard client.secretName == "old" else { return true }
            return switch request {
            case .command(let amount): amount > 0
            case .query(_, let argument): argument as? Int != 13
            case .status: false
            }
        }
        try await ServedCluster(members: 1, options: options, authorize: authorize).run { cluster in
            let limited = try Client(cluster.addresses, secret: try clientSecret("old clients"))
            let results = await limited.propose(batch: [5, -1, 5])
            let errors = [
                #expect(throws: RaftClientError.self) { try results[1].get() },
                await #expect(throws: RaftClientError.self) {
                    try await limited.query(RemoteCounter.times, 13)
                },
                await #expect(throws: RaftClientError.self) { try await limited.status() },
            ]
            #expect(
                errors.allSatisfy { $0?.refusal == .unauthorized && $0?.outcome == .notExecuted })
            #expect(try await limited.query(RemoteCounter.times, 1) == 10)
            #expect(
                try await Client(cluster.addresses, secret: try clientSecret()).propose(-1).output
                    == 9)
            _ = try? await Client(cluster.addresses).propose(1)

            let refusals = cluster.services[0].metrics.refusals
            #expect(refusals[.unauthorized] == 3 && refusals[.authenticationFailed] == 1)
            let event = try #require(events.withLock { $0.first { $0.refusal == .unauthorized } })
            #expect(
                event.client.secretName == "old" && event.client.address.hasPrefix("127.0.0.1:"))

            let ambiguous = try clientSecret().named("a").accepting(clientSecret().named("b"))
            #expect(throws: RaftError.self) {
                try ClientService(cluster.nodes[0], listen: "127.0.0.1:0", secret: ambiguous)
            }
        }
    }

    @Test func `a client reads the status of the cluster`() async throws {
        try await ServedCluster(members: 2).run { cluster in
            let client = try Client(cluster.addresses, secret: try clientSecret())
            try await client.propose(1)
            let status = try await client.status()
            #expect(status.members.map(\.clientAddress) == cluster.addresses)
            #expect(status.term > .zero && status.commitIndex > .zero && status.machineVersion == 1)
        }
    }

    @Test(.slow) func `concurrent queries with large answers are each computed once`() async throws
    {
        let count = testSize(quick: 80, full: 400)
        let computed = Locked(0)
        let large = RaftQuery("large") { (_: RemoteCounter) in
            computed.withLock { $0 += 1 }
            return [UInt8](repeating: 1, count: 1 << 20)
        }
        var options = RaftClientOptions()
        (options.timeout, options.responseTimeout) = (.seconds(100), .seconds(100))
        try await ServedCluster(members: 1, queries: [large]).run { cluster in
            let client = try Client(cluster.addresses, secret: try clientSecret(), options: options)
            try await withThrowingDiscardingTaskGroup { tasks in
                for _ in 0..<count {
                    tasks.addTask {
                        let answer = try await client.query(large)
                        #expect(answer.count == 1 << 20)
                    }
                }
            }
            #expect(computed.withLock { $0 } == count)
        }
    }

    @Test func `queries wait while their client does not read, and stale ones pass a blocked read`()
        throws
    {
        var pair = EnginePair()
        var scheduler = QueryScheduler(QueryTable(RemoteCounter.times), batchBytes: 2)
        for consistency in [ReadConsistency.linearizable, .stale, .stale, .stale] {
            pair.client.submit(
                RemoteCall(query: "times", 1, consistency, deadline: .zero + .seconds(9)))
        }
        pair.exchange()
        func answerStale(_ queries: [ServiceWork.Query] = []) -> Int {
            for batch in scheduler.schedule(queries, &pair.service)
            where batch.consistency == .stale {
                scheduler.finish(batch, batch.run(on: RemoteCounter(()), at: .zero), &pair.service)
            }
            pair.exchange()
            return pair.client.takeFinished().count
        }
        #expect(answerStale(pair.work[0].queries) == 2)
        pair.service.unsent(2 << 20, on: 1, at: pair.now)
        #expect(answerStale() == 0)
        pair.service.unsent(0, on: 1, at: pair.now)
        #expect(answerStale() == 1)
    }

    @Test func `a service that is short of memory closes stalled connections until it has enough`()
    {
        var pair = EnginePair()
        for id in 50...52 { _ = pair.authenticate(id) }
        for id in 50...52 { pair.service.unsent(50 << 20, on: id, at: pair.now) }
        pair.now = pair.service.deadline ?? pair.now
        for id in 50...52 { pair.service.unsent((id == 50 ? 49 : 50) << 20, on: id, at: pair.now) }
        pair.exchange()
        #expect(pair.closed == [51] && pair.service.metrics.refusals == [.slowReader: 1])
    }

    @Test func `a command that the cluster rejects or skips is not retried`() {
        var pair = EnginePair()
        let call = pair.propose([1])
        pair.answer(.failure(.rejected(.malformed)))
        #expect(call.error?.refusal == .rejectedByCluster && call.error?.outcome == .notExecuted)
        #expect(pair.work.count == 1)
    }

    @Test func `a flood of refusals is counted in full and reported in part`() {
        let events = Locked(0)
        var options = ClientServiceOptions()
        options.observe = { _ in events.withLock { $0 += 1 } }
        var pair = EnginePair(service: options)
        _ = pair.propose(Array(repeating: -1, count: 50))
        #expect(pair.service.metrics.refusals[.unauthorized] == 50 && events.withLock { $0 } == 10)
    }

    @Test(arguments: [1, 2, 3] as [UInt16], [1, 2, 3] as [UInt16])
    func `all protocol versions work together`(client: UInt16, service: UInt16) {
        var pair = EnginePair(versions: (client, service))
        let status = RemoteCall(statusBy: .zero + .seconds(1))
        pair.client.submit(status)
        let (denied, allowed) = (pair.propose([-1]), pair.propose([1]))
        pair.answer(.success(Applied(output: 1, index: LogIndex(9))))
        let isOld = min(client, service) == 1
        #expect(
            pair.client.takeFinished().count == 3 && pair.dialed.count == 1 && allowed.error == nil)
        #expect(
            denied.error?.code == .invalidRequest
                && denied.error?.refusal == (isOld ? nil : .unauthorized))
        #expect(status.error?.code == (isOld ? .incompatible : nil))
    }
}
