// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

private let ids = HearingReplica.ids
private let removal = [MembershipChange.remove(ids[2])]

private func request(_ id: UInt64, after expected: LogIndex? = nil) -> MembershipRequest {
    MembershipRequest(term: Term(1), id: id, changes: removal, expected: expected)
}

/// The core of a leader of term 1 that has committed its first entry, and its time.
private func leader() throws -> (RaftCore, MonotonicTime) {
    let leader = try HearingReplica.started(isLeader: true)
    return (leader.replica.core, leader.now.monotonic)
}

@Suite struct MembershipCallsTests {
    private func errors(
        _ calls: inout MembershipCalls, _ core: RaftCore, at now: MonotonicTime
    ) -> [MembershipError?] {
        calls.takeFinished(core, at: now).map {
            if case .failure(let error) = $0.result { error } else { nil }
        }
    }

    @Test func `a call is sent once, and has an unknown outcome if the term changes`() throws {
        let (core, now) = try leader()
        var calls = MembershipCalls(incarnation: 1)
        try calls.add(removal, after: nil, token: 1, deadline: now + .seconds(1))
        let sent = [Term.zero, Term(1)].map { calls.takeUnsent(in: $0).count }
        let errors = errors(&calls, core, at: now)
        #expect(sent == [1, 0] && errors == [.outcomeUnknown] && calls.isEmpty)
    }

    @Test func `a call that no leader has seen fails for certain at its deadline`() throws {
        let (core, now) = try leader()
        var calls = MembershipCalls(incarnation: 1)
        try calls.add(removal, after: nil, token: 1, deadline: now + .seconds(1))
        #expect(calls.deadline == now + .seconds(1))
        let results = [now, now + .seconds(1)].map { errors(&calls, core, at: $0) }
        #expect(results == [[], [.noLeader]])
    }

    @Test func `a call whose entry was replaced has an unknown outcome`() throws {
        let (core, now) = try leader()
        var calls = MembershipCalls(incarnation: 1)
        try calls.add(removal, after: nil, token: 1, deadline: now + .seconds(1))
        let id = calls.takeUnsent(in: Term(1))[0].id
        // The committed entry at that index is not a configuration.
        calls.receive(MembershipReply(term: Term(1), id: id, result: .success(core.logEnd)))
        let errors = errors(&calls, core, at: now)
        #expect(errors == [.outcomeUnknown])
    }

    @Test func `the number of calls is bounded`() throws {
        var calls = MembershipCalls(incarnation: 1)
        for token in 0..<UInt64(MembershipCalls.capacity) {
            try calls.add(removal, after: nil, token: token, deadline: .zero)
        }
        #expect(throws: MembershipError.overloaded) {
            try calls.add(removal, after: nil, token: 99, deadline: .zero)
        }
    }
}

@Suite struct MembershipCoordinatorTests {
    @Test func `requests begin in order, except those whose callers have given up`() throws {
        let (core, now) = try leader()
        var coordinator = MembershipCoordinator()
        for (id, deadline) in [(UInt64(1), now), (2, now + .seconds(1)), (3, now + .seconds(1))] {
            _ = coordinator.enqueue(request(id), from: ids[1], deadline: deadline)
        }
        let begun = (0..<3).map { _ in coordinator.nextRequest(core, at: now)?.request.id }
        #expect(begun == [2, 3, nil])
    }

    @Test(arguments: [([1, 1], 1), ([1, 2], 2)] as [([UInt64], Int)])
    func `a request that the transport duplicates is handled once`(numbers: [UInt64], count: Int)
        throws
    {
        var leader = try HearingReplica.started(isLeader: true)
        for id in numbers {
            let request = MembershipRequest(
                term: Term(1), id: id, changes: [.add(address: "new:1", isLearner: true)],
                expected: nil)
            try leader.hear(.membership(.request(request)))
            leader.pass(.milliseconds(1))
            let match = leader.replica.core.logEnd.index
            try leader.hear(.promise(.appendAccepted(AppendAccepted(term: Term(1), match: match))))
        }
        let replies = try leader.frames.count { frame in
            let message = try WireMessage.decode(frame.bytes).1
            return if case .membership(.reply) = message { true } else { false }
        }
        #expect(replies == count)
    }

    @Test func `a move needs a reachable majority without the moved member`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        leader.replica.disconnected(ids[2], at: leader.now)
        func move(_ member: MemberID) throws(MembershipError) {
            _ = try MembershipCoordinator.configuration(
                for: MembershipRequest(
                    term: Term(1), id: 1, changes: [.move(member, to: "new:1")], expected: nil),
                leader.replica.core, at: leader.now.monotonic)
        }
        try move(ids[2])
        var refusal: MembershipError?
        do { try move(ids[1]) } catch { refusal = error }
        #expect(refusal == .noMajority(reachable: [ids[0]], of: ids))
    }

    @Test func `a move is committed without the moved member, which gets no entries until then`()
        throws
    {
        var leader = try HearingReplica.started(isLeader: true)
        func accept(from member: MemberID) throws {
            let accepted = AppendAccepted(term: Term(1), match: leader.replica.core.logEnd.index)
            try leader.hear(.promise(.appendAccepted(accepted)), from: member)
        }
        try accept(from: ids[2])
        leader.frames = []
        let move = MembershipRequest(
            term: Term(1), id: 1, changes: [.move(ids[2], to: "new:1")], expected: nil)
        try leader.hear(.membership(.request(move)))
        let receivers = try leader.frames.filter { frame in
            var header = FrameHeader.placeholder
            let message = try WireMessage.decode(frame.head, frame.tail, header: &header)
            return if case .entries = message { true } else { false }
        }
        #expect(receivers.map(\.peer) == [ids[1]])
        try accept(from: ids[2])
        #expect(leader.replica.core.commitIndex == LogIndex(1))
        #expect(leader.replica.core.logEnd.index == LogIndex(2))
        try accept(from: ids[1])
        #expect(leader.replica.core.commitIndex == LogIndex(2))
        // This entry makes the members store that the move is committed.
        #expect(leader.replica.core.logEnd.index == LogIndex(3))
    }

    @Test func `reordered requests are admitted, and duplicates of any age are not`() {
        var coordinator = MembershipCoordinator()
        let numbers = (0..<200).map { UInt64($0 ^ 7) }
        let counts = [1, 1, 2].map { peer in
            numbers.count { coordinator.admit(request($0), from: ids[peer]) }
        }
        #expect(counts == [200, 0, 200])
    }

    @Test func `the queue is bounded, and is emptied when the leader steps down`() throws {
        let (core, now) = try leader()
        var coordinator = MembershipCoordinator()
        let accepted = (0..<100).count { _ in
            coordinator.enqueue(request(1), from: ids[1], deadline: now + .seconds(1))
        }
        coordinator.stepDown()
        let next = coordinator.nextRequest(core, at: now)
        #expect(accepted == MembershipCoordinator.capacity && next == nil)
    }

    @Test func `a change needs a current view and a reachable majority`() throws {
        let (core, now) = try leader()
        let next = try MembershipCoordinator.configuration(for: request(1), core, at: now)
        #expect(next.change?.voters == [ids[0], ids[1]])
        #expect(throws: MembershipError.outdated(since: .zero)) {
            try MembershipCoordinator.configuration(
                for: request(1, after: LogIndex(7)), core, at: now)
        }
        #expect(throws: MembershipError.noMajority(reachable: [ids[0]], of: [ids[0], ids[1]])) {
            try MembershipCoordinator.configuration(for: request(1), core, at: now + .seconds(60))
        }
    }
}

@Suite struct PeerListTests {
    @Test func `a removed member stays reachable while the leader replicates to it`() {
        let all = HearingReplica.founding.origin
        let fewer = Origin(members: Array(all.members[..<2]))
        var list = PeerList()
        let updates = [(all, 0), (all, 0), (fewer, 1), (fewer, 0)].map { origin, departed in
            list.update(to: origin.step, removedFollowerCount: departed) { _ in departed > 0 }?.map(
                \.id)
        }
        #expect(updates == [ids, nil, ids, [ids[0], ids[1]]])
    }
}
