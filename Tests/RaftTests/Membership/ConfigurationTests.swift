// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

/// Who decides, and how members change; as values.
@Suite struct ConfigurationTests {
    private let founders = Configuration(initialMembers: (1...3).map { peer($0) })

    private static func peer(_ number: UInt64) -> Peer {
        Peer(id: id(number), address: "host-\(number):7379")
    }

    private static func id(_ number: UInt64) -> MemberID { MemberID(number) ?? .highest }

    private func id(_ number: UInt64) -> MemberID { Self.id(number) }

    private func ids(_ numbers: UInt64...) -> [MemberID] { numbers.map { id($0) } }

    private func changed(
        _ configuration: Configuration, _ changes: MembershipChange...,
        reachable: [UInt64] = [1, 2, 3]
    ) throws(MembershipError) -> Configuration {
        try configuration.changed(by: changes) { reachable.map { id($0) }.contains($0) }
    }

    @Test func `while voters are replaced it takes a majority of the old and one of the new`()
        throws
    {
        let next = try changed(
            founders, .add(address: "host-4:7379"), .add(address: "host-5:7379"),
            .remove(id(1)), .remove(id(2)))
        // Newcomers learn first, and the founders decide.
        #expect(next.voters == ids(1, 2, 3) && next.learners == ids(4, 5))
        #expect(next.quorumSatisfies { ids(1, 2).contains($0) })
        let joint = try #require(next.begun)
        #expect(joint.learners.isEmpty)
        #expect(!joint.quorumSatisfies { ids(1, 2).contains($0) })
        #expect(!joint.quorumSatisfies { ids(3, 4, 5).contains($0) })
        #expect(!joint.quorumSatisfies { ids(1, 4, 5).contains($0) })
        #expect(joint.quorumSatisfies { ids(1, 2, 4, 5).contains($0) })
        #expect(joint.quorumSatisfies { ids(2, 3, 4).contains($0) })
        let reached: [UInt64: Int] = [1: 9, 2: 7, 3: 5, 4: 3, 5: 1]
        #expect(joint.reachedByQuorum { reached[UInt64($0.rawValue)] ?? 0 } == 3)
        let last = try #require(joint.completed)
        #expect(last.members.map(\.id) == ids(3, 4, 5) && last.voters == ids(3, 4, 5))
        #expect(last.change == nil && last.begun == nil && last.completed == nil)
    }

    @Test(arguments: 1...5)
    func `a majority has reached the middle value, whichever voter has which`(count: Int) {
        let configuration = Configuration(initialMembers: (1...UInt64(count)).map { Self.peer($0) })
        for digits in 0..<1 << (2 * count) {
            let values = (0..<count).map { digits >> (2 * $0) & 3 }
            let reached = configuration.reachedByQuorum { values[Int($0.rawValue) - 1] }
            #expect(reached == values.sorted()[(count - 1) / 2], "\(values)")
        }
    }

    @Test func `promoting a voter whose demotion is pending cancels the demotion`() throws {
        let pending = try changed(founders, .demote(id(3)))
        #expect(pending.change?.isJoint == false)
        #expect(try changed(pending, .promote(id(3))) == founders)
    }

    @Test func `the limit on voters counts those whose demotion is pending`() throws {
        let nine = Configuration(initialMembers: (1...9).map { Self.peer($0) })
        let pending = try changed(nine, .demote(id(9)))
        #expect(throws: MembershipError.tooMany) { try changed(pending, .add(address: "new:1")) }
    }

    @Test func `no id is given out twice`() throws {
        let more = try changed(founders, .add(address: "new:1", isLearner: true))
        let less = try changed(more, .remove(id(4)))
        #expect(less.members.map(\.id) == ids(1, 2, 3))
        #expect(try changed(less, .add(address: "new:1", isLearner: true)).learners == ids(5))
    }

    @Test func `what waits for a newcomer can be given up, or become more`() throws {
        let one = try changed(founders, .add(address: "new:1"))
        #expect(one.change == nil && one.joining == ids(4) && one.standing(of: id(4)) == .joining)
        #expect(try changed(one, .remove(id(4))).joining.isEmpty)
        #expect(try changed(one, .demote(id(4))).joining.isEmpty)
        #expect(try changed(one, .add(address: "new:2")).joining == ids(4, 5))
        let joint = one.giving(votesTo: ids(4))
        #expect(!joint.quorumSatisfies { ids(1, 2).contains($0) })
        #expect(joint.completed?.voters == ids(1, 2, 3, 4))
    }

    @Test func `a newcomer waits on for its vote when another one has got its own`() throws {
        let both = try changed(founders, .add(address: "new:1"), .add(address: "new:2"))
        let next = try #require(both.giving(votesTo: ids(4)).completed)
        #expect(next.voters == ids(1, 2, 3, 4) && next.joining == ids(5))
    }

    @Test func `who never comes keeps nobody from leaving, unless it is to take its place`() throws
    {
        let one = try changed(founders, .add(address: "new:1"))
        let next = try changed(one, .remove(id(3)))
        #expect(next.change?.voters == ids(1, 2) && next.joining == ids(4))
        let swap = try changed(founders, .add(address: "new:1"), .remove(id(3)))
        #expect(swap.change?.voters == ids(1, 2, 4) && swap.joining.isEmpty)
        #expect(throws: MembershipError.noVoterLeft) {
            try changed(one, .remove(id(1)), .remove(id(2)), .remove(id(3)))
        }
    }

    @Test func `who is started at the address of one that is gone takes its place`() throws {
        let next = try changed(founders, .add(address: "host-3:7379"), reachable: [1, 2])
        #expect(next.change?.voters == ids(1, 2) && next.joining == ids(4))
        let learning = try changed(founders, .demote(id(3)))
        let last = try #require(learning.begun?.completed)
        let replaced = try changed(last, .add(address: "host-3:7379"), reachable: [1, 2])
        #expect(replaced.learners == ids(4), "who had no vote leaves none")
        #expect(throws: MembershipError.addressInUse("host-3:7379", by: id(3))) {
            try changed(founders, .add(address: "host-3:7379"))
        }
    }

    @Test func `what no group can become is refused`() {
        for address in ["", String(repeating: "a", count: 256)] {
            #expect(throws: MembershipError.unusableAddress) {
                try changed(founders, .add(address: address))
            }
            #expect(throws: MembershipError.unusableAddress) {
                try changed(founders, .move(id(2), to: address))
            }
        }
        #expect(throws: MembershipError.unknownMember(id(7), among: ids(1, 2, 3))) {
            try changed(founders, .remove(id(7)))
        }
        #expect(throws: MembershipError.noVoterLeft) {
            try changed(founders, .remove(id(1)), .demote(id(2)), .remove(id(3)))
        }
        #expect(throws: MembershipError.votesAlready(id(2))) {
            try changed(founders, .promote(id(2)))
        }
        #expect(throws: MembershipError.tooMany) {
            try founders.changed(by: (1...7).map { .add(address: "new:\($0)") }) { _ in true }
        }
    }

    @Test func `it is read back as it was written, and nothing else is`() throws {
        let joint = try #require(
            try changed(founders, .add(address: "new:1"), .remove(id(1))).begun)
        var writer = ByteWriter()
        joint.write(to: &writer)
        var reader = ByteReader(writer.bytes)
        #expect(try Configuration(from: &reader) == joint)
        #expect(reader.remaining == 0)
        let strange = Configuration(members: [Self.peer(1)], voters: ids(2))
        writer = ByteWriter()
        strange.write(to: &writer)
        #expect(throws: DecodingFailure.self) {
            var reader = ByteReader(writer.bytes)
            _ = try Configuration(from: &reader)
        }
    }

    @Test func `a history gives back what was truncated, and forgets what nobody asks for`() throws
    {
        var history = ConfigurationHistory(.init(index: .zero, configuration: founders))
        let second = try changed(founders, .add(address: "new:1", isLearner: true))
        let third = try changed(second, .remove(id(4)))
        history.append(second, at: LogIndex(5))
        history.append(third, at: LogIndex(9))
        #expect(history.step(at: LogIndex(8)).configuration == second)
        history.truncate(from: LogIndex(9))
        #expect(history.newest.configuration == second)
        history.append(third, at: LogIndex(9))
        history.compact(through: LogIndex(6))
        #expect(history.step(at: LogIndex(6)).configuration == second)
        #expect(history.step(at: LogIndex(1)).configuration == second)
        history.compact(through: LogIndex(9))
        history.truncate(from: LogIndex(9))
        #expect(history.newest.configuration == third)
    }
}
