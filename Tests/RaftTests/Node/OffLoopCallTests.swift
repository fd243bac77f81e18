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

    @Test func `reports in its status what the loop reads synchronously`() async throws {
        let group = try TestGroup(members: 1)
        let running = try await group.start(group.peers[0])
        let node = running.node
        _ = try await node.propose(5, as: CommandToken([1]))
        let status = await node.status()
        let (total, time, configuration, version, hasRetries) = await withCheckedContinuation {
            done in
            node.eventLoop.perform {
                let local = node.assumeOnEventLoop()
                done.resume(
                    returning: (
                        local.glance { $0.total }, local.clusterTime, local.configuration,
                        local.machineVersion, local.hasRetryRecords
                    ))
            }
        }
        #expect(total == 5 && time >= status.clusterTime && hasRetries)
        #expect(configuration?.voters == [node.member] && configuration == status.configuration)
        #expect(version == .first && version == status.machineVersion)
        try await running.stop()
    }

    @available(*, deprecated)
    @Test func `keeps the deprecated spellings of the loop's reads`() async throws {
        let group = try TestGroup(members: 1)
        let running = try await group.start(group.peers[0])
        let node = running.node
        _ = try await node.propose(5)
        let results: [Bool] = await withCheckedContinuation { done in
            node.eventLoop.perform {
                let total: Int64 = node.glance { $0.total }
                done.resume(returning: [
                    total == 5, node.clusterTime > .zero, node.configuration != nil,
                    node.machineVersion == .first, !node.standby.isStandby, node.isStateSound,
                    !node.refusesGrowth, node.logSpace == .sufficient,
                    node.visitUncommittedCommands(after: .zero) { _ in } > .zero,
                ])
            }
        }
        #expect(!results.contains(false))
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
