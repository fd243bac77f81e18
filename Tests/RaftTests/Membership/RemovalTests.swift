// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RaftSimulation
import Testing

@testable import Raft

@Suite struct `A member that is removed` {
    private let ids = HearingReplica.ids

    @Test(.slow, arguments: [(1, true), (2, false), (4, false)])
    func `knows it from a state that lacks it, unless that is from before it came`(
        member: UInt64, isRemoved: Bool
    ) throws {
        let identity = Identity(
            cluster: ClusterID(high: 1, low: 1), member: try #require(MemberID(member)))
        let origin = Origin(members: ids.dropFirst().map { Peer(id: $0, address: "\($0)") })
        let (_, recovered) = try WriteAheadLog.recover(
            in: StorageDisk(), founding: Founding(identity, from: origin), salt: 1)
        var replica = Replica(
            identity, options: ReplicaOptions(), recovered: recovered, random: SplitMix64(seed: 1),
            secret: 0, at: Moment(monotonic: .zero, wall: .zero))
        let knows = if case .removal = replica.takeNews() { true } else { false }
        #expect(knows == isRemoved)
    }

    @Test(.slow, arguments: [0, 1])
    func `does not take itself for the only member when one other is left`(left: Int) throws {
        let identity = Identity(cluster: ClusterID(high: 1, low: 1), member: ids[0])
        let origin = Origin(members: [Peer(id: ids[left], address: "last")])
        let (_, recovered) = try WriteAheadLog.recover(
            in: StorageDisk(), founding: Founding(identity, from: origin), salt: 1)
        var replica = Replica(
            identity, options: ReplicaOptions(), recovered: recovered, random: SplitMix64(seed: 1),
            secret: 0, at: Moment(monotonic: .zero, wall: .zero))
        let isAlone = replica.hasOnlyState()
        #expect(isAlone == (left == 0))
    }

    @Test func `is not told so before that is committed`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        try leader.replica.changeMembers([.remove(ids[2])], after: nil, for: 1, at: leader.now)
        leader.pass(.milliseconds(1))
        // Member 2 gets the entry of both majorities, and then the one without member 3.
        for (match, isTold) in [(LogIndex(2), false), (LogIndex(3), true)] {
            try leader.hear(.promise(.appendAccepted(AppendAccepted(term: Term(1), match: match))))
            let isMember = leader.replica.core.configuration.contains(ids[2])
            try #require(!isMember)
            let request = PreVoteRequest(prospectiveTerm: Term(2), logEnd: .zero)
            try leader.hear(.message(.preVoteRequest(request)), from: ids[2])
            let dismissals = try leader.frames.count { frame in
                let message = try WireMessage.decode(frame.bytes).1
                return if case .membership(.dismissal) = message { true } else { false }
            }
            #expect((dismissals > 0) == isTold)
        }
    }

    @Test(arguments: [false, true])
    func `leaves a wish for another leader in doubt, if it has passed that on`(isPassedOn: Bool)
        throws
    {
        var member = try HearingReplica.started(isLeader: false)
        try member.replica.transferLeadership(to: ids[2], for: 1, at: member.now)
        if isPassedOn { member.pass(.milliseconds(1)) }
        member.replica.close(.stopped, .stopped)
        let told = member.replica.takeOutput().transfers.map(\.1)
        #expect(
            told == [.failure(isPassedOn ? .notTakenOver(by: ids[2], leader: ids[1]) : .stopped)])
    }

    @Test func `tries to hand over until somebody takes over`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        func hearOthers() throws {
            let last = leader.replica.core.log.lastIndex
            for other in ids.dropFirst() {
                let accepted = AppendAccepted(term: Term(1), match: last)
                try leader.hear(.promise(.appendAccepted(accepted)), from: other)
            }
        }
        try hearOthers()
        try leader.replica.changeMembers([.remove(ids[0])], after: nil, for: 1, at: leader.now)
        var attempts = 0
        for _ in 0..<100 {
            let wasHandingOver = leader.replica.core.isTransferringLeadership
            leader.pass(.milliseconds(50))
            try hearOthers()
            if !wasHandingOver, leader.replica.core.isTransferringLeadership { attempts += 1 }
        }
        #expect(attempts > 1)
    }
}
