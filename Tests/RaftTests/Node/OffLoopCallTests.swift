// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform
import Testing

@Suite(.timeLimit(.minutes(1))) struct `A node that is called outside its event loop` {
    @Test func `serves an inline read and a prompt status on the loop`() async throws {
        let group = try TestGroup(members: 1)
        let running = try await group.start(group.peers[0])
        let (node, total, isOnLoop) = (running.node, Locked<Int64?>(nil), Locked<Bool?>(nil))
        _ = try await node.propose(5)
        node.readInline(.stale) { counter, _ in
            let seen = counter.total
            total.withLock { $0 = seen }
            return true
        } failure: { _ in
            total.withLock { $0 = -1 }
        }
        node.promptStatus { _ in isOnLoop.withLock { $0 = node.eventLoop.isCurrent } }
        try await waitUntil { total.withLock { $0 != nil } && isOnLoop.withLock { $0 != nil } }
        #expect(total.withLock { $0 } == 5)
        #expect(isOnLoop.withLock { $0 } == true)
        try await running.stop()
    }

    @Test func `applies its clock settings`() async throws {
        let group = try TestGroup(members: 1)
        let running = try await group.start(group.peers[0])
        running.node.stopCorrectingClock()
        running.node.limitClockStart(to: nil)
        running.node.setClockLead(milliseconds: 7_200_000)
        try await waitUntil {
            await running.node.status().wallClockOffsetDuration ?? .zero > .seconds(3600)
        }
        try await running.stop()
    }
}
