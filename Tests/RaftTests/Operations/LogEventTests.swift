// SPDX-License-Identifier: Apache-2.0

import RaftTransport
import SwiftRaftPlatform
import Testing

@testable import Raft

@Suite(.timeLimit(.minutes(1))) struct `A node's log stream` {
    private func collect(_ stream: AsyncStream<RaftLogEvent>) async -> [RaftLogEvent] {
        await stream.reduce(into: []) { $0.append($1) }
    }

    @Test func `has what the observer gets, from the start until the node stops`() async throws {
        let (group, observed) = (try TestGroup(members: 1), Locked<[String]>([]))
        let running = try await group.start(group.peers[0]) { event in
            observed.withLock { $0.append(event.description) }
        }
        let stream = running.node.logEvents
        try await running.node.snapshot()
        try await running.stop()
        let events = await collect(stream)
        #expect(events.map(\.description) == observed.withLock { $0 })
        let election = try #require(events.first { $0.message == "became leader" })
        #expect(election.level == .info && election.metadata["leader"] == "1")
        #expect(await collect(running.node.logEvents).isEmpty)
    }

    @Test func `has the refusals of a client service, whose observer still gets them`() async throws
    {
        let group = try TestGroup(members: 1)
        let running = try await group.start(group.peers[0])
        let (stream, observed) = (running.node.logEvents, Gate())
        var options = ClientServiceOptions()
        options.observe = { if $0.refusal == .unauthorized { observed.open() } }
        let service = try ClientService(
            running.node, listen: "127.0.0.1:0", secret: nil, options: options
        ) { _, _ in false }
        let serving = Task { try await service.run() }
        let client = try RaftClient<Counter>([service.address])
        await #expect(throws: RaftClientError.self) {
            try await client.propose(1, timeout: .seconds(60))
        }
        try await waitUntil { observed.isOpen }
        try await running.stop()
        try await serving.value
        let refusal = await collect(stream).first { $0.metadata["reason"] == "unauthorized" }
        #expect(refusal?.message == "refused a client" && refusal?.level == .warning)
    }

    @Test func `has containment events, whose observer still gets them`() async {
        let (feed, driver, observed) = (LogEventFeed(), ContainmentDriver(), Gate())
        driver.observer.withLock { $0 = { _ in observed.open() } }
        let event = ContainmentEvent(kind: .versionTooLow(required: 2, active: 1))
        driver.perform([.event(event)], log: feed)
        feed.finish()
        #expect(await collect(feed.makeStream()).map(\.description) == [event.description])
        #expect(observed.isOpen)
    }

    @Test func `reports each health problem once when it begins and once when it ends`()
        async throws
    {
        let feed = LogEventFeed()
        let (first, second) = (try #require(MemberID(1)), try #require(MemberID(2)))
        var health = GroupHealth()
        health.degradedMembers = [DegradedMember(member: second, cause: .disk)]
        health.missingLinks = [GroupHealth.Link(sender: first, receiver: second)]
        for report in [health, health, GroupHealth()] { feed.publish(changesTo: report) }
        feed.finish()
        let events = await collect(feed.makeStream())
        #expect(events.map(\.level) == [.warning, .warning, .info, .info])
        #expect(events.first?.metadata["cause"] == "disk")
    }

    @Test(arguments: [false, true])
    func `keeps only the newest events that nobody has read`(hasStream: Bool) async {
        let feed = LogEventFeed()
        let early = hasStream ? feed.makeStream() : nil
        for number in 1...1100 { feed.publish { RaftLogEvent(.info, "\(number)", []) } }
        feed.finish()
        let events = await collect(early ?? feed.makeStream())
        #expect(events.count == (hasStream ? 1024 : 64))
        #expect(events.last?.message == "1100")
    }
}
