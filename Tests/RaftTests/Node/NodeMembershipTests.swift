// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

/// Whole nodes that come and go while the others serve.
@Suite(.serialized, .timeLimit(.minutes(1))) struct NodeMembershipTests {
    /// Starts a new member on a directory of its own.
    private func start(_ invitation: Invitation, _ group: TestGroup) async throws -> RunningNode {
        try invitation.accept(
            in: POSIXFileSystem(directory: "\(group.directory.path)/\(invitation.member)"))
        return try await group.start(Peer(id: invitation.member, address: ""))
    }

    private func join(
        _ address: String, _ group: TestGroup, by node: RaftNode<Counter>
    ) async throws -> RunningNode {
        let outcome = try await node.changeMembers(.add(address: address))
        return try await start(try #require(outcome.invitations.first), group)
    }

    private func waitForVoters(_ numbers: [UInt64], on running: RunningNode) async throws {
        try await waitUntil {
            let status = await running.node.status()
            return status.voters == numbers.compactMap { MemberID($0) }
                && status.configuration?.change == nil
        }
    }

    @Test func `a group of one becomes one of three, and then one of another`() async throws {
        let group = try TestGroup(members: 1)
        let first = try await group.start(group.peers[0])
        _ = try await first.node.propose(5)
        let second = try await join("member-2", group, by: first.node)
        try await waitForVoters([1, 2], on: first)
        let third = try await join("member-3", group, by: second.node)
        try await waitForVoters([1, 2, 3], on: third)
        #expect(try await third.node.propose(7).output == 12)
        try await third.node.changeMembers(.remove(first.member), .remove(second.member))
        #expect(await first.failure()?.code == .removed)
        #expect(await second.failure()?.code == .removed)
        #expect(try await third.node.propose(1).output == 13)
        try await third.stop()
    }

    @Test func `all members are replaced at once, and nothing is lost`() async throws {
        let group = try TestGroup(members: 3)
        let old = try await group.startAll()
        _ = try await old[0].node.propose(5)
        let changes: [MembershipChange] =
            (4...6).map { .add(address: "member-\($0)") } + group.peers.map { .remove($0.id) }
        let result = await withCheckedContinuation { continuation in
            old[0].node.changeMembers(changes) { continuation.resume(returning: $0) }
        }
        var new: [RunningNode] = []
        for invitation in try result.get().invitations {
            new.append(try await start(invitation, group))
        }
        for running in old { #expect(await running.failure()?.code == .removed) }
        try await waitForVoters([4, 5, 6], on: new[0])
        #expect(try await new[2].node.propose(1).output == 6)
        for running in new { try await running.stop() }
    }

    @Test func `who was away when it was removed is told so`() async throws {
        let group = try TestGroup(members: 3)
        let nodes = try await group.startAll()
        try await nodes[2].stop()
        // It may have led.
        _ = try await nodes[0].node.propose(0)
        try await nodes[0].node.changeMembers(.remove(group.peers[2].id))
        try await waitForVoters([1, 2], on: nodes[0])
        let late = try group.makeNode(group.peers[2])
        let error = await #expect(throws: RaftError.self) { try await late.run() }
        #expect(error?.code == .removed)
        for running in nodes.prefix(2) { try await running.stop() }
    }

    @Test func `who was away is told by whomever it knows, leading or not`() async throws {
        let group = try TestGroup(members: 3)
        let old = try await group.startAll()
        try await old[2].stop()
        _ = try await old[0].node.propose(0)
        let new = try await join("member-4", group, by: old[0].node)
        try await waitForVoters([1, 2, 3, 4], on: new)
        try await new.node.changeMembers(.remove(old[0].member), .remove(old[2].member))
        #expect(await old[0].failure()?.code == .removed)
        try await waitForVoters([2, 4], on: new)
        _ = await withCheckedContinuation { continuation in
            new.node.transferLeadership(to: new.member) { continuation.resume(returning: $0) }
        }
        let returned = try await group.start(group.peers[2])
        #expect(await returned.failure()?.code == .removed)
        for running in [old[1], new] { try await running.stop() }
    }

    @Test func `who is to lead and does so already goes on`() async throws {
        let group = try TestGroup(members: 1)
        let only = try await group.start(group.peers[0])
        let result = await withCheckedContinuation { continuation in
            only.node.transferLeadership(to: only.member) { continuation.resume(returning: $0) }
        }
        #expect(result == .success(only.member))
        try await only.stop()
    }

    @Test func `a learner has all data and no vote, until it is given one`() async throws {
        let group = try TestGroup(members: 1)
        let first = try await group.start(group.peers[0])
        _ = try await first.node.propose(5)
        let outcome = try await first.node.changeMembers(.add(address: "two", isLearner: true))
        let invitation = try #require(outcome.invitations.first)
        let learner = try await start(invitation, group)
        #expect(try await learner.node.read { $0.total } == 5)
        #expect(await learner.node.status().isLearner)
        try await first.node.changeMembers(.promote(invitation.member))
        try await waitForVoters([1, 2], on: learner)
        try await learner.node.changeMembers(.demote(invitation.member))
        try await waitForVoters([1], on: learner)
        try await learner.stop()
        #expect(try await first.node.propose(1).output == 6)
        try await first.stop()
    }

    @Test
    func `members are changed only as the caller knows them, and only if a majority is there`()
        async throws
    {
        let group = try TestGroup(members: 3)
        let nodes = try await group.startAll()
        let known = await nodes[0].node.status().configuredAt
        try await nodes[1].node.changeMembers(.add(address: "four", isLearner: true))
        await #expect(throws: MembershipError.self) {
            try await nodes[0].node.changeMembers(.remove(group.peers[0].id), after: known)
        }
        let leads = await leader(of: nodes)
        let others = (0..<3).filter { $0 != leads }
        try await nodes[others[0]].stop()
        try await waitUntil {
            let live = [nodes[leads], nodes[others[1]]]
            return await live[leader(of: live)].node.status().followers.contains {
                $0.member == group.peers[others[0]].id && $0.silence >= .milliseconds(150)
            }
        }
        // Without this one a member that is gone would be half of the rest.
        try await waitUntil {
            do throws(MembershipError) {
                try await nodes[leads].node.changeMembers(.remove(group.peers[others[1]].id))
                Issue.record("one of two voters is gone")
                return true
            } catch {
                if case .noMajority = error { return true }
                return false
            }
        }
        try await nodes[leads].stop()
        try await nodes[others[1]].stop()
    }
}

extension RunningNode {
    fileprivate var member: MemberID { node.member }
}
