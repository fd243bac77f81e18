// SPDX-License-Identifier: Apache-2.0

package import KVShipping
import KVStateMachine
import Raft
package import SwiftRaftObjectStore
import SwiftRaftPlatform

/// The archive of one history, as it was when this value was created.
package struct ArchivedHistory {
    package let history: History
    /// Sorted by group.
    let groups: [ArchivedGroup]

    /// The histories in a store, sorted by cluster and epoch.
    package static func all(in store: any ObjectStore) throws -> [History] {
        try store.folders(in: "").filter { $0.utf8.count == 32 && $0.allSatisfy(\.isHexDigit) }
            .flatMap { cluster in
                try store.folders(in: cluster + "/").compactMap { UInt64($0) }.sorted().map {
                    History(cluster: cluster, epoch: $0)
                }
            }
    }

    package init(
        _ history: History, in store: any ObjectStore, prefetcher: SegmentPrefetcher? = nil
    ) throws {
        self.history = history
        groups = try store.folders(in: history.prefix).compactMap { GroupNumber($0) }.sorted()
            .compactMap {
                try ArchivedGroup(
                    GroupFolder(store: store, history: history, group: $0, prefetcher: prefetcher))
            }
    }

    package var hasEnded: Bool { directory?.endsHistory == true }
    package var groupCount: Int { groups.count }
    package var snapshotCount: Int { groups.reduce(0) { $0 + $1.tail.catalog.snapshots.count } }

    /// The times to which the cluster can be restored, if no object is damaged.
    package var ranges: [ClosedRange<Int64>] {
        var cuts: RangeSet<Int64> = group(.directory)?.cuts ?? RangeSet()
        cuts.remove(contentsOf: lastTime + 2..<Int64.max)
        for lifetime in directory?.catalog.groups ?? [] {
            let end: Int64 = lifetime.until.map { $0 + 1 } ?? .max
            let needed: RangeSet<Int64> = RangeSet(min(lifetime.since + 1, end)..<end)
            cuts.subtract(needed.subtracting(group(lifetime.group)?.cuts ?? RangeSet()))
        }
        return cuts.ranges.map { $0.lowerBound...$0.upperBound - 1 }
    }

    /// Describes the times after the first range that cannot be restored.
    package var gaps: [String] {
        let ranges: [ClosedRange<Int64>] = ranges
        let closed: [String] = zip(ranges, ranges.dropFirst()).map {
            "gap from \(Timestamp(milliseconds: $0.upperBound)) to \(Timestamp(milliseconds: $1.lowerBound))"
        }
        guard let last = ranges.last?.upperBound else { return [] }
        let live: [GroupNumber] =
            directory?.catalog.groups.filter { $0.until == nil }.map(\.group) ?? []
        let awaitsSnapshot: Bool = ([.directory] + live).contains {
            group($0)?.tail.catalog.snapshots.last?.end != nil
        }
        // Some groups have gone on for a minute without the others.
        let isOpen: Bool = awaitsSnapshot || lastTime > last + 60_000
        return closed + (isOpen ? ["gap since \(Timestamp(milliseconds: last))"] : [])
    }

    /// Reads every object, and returns the problems.
    package func verify() throws -> [String] {
        var problems: [String] =
            ranges.isEmpty ? ["no time can be restored: a group has no snapshot or no log"] : gaps
        for group in groups where !hasExpired(group.folder.group) {
            try group.verify(progress: { _ in }, report: { text, _, _ in problems.append(text) })
        }
        return problems
    }

    var directory: Segment? { group(.directory)?.tail }
    var lastTime: Int64 { groups.map(\.tail.end.time).max() ?? 0 }

    func group(_ number: GroupNumber) -> ArchivedGroup? {
        groups.first { $0.folder.group == number }
    }

    /// True for a group that was removed before any time that is retained.
    func hasExpired(_ number: GroupNumber) -> Bool {
        guard number != .directory, let catalog = directory?.catalog else { return false }
        return number <= catalog.lastGroup && !catalog.groups.contains { $0.group == number }
    }

    func refusal(_ problem: String) -> ArchiveError {
        let available: [String] = ranges.map {
            "\(Timestamp(milliseconds: $0.lowerBound)) to \(Timestamp(milliseconds: $0.upperBound))"
        }
        return .refused(
            "\(problem). Available in epoch \(history.epoch): "
                + (available.isEmpty ? "nothing" : available.joined(separator: ", ")))
    }
}
