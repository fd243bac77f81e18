// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

/// Echoes its commands, and asks for the cached outputs when it sees a 0.
private struct Collector: StateMachine {
    var wantsCachedOutputs: Bool = false
    var taken: [CachedOutputs] = []

    init(_: Void) {}
    init(restoring reader: inout ByteReader, _: Void) throws(DecodingFailure) {}

    mutating func apply(_ command: Int64, _: ApplyContext) -> Int64 {
        if command == 0 { wantsCachedOutputs = true }
        return command
    }

    mutating func take(_ outputs: CachedOutputs) {
        wantsCachedOutputs = false
        taken.append(outputs)
    }

    static func write(_ capture: Collector, to writer: inout ByteWriter) {}
}

@Suite struct `Cached outputs` {
    @Test func `are handed over once, at the end of the entry in which the state machine asks`()
        throws
    {
        var applier: Applier<Collector> = Applier(())
        var next: UInt64 = 1
        func commit(_ fill: (inout ProposalBatch) -> Void) throws {
            var batch: ProposalBatch = ProposalBatch()
            fill(&batch)
            let count: Int = batch.count
            let chunks = batch.stamped(
                stream: StreamID(rawValue: 1 << 63 | 1 << 47 | 1), first: next)
            next += UInt64(count)
            let entry: LogEntry = LogEntry(
                kind: .commands, group: .first, term: Term(1), index: applier.index.next,
                time: ClusterTime(milliseconds: 1000), commandCount: UInt32(count),
                commands: chunks.map { $0.bytes[...] })
            _ = try applier.apply(entry, awaiting: nil)
        }
        func stamp(_ sequence: UInt64, ack: UInt64) -> SessionStamp {
            SessionStamp(session: SessionID(2), sequence: sequence, acknowledgedThrough: ack)
        }
        func value(_ output: CachedOutputs.Output) throws -> Int64 {
            var reader: ByteReader = ByteReader(output.bytes ?? [])
            return try reader.read()
        }
        for _ in 0..<2 { try commit { $0 = ProposalBatch(.open(lifetime: .seconds(60))) } }
        try commit {
            $0.append(Int64(10), as: stamp(1, ack: 0))
            $0.append(Int64(20), as: stamp(2, ack: 1))
            $0.append(Int64(30), as: CommandToken([7], window: .milliseconds(500)))
        }
        try commit {
            $0.append(Int64(0))
            $0.append(Int64(40), as: stamp(3, ack: 1))
        }
        try commit { $0.append(Int64(50), as: stamp(4, ack: 1)) }

        let taken: [CachedOutputs] = applier.machine.taken
        try #require(taken.count == 1)
        #expect(taken[0].sessions.map(\.id.rawValue) == [1, 2])
        let session: CachedOutputs.Session = taken[0].sessions[1]
        #expect(session.acknowledgedThrough == 1)
        #expect(session.outputs.map(\.sequence) == [2, 3])
        #expect(session.outputs.map(\.output.index.rawValue) == [3, 4])
        #expect(try session.outputs.map { try value($0.output) } == [20, 40])
        let token: CachedOutputs.Token = try #require(taken[0].tokens.first)
        #expect(token.bytes == [7] && token.end.milliseconds == 1500)
        #expect(try value(token.output) == 30)
    }
}
