// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `Containment: applying a skipped command` {
    private struct Sum: StateMachine, Codable {
        enum Command: Codable {
            case add(Int)
            case reset
        }

        var total = 0
        init(_: Void) {}
        mutating func apply(_ command: Command, _: ApplyContext) -> Int {
            if case .add(let number) = command { total += number } else { total = 0 }
            return total
        }
    }

    /// Applies a batch as the next entry, and returns each command's error.
    private func apply(
        _ batch: ProposalBatch, to applier: inout Applier<Sum>, skipping: [UInt32] = []
    ) throws -> [ProposalError?] {
        let stream = StreamID(rawValue: 1 << 63 | 1 << 47 | applier.index.rawValue)
        let chunk = batch.stamped(stream: stream, first: 1)[0]
        let entry = LogEntry(
            kind: .commands, group: .first, term: Term(1), index: applier.index.next,
            time: ClusterTime(milliseconds: 1000), commandCount: UInt32(chunk.count),
            commands: [chunk.bytes[...]])
        let applied = try applier.apply(entry, awaiting: nil, Precautions(skipping: skipping))
        return try #require(applied).outputs.map {
            if case .refused(let error) = $0.outcome { error } else { nil }
        }
    }

    @Test func `it fails alone, and so do its retries, also after a snapshot`() throws {
        var applier = Applier<Sum>(())
        _ = try apply(ProposalBatch(.open(lifetime: .seconds(60))), to: &applier)
        let stamp = SessionStamp(session: SessionID(1), sequence: 1, acknowledgedThrough: 0)
        var batch = ProposalBatch()
        batch.append { Sum.write(command: .add(1), to: &$0) }
        batch.append(as: stamp) { Sum.write(command: .add(100), to: &$0) }
        batch.append(as: CommandToken([7], window: .seconds(60))) {
            Sum.write(command: .reset, to: &$0)
        }
        batch.append { Sum.write(command: .add(2), to: &$0) }
        let errors: [ProposalError?] = [nil, .rejected(.malformed), .rejected(.malformed), nil]
        #expect(try apply(batch, to: &applier, skipping: [1, 2]) == errors)

        var restored = try applier.restored((), sessions: SessionLimits())
        #expect(restored.skipped.map(\.description) == ["2.1", "2.2"])
        #expect(try apply(batch, to: &restored) == errors)
        #expect(restored.machine.total == 6)
    }

    @Test func `a cluster that is restored from a backup inherits no pending skip`() throws {
        var (table, writer) = (ReplicatedMetadata(sessions: SessionTable()), ByteWriter())
        table.skipped = [CommandPosition(index: LogIndex(2), offset: 1)]
        table.write(to: &writer)
        var reader = ByteReader(
            try SessionTable.forAnotherGroup(writer.bytes, in: ClusterID(high: 1, low: 2)))
        #expect(try ReplicatedMetadata(from: &reader, SessionLimits()).skipped.isEmpty)
    }

    @Test func `the default label names the case without its values`() {
        #expect(Sum.label(of: .add(42)) == CommandLabel("add"))
        #expect(Sum.label(of: .reset) == CommandLabel("reset"))
    }
}
