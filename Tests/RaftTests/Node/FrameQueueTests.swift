// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import SwiftRaftPlatform
import Testing

@testable import Raft
@testable import RaftTransport

private func frame(to peer: UInt64, _ channel: Frame.Channel, _ tail: [UInt8]) throws -> Frame {
    Frame(peer: try #require(MemberID(peer)), channel: channel, head: [1], tail: tail)
}

@Suite struct `Frames that wait for another thread` {
    private let entry = [UInt8](repeating: 0, count: 33 << 20)

    @Test func `a long entry is taken for every follower, and so are heartbeats`() throws {
        var posted = PostedFrames()
        for peer: UInt64 in 1...6 {
            let taken = [
                posted.add(try frame(to: peer, .bulk, [2])),
                posted.add(try frame(to: peer, .bulk, entry)),
                posted.add(try frame(to: peer, .control, [])),
            ]
            #expect(taken == [true, true, true])
        }
    }

    @Test func `a full queue drops frames until the transport has taken it`() throws {
        var posted = PostedFrames()
        let long = try frame(to: 1, .bulk, entry)
        let before = [posted.add(long), posted.add(long)]
        var taken: [Frame] = []
        posted.take(into: &taken)
        let after = posted.add(long)
        #expect(before == [true, false] && taken.count == 1 && after)
    }

    @Test func `a node that is far behind loses frames, but no connection events`() throws {
        let inbox = NodeInbox<Int>()
        let long = try frame(to: 1, .bulk, entry)
        for _ in 0..<10 { _ = inbox.add([.received(long), .disconnected(long.peer)]) }
        inbox.takeBatch()
        let frames = inbox.takenArrivals.count { if case .received = $0 { true } else { false } }
        #expect(frames == NodeInbox<Int>.arrivalLimit / entry.count + 1)
        #expect(inbox.takenArrivals.count == frames + 10)

        _ = inbox.add([.received(long)])
        inbox.takeBatch()
        #expect(inbox.takenArrivals.count == 1)
    }
}

@Suite struct `The output of a peer connection` {
    @Test(.slow, arguments: 1...4)
    func `keeps the order of short and long pieces while the socket takes them in parts`(
        seed: UInt64
    ) throws {
        let (writer, reader) = try TCP.socketPair()
        defer { for end in [writer, reader] { end.close() } }
        var random = SplitMix64(seed: seed)
        var queue = OutputQueue(limit: 64 << 20)
        var (sent, received, written): ([UInt8], [UInt8], Int) = ([], [], 0)
        func exchange() throws {
            written += try queue.write(to: Socket(writer))
            _ = try reader.read(
                appendingTo: &received, maximum: 1 + Int(random.next(below: 99_999)))
        }
        for number in 0..<200 {
            let isLong = random.next(below: 3) == 0
            let count = 1 + Int(random.next(below: isLong ? 200_000 : 3000))
            let bytes = [UInt8(number)] + [UInt8](repeating: UInt8(count % 251), count: count)
            sent += bytes
            if isLong {
                queue.append(long: bytes)
            } else {
                bytes.withUnsafeBytes { queue.append($0) }
            }
            if random.next(below: 3) == 0 { try exchange() }
            let waiting = queue.count
            #expect(waiting == sent.count - written)
        }
        for _ in 0..<10_000 where received.count < sent.count { try exchange() }
        #expect(received.elementsEqual(sent))
    }
}

@Suite struct `The output of a replica` {
    @Test func `is not empty if any one of its parts has something`() throws {
        let member = try #require(MemberID(1))
        let changes: [(inout ReplicaOutput) -> Void] = [
            { $0.frames = [Frame(peer: member, channel: .control, bytes: [1])] },
            { $0.logJobs = [LogJob(sequence: 1, hardState: HardState(), commit: .zero)] },
            { $0.readerJobs = [.removeSegments(before: 1)] },
            { $0.rejected = [(0..<1, .stopped)] },
            { $0.unknown = [0..<1] },
            { $0.readable = [1] },
            { $0.unreadable = [(1, .stopped)] },
            { $0.transfers = [(1, .success(member))] },
            { $0.memberships = [(1, .failure(.stopped))] },
            { $0.peers = [] },
            { $0.roleChanges = [RoleState(role: .follower, term: .zero, leader: nil)] },
            { $0.clockEvents = [.cleared] },
            { $0.containment = [.horizon(.zero)] },
        ]
        // Actions never leave the replica.
        let parts = Mirror(reflecting: ReplicaOutput()).children.filter { $0.label != "actions" }
        #expect(changes.count == parts.count)
        #expect(ReplicaOutput().isEmpty)
        for change in changes {
            var output = ReplicaOutput()
            change(&output)
            #expect(!output.isEmpty)
        }
    }
}
