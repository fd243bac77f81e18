// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import Testing

@testable import Raft

/// What a member wants done, and in which order.
@Suite struct `What a member wants done` {
    private static let now = Moment(
        monotonic: MonotonicTime(nanoseconds: 1_000_000_000), wall: .zero)

    /// The only member of its group, whose directory has been looked at.
    private static func loaded(_ founding: Founding?) throws -> Member {
        let peer = Peer(id: try #require(MemberID(1)), address: "here:1")
        var member = Member(
            NodeConfiguration(member: peer.id, initialMembers: [peer]), abilities: Abilities(),
            logOptions: WriteAheadLog.Options(), location: "there", random: SplitMix64(seed: 1),
            secret: 0)
        guard case .write(.load)? = member.nextAction() else {
            Issue.record("it begins with something else than its directory")
            return member
        }
        member.take(.loaded(founding, nil), at: now)
        member.endTurn(at: now)
        return member
    }

    private static func established() throws -> Founding {
        let peer = Peer(id: try #require(MemberID(1)), address: "here:1")
        let identity = Identity(cluster: ClusterID(high: 1, low: 2), member: peer.id)
        return Founding(identity, from: Origin(members: [peer]), isEstablished: true)
    }

    private static func serving() throws -> Member {
        var member = try loaded(try established())
        var founding = try established()
        founding.isEstablished = false
        let (_, recovered) = try WriteAheadLog.recover(
            in: StorageDisk(), founding: founding, salt: 1)
        member.take(.recovered(recovered), at: now)
        return member
    }

    /// It founded its group, or began another segment, before it said that the port is taken.
    @Test(arguments: [false, true])
    func `a member that cannot listen leaves its directory as it was`(isFounded: Bool) throws {
        var member = try Self.loaded(isFounded ? try Self.established() : nil)
        guard case .startTransport? = member.nextAction() else {
            Issue.record("it does not listen first")
            return
        }
        member.couldNotStartTransport(RaftError(.transport, "the port is taken"))
        guard case .close? = member.nextAction(), !member.hasActions else {
            Issue.record("it does something before it ends")
            return
        }
        member.closed(because: nil)
        guard case .end(let error)? = member.nextAction() else {
            Issue.record("it does not end")
            return
        }
        #expect(error == RaftError(.transport, "the port is taken"))
    }

    @Test func `a member that was asked to end does not begin anew with a state that arrives`()
        throws
    {
        var member = try Self.serving()
        member.stop(at: Self.now)
        let last = LogEnd(term: Term(1), index: LogIndex(9))
        let snapshot = Snapshot(last: last, byteCount: 100, checksum: 1)
        member.take(.snapshotAdopted(snapshot, nil), at: Self.now)
        let isStopping = member.isStopping
        #expect(isStopping)
    }

    @Test func `a member that is mended takes a snapshot anew that it could not write`() throws {
        var member = try Self.loaded(try Self.established())
        let (leader, last) = (HearingReplica.ids[1], LogEnd(term: Term(1), index: LogIndex(9)))
        var mending = Mending(try Self.established(), needing: last.index, in: .zero, at: .zero)
        mending.heard(Heartbeat(term: Term(1), commit: .zero, round: 0), from: leader, at: .zero)
        member.phase = .repairing(mending)
        let snapshot = Snapshot(last: last, byteCount: 100, checksum: 1)
        let part = SnapshotPart(term: Term(1), snapshot: snapshot, offset: 0, bytes: [1, 2, 3])
        for _ in 0..<2 {
            var isTaken = false
            member.updateRepair { isTaken = !$0.take(part, from: leader, at: .zero).isEmpty }
            #expect(isTaken)
            member.take(.snapshotNotReceived(FileError("write", "a", .inputOutput)), at: Self.now)
        }
    }

    @Test
    func `a member that is mended takes the state of a new leader instead of half of another`()
        throws
    {
        let last = LogEnd(term: Term(1), index: LogIndex(9))
        var mending = Mending(HearingReplica.founding, needing: last.index, in: .zero, at: .zero)
        for number in 1...2 {
            let snapshot = Snapshot(last: last, byteCount: 100 * number, checksum: 1)
            let (leader, term) = (HearingReplica.ids[number], Term(UInt64(number)))
            mending.heard(Heartbeat(term: term, commit: .zero, round: 0), from: leader, at: .zero)
            let part = SnapshotPart(term: term, snapshot: snapshot, offset: 0, bytes: [1, 2, 3])
            let isTaken = !mending.take(part, from: leader, at: .zero).isEmpty
            #expect(isTaken)
        }
    }

    @Test func `a repair resumes its transfer if a new leader sends the same snapshot`() {
        let last = LogEnd(term: Term(1), index: LogIndex(9))
        let snapshot = Snapshot(last: last, byteCount: 100, checksum: 1)
        var mending = Mending(HearingReplica.founding, needing: last.index, in: .zero, at: .zero)
        for (number, offset) in [(1, 0), (2, 3)] {
            let (leader, term) = (HearingReplica.ids[number], Term(UInt64(number)))
            mending.heard(Heartbeat(term: term, commit: .zero, round: 0), from: leader, at: .zero)
            let part = SnapshotPart(
                term: term, snapshot: snapshot, offset: offset, bytes: [1, 2, 3])
            let isTaken = !mending.take(part, from: leader, at: .zero).isEmpty
            #expect(isTaken)
        }
    }

    @Test func `a snapshot that could not be written is not under way any more`() throws {
        var member = try Self.serving()
        member.replica?.addToSnapshot(CapturedPart(isFirst: true, bytes: { [] }, progress: .more))
        var isTaking = [member.replica?.isTakingSnapshot]
        member.take(.snapshotFailed(FileError("write", "a", .inputOutput)), at: Self.now)
        isTaking.append(member.replica?.isTakingSnapshot)
        #expect(isTaking == [true, false])
    }

    @Test func `what waits for room is tried again though nothing could be thrown away`() throws {
        var member = try Self.serving()
        member.room.lacks(.log, isReclaiming: true, at: Self.now.monotonic)
        let snapshot = Snapshot(last: .zero, byteCount: 100, checksum: 1)
        member.take(.keptOnly(snapshot, RaftError(.logDamaged, "not whole")), at: Self.now)
        let next = member.room.nextAttempt
        #expect(next == Self.now.monotonic)
    }

    @Test func `a member that is asked to end while its directory is looked at does not begin`()
        throws
    {
        let founding = try Self.established()
        var member = Member(
            NodeConfiguration(
                member: founding.identity.member, initialMembers: founding.origin.members),
            abilities: Abilities(), logOptions: WriteAheadLog.Options(), location: "there",
            random: SplitMix64(seed: 1), secret: 0)
        _ = member.nextAction()
        member.stop(at: Self.now)
        member.take(.loaded(founding, nil), at: Self.now)
        let isStopping = member.isStopping
        #expect(isStopping)
    }

    @Test func `a member that closes has nothing left to apply, whatever is committed`() throws {
        var member = try Self.loaded(try Self.established())
        while member.nextAction() != nil {}
        var founding = try Self.established()
        founding.isEstablished = false
        let (_, recovered) = try WriteAheadLog.recover(
            in: StorageDisk(), founding: founding, salt: 1)
        member.take(.recovered(recovered), at: Self.now)
        member.stop(at: Self.now)
        member.endTurn(at: Self.now)
        let hasBacklog = member.hasBacklog()
        let deadline = member.nextDeadline(at: Self.now)
        #expect(!hasBacklog && deadline == nil)
    }
}
