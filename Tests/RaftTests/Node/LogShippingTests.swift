// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

/// Real nodes of one cluster follow those of another.
@Suite(.serialized, .timeLimit(.minutes(1))) struct LogShippingTests {
    private let groups: (source: TestGroup, standby: TestGroup)
    private let source: RunningNode
    private let standby: [RunningNode]

    init() async throws {
        groups = (try TestGroup(members: 1), try TestGroup(members: 3))
        source = try await groups.source.startAll()[0]
        standby = try await groups.standby.startAll()
        try await take(.stop())
    }

    /// Submits a step until all members have applied it.
    @discardableResult
    private func take(_ step: StandbyStep, on nodes: [RunningNode]? = nil) async throws
        -> StandbyState
    {
        let nodes = (nodes ?? standby).map(\.node)
        let count = try await nodes[0].standbyState().stepCount
        for node in nodes {
            try await waitUntil {
                for node in nodes { node.submit(step, after: count) }
                let state = try? await node.standbyState()
                return state?.stepCount == count + 1
                    && (step.action != .install || state?.copiedBytes == nil)
            }
        }
        return try await nodes[0].standbyState()
    }

    private func snapshot() async throws -> [UInt8] {
        let index = try await source.node.snapshot()
        return await withCheckedContinuation { done in
            source.node.readSnapshot(at: index, from: 0, count: 1 << 20) {
                done.resume(returning: $0 ?? [])
            }
        }
    }

    @discardableResult
    private func copy(_ file: [UInt8]) async throws -> StandbyState {
        try await take(.copy(Array(file[..<50]), isLast: false))
        return try await take(.copy(Array(file[50...]), isLast: true))
    }

    private func nextBytes(_ count: Int = 1 << 20) async throws -> [UInt8] {
        let position = try #require(await standby[0].node.standbyState().position)
        return try await source.node.ship(
            .entries(after: position.index, offset: position.offset, count: count)
        ).bytes
    }

    private func total() async throws -> Int64 {
        try await standby[1].node.read(.stale) { $0.total }
    }

    private func stop() async throws {
        for running in standby + [source] { try await running.stop() }
    }

    @Test func `a promoted standby has every command once, and recognizes retries`() async throws {
        let token = CommandToken(Array("once".utf8), window: .seconds(3600))
        _ = try await source.node.propose(1)
        try await copy(snapshot())
        try await take(.install)
        _ = try await source.node.propose(10, as: token)
        try await take(.stop(), on: [source])
        await #expect(throws: ProposalError.rejected(.malformed)) {
            try await source.node.propose(5)
        }
        while try await !take(.receive(nextBytes(40))).hasEnded {}
        try await take(.promote())
        #expect(try await standby[1].node.propose(100).output == 111)
        #expect(try await standby[2].node.propose(10, as: token).output == 11)
        try await stop()
    }

    @Test func `the old state stays until a new copy is installed, and a damaged copy is refused`()
        async throws
    {
        _ = try await source.node.propose(1)
        try await copy(source.node.ship(.snapshot(notAfter: .zero)).bytes)
        try await take(.install)
        try await take(.receive(nextBytes()))
        _ = try await source.node.propose(2)
        let file = try await snapshot()
        var damaged = file
        damaged[file.count - 15] ^= 1
        #expect(try await copy(damaged).failure?.contains("checksum") == true)
        try await take(.discard)
        try await copy(file)
        _ = try await source.node.propose(4)
        try await take(.receive(nextBytes()))
        #expect(try await total() == 1)
        try await take(.install)
        #expect(try await total() == 3)
        try await take(.receive([]))
        #expect(try await total() == 7)
        try await stop()
    }

    @Test func `a standby skips what its source has skipped, and notices a later decision`()
        async throws
    {
        try await copy(snapshot())
        var decoder = try #require(await take(.install).position)
        for amount in [1, 2] as [Int64] { _ = try await source.node.propose(amount) }
        var entries = try decoder.decode(await nextBytes())
        entries[0].skipped = [0]
        func stream(_ shipped: [ShippedEntry]) -> [UInt8] {
            shipped.reduce(into: ByteWriter()) { $1.write(to: &$0) }.bytes
        }
        let last = entries[1].entry
        let decisions = entries.map {
            ShippedEntry(
                LogEntry(
                    skipping: CommandPosition(index: $0.entry.index, offset: 0), group: .first,
                    term: last.term,
                    index: $0.entry.index + 2, time: last.time))
        }
        #expect(try await take(.receive(stream(entries + [decisions[0]]))).failure == nil)
        #expect(try await total() == 2)
        #expect(
            try await take(.receive(stream([decisions[1]]))).failure?.contains("skipped") == true)
        try await stop()
    }

    @Test func `a standby stops before a machine version that it does not run`() async throws {
        try await copy(snapshot())
        let position = try #require(await take(.install).position)
        var (versions, stream) = (ByteWriter(), ByteWriter())
        Versions(machine: 2).write(to: &versions)
        let entry = LogEntry(
            kind: .versions, group: .first, term: Term(1), index: position.index.next, time: .zero,
            commands: [versions.bytes[...]])
        ShippedEntry(entry).write(to: &stream)
        let state = try await take(.receive(stream.bytes))
        #expect(state.failure?.contains("upgrade this cluster") == true)
        #expect(state.appliedIndex == position.index)
        try await stop()
    }

    @Test func `no changed bit and no repeated entry passes the decoder`() async throws {
        _ = try await source.node.propose(1)
        let bytes = try await source.node.ship(.entries(after: .zero, offset: 0, count: 1 << 20))
            .bytes
        var decoder = ShipmentDecoder(after: .zero)
        let entries = try decoder.decode(bytes)
        #expect(entries.count == 2)
        #expect(throws: DecodingFailure.self) { try decoder.decode(bytes) }
        for bit in 0..<8 * bytes.count {
            var (damaged, decoder) = (bytes, ShipmentDecoder(after: .zero))
            damaged[bit / 8] ^= 1 << (bit % 8)
            let found = (try? decoder.decode(damaged)) ?? []
            #expect(found.count < 2 && entries.starts(with: found))
        }
        try await stop()
    }
}
