// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import Raft
import SwiftRaftObjectStore
import Testing

@testable import KVArchive

@Suite struct ArchiveCutTests {
    /// The commands of each entry by its time. `stamp` stands for a stamp of that time.
    private typealias Log = KeyValuePairs<Int64, [String]>

    @Test func aFlushEndsAtItsEarliestEntryAndKeepsTheWritesOfThatMillisecond() throws {
        let cut: Cut = try cut(
            before: "2:2.0", [100: ["stamp", "SET a 1", "FLUSHALL"]],
            [100: ["stamp", "SET b 1"], 103: ["FLUSHALL"]])
        #expect(cut.time == 101 && cut.undecidedCount == 0)
        #expect(stops(cut) == ["1.2", "2.0"])
    }

    @Test func anEarlierFlushIsNotTakenForAPartOfTheNamedOne() throws {
        let cut: Cut = try cut(
            before: "1:2.0", [100: ["FLUSHALL"], 200: ["FLUSHALL"]],
            [101: ["FLUSHALL"], 199: ["FLUSHALL"]])
        #expect(cut.time == 200 && stops(cut) == ["2.0", "2.0"])
    }

    @Test func aFlushTenSecondsEarlierIsNotTakenForAPartOfTheNamedOne() throws {
        let cut: Cut = try cut(
            before: "1:2.0", [100: ["FLUSHALL"], 10_101: ["FLUSHALL"]],
            [102: ["FLUSHALL"], 10_103: ["FLUSHALL"]])
        #expect(cut.time == 10_102 && stops(cut) == ["2.0", "2.0"])
    }

    @Test func aGroupIsCutExactlyIfNoOtherHasCommandsInThatMillisecond() throws {
        let cut: Cut = try cut(
            before: "1:1.2", [100: ["stamp", "SET a 1", "DEL a", "SET a 2"]], [100: ["stamp"]])
        #expect(stops(cut) == ["1.2", nil] && cut.undecidedCount == 0)
    }

    @Test func commandsThatMayDependOnOmittedOnesAreOmitted() throws {
        let cut: Cut = try cut(
            before: "1:1.2", [100: ["stamp", "SET a 1", "DEL a"]],
            [100: ["SET early 1", "stamp", "SET b 1"]])
        #expect(stops(cut) == ["1.1", "1.2"] && cut.undecidedCount == 2)
    }

    @Test func retentionKeepsATrustworthySnapshotBeforeTheWindow() {
        var catalog: Catalog = Catalog()
        catalog.snapshots = [10, 20, 30, 40].map { (number: Int) in
            ArchivedSnapshot(
                start: LogPoint(sequence: number, index: .zero + number, time: Int64(number)),
                nonce: 0)
        }
        catalog.expire(before: 30)
        #expect(catalog.snapshots.map(\.start.time) == [20, 30, 40])
        catalog.skips = [
            Catalog.Skip(
                command: CommandPosition(index: LogIndex(29), offset: 0), decidedAt: LogIndex(31))
        ]
        catalog.expire(before: 35)
        #expect(catalog.snapshots.count == 3)
        catalog.expire(before: 1000)
        #expect(catalog.snapshots.map(\.start.time) == [40] && catalog.skips.isEmpty)
    }

    private func stops(_ cut: Cut) -> [String?] {
        [cut.stops[1]?.description, cut.stops[2]?.description]
    }

    /// - Parameter logs: Those of the groups from 1 on.
    private func cut(before position: String, _ logs: Log...) throws -> Cut {
        let directory: TemporaryDirectory = TemporaryDirectory()
        defer { directory.remove() }
        let store: any ObjectStore = try openObjectStore(url: "file://" + directory.path)
        try store.prepareForWriting()
        let history: History = History(cluster: "cluster", epoch: 1)
        let start: LogPoint = LogPoint(sequence: 0, index: .zero, time: 0)
        for (group, log) in zip(GroupNumber(1)..., logs) {
            var segment: Segment = Segment(
                history: history, group: group, run: start, start: start, end: start,
                catalog: Catalog())
            var (body, order): (ByteWriter, Int64) = (ByteWriter(), 0)
            for (time, commands) in log {
                segment.add(
                    TimedEntry(
                        try entry(segment.end.index.next, time, commands), advancing: &order),
                    to: &body)
            }
            let folder: GroupFolder = GroupFolder(store: store, history: history, group: group)
            try store.put(folder.key(ofSegment: 0), segment.encode(body: body.bytes))
        }
        let point: RestorePoint = .before(try #require(ArchivePosition(position)))
        return try Cut(point, in: ArchivedHistory(history, in: store))
    }

    private func entry(_ index: LogIndex, _ time: Int64, _ commands: [String]) throws
        -> ShippedEntry
    {
        var records: ByteWriter = ByteWriter()
        for (sequence, text) in zip(UInt64(1)..., commands) {
            let command: KVCommand =
                text == "stamp"
                ? OrderStamp.command(time, isHeartbeat: false)
                : try KVCommand(text.split(separator: " ").map { Array($0.utf8) })
            records.write(UInt64(1) << 47)
            records.write(sequence)
            records.write(counted: command.encoded)
        }
        return ShippedEntry(
            LogEntry(
                kind: .commands, group: .first, term: Term(1), index: index,
                time: ClusterTime(milliseconds: time),
                commandCount: UInt32(commands.count), commands: [records.bytes[...]]))
    }
}
