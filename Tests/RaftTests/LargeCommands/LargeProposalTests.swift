// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

/// The counter's commands have 8 bytes, so with these limits each travels in three parts.
@Suite(.timeLimit(.minutes(1))) struct LargeProposalTests {
    private func start(members: Int = 1, largeCommandBytes: Int = 100) async throws -> [RunningNode]
    {
        var group = try TestGroup(members: members)
        group.commandLimits = (3, largeCommandBytes)
        return try await group.startAll()
    }

    private func encoded(_ number: Int64) -> ByteReader {
        var writer = ByteWriter([1, 2, 3])
        writer.write(number)
        return ByteReader(writer.bytes, in: 3..<11)
    }

    private func submit(_ batch: ProposalBatch, to node: RaftNode<Counter>) async
        -> Result<Applied<Int64>, ProposalError>
    {
        await withCheckedContinuation { caller in
            node.submit(batch) { caller.resume(returning: $0[0].result) }
        }
    }

    @Test func `every member can propose a command that is larger than an entry`() async throws {
        let nodes = try await start(members: 3)
        var total: Int64 = 0
        for running in nodes {
            total += 0x0102_0304_0506_0708
            #expect(try await running.node.propose(0x0102_0304_0506_0708).output == total)
        }
        for running in nodes { try await running.stop() }
    }

    @Test func `a large command with a token takes effect once`() async throws {
        let running = try await start()[0]
        let token = CommandToken(Array("once".utf8))
        let first = try await running.node.propose(5, as: token)
        let again = await submit(ProposalBatch(sharing: encoded(5), as: token), to: running.node)
        #expect(again.output == 5 && again.index == first.index.rawValue)
        #expect(try await running.node.read { $0.total } == 5)
        try await running.stop()
    }

    @Test func `consumers of applied commands get a large command whole`() async throws {
        let running = try await start()[0]
        var commands = try await running.node.appliedCommands().makeAsyncIterator()
        _ = try await running.node.propose(0x0102_0304_0506_0708)
        #expect(try await commands.next()?.command == 0x0102_0304_0506_0708)
        try await running.stop()
    }

    @Test func `a large command is rejected unless it is allowed, alone and valid`() async throws {
        let plain = try await start(largeCommandBytes: 7)[0]
        let alone = ProposalBatch(sharing: encoded(5))
        #expect(await submit(alone, to: plain.node).error == .rejected(.tooLarge))
        try await plain.stop()

        let running = try await start()[0]
        var two = alone
        two.append(Int64(1))
        #expect(await submit(two, to: running.node).error == .rejected(.tooLarge))
        let broken = ProposalBatch(sharing: ByteReader([1, 2, 3, 4, 5]))
        #expect(await submit(broken, to: running.node).error == .rejected(.malformed))
        #expect(await submit(alone, to: running.node).output == 5)
        try await running.stop()
    }

    @Test func `after a large command is skipped, its plain repeats are banned for a minute`() {
        var filter = ProposalFilter()
        filter.ban(largeCommandsNamed: "put", at: .zero)
        func isBanned(_ name: String, _ form: CommandHead.Form, after seconds: UInt64) -> Bool {
            filter.bans(
                LargeCommand(form: form, identity: [], bytes: encoded(1)), CommandLabel(name),
                at: .zero + .seconds(seconds))
        }
        #expect(isBanned("put", .plain, after: 59))
        #expect(!isBanned("put", .plain, after: 60))
        #expect(!isBanned("put", .ofToken, after: 0))
        #expect(!isBanned("get", .plain, after: 0))
    }

    @Test func `checksums combine across a value of 512 MiB`() {
        // Appending zeros in one step and in two must agree. A second checksum of 0 leaves only that shift.
        let whole = CRC32C.checksum(0x1234_5678, followedBy: 0, count: 512 << 20)
        var stepwise: UInt32 = 0x1234_5678
        for _ in 0..<4 { stepwise = CRC32C.checksum(stepwise, followedBy: 0, count: 128 << 20) }
        #expect(whole == stepwise)
    }

    @Test func `a shared command that fits an entry is encoded like any other`() throws {
        let stamp = SessionStamp(session: SessionID(4), sequence: 2, acknowledgedThrough: 1)
        var copied = ProposalBatch()
        copied.append(Int64(5), as: stamp)
        let shared = ProposalBatch(sharing: encoded(5), as: stamp)
        #expect(shared.byteCount == copied.byteCount)
        #expect(shared.longestCommand == copied.longestCommand)
        let stream = SessionMember.stream(1, 1)
        #expect(
            shared.stamped(stream: stream, first: 9).map(\.bytes)
                == copied.stamped(stream: stream, first: 9).map(\.bytes))
    }
}
