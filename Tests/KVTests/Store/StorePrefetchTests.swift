// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVStateMachine
@testable import Raft

/// Notes what it is shown, and when: those as negative numbers.
private struct Onlooker: StateMachine, Codable {
    nonisolated(unsafe) static var seen: [Int64] = []

    init(_: Void) {}

    func prefetch(for commands: UpcomingCommands) {
        commands.forEach { Self.seen.append(-$0.loadUnaligned(as: Int64.self)) }
    }

    mutating func apply(_ command: Int64, _: ApplyContext) -> Int64 {
        Self.seen.append(command)
        return command
    }
}

@Suite struct `Commands that are about to be applied` {
    private func entry(_ batch: ProposalBatch) -> LogEntry {
        LogEntry(
            kind: .commands, group: .first, term: Term(1), index: LogIndex(1), time: .zero,
            commandCount: UInt32(batch.count),
            commands: batch.stamped(stream: StreamID(rawValue: 1), first: 1).map { $0.bytes[...] })
    }

    @Test func `are shown to the machine once, sixteen at a time`() throws {
        var batch = ProposalBatch()
        for number in Int64(1)...20 { batch.append(number) }
        var applier = Applier<Onlooker>(())
        _ = try applier.apply(entry(batch), awaiting: nil)
        let groups: [ClosedRange<Int64>] = [1...16, 17...20]
        #expect(Onlooker.seen == groups.flatMap { $0.map(-) + $0 })
    }

    @Test func `that are cut short anywhere stop a store with an error, not with a crash`() throws {
        let sound = try KVCommand("MSET", "one", "1", "two", "2")
        var writer = ByteWriter()
        sound.write(to: &writer)
        // Up to the first value it is another sound command.
        for length in 1..<writer.bytes.count where length != 2 + 7 + 5 {
            var batch = ProposalBatch()
            batch.append(sound)
            batch.append { $0.write(raw: writer.bytes[..<length]) }
            var applier = Applier<KVStore>(())
            #expect(throws: RaftError.self) { try applier.apply(entry(batch), awaiting: nil) }
        }
    }
}
