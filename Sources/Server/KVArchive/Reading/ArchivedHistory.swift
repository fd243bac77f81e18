// SPDX-License-Identifier: Apache-2.0

package import KVShipping
import KVStateMachine
package import SwiftRaftObjectStore
import SwiftRaftPlatform

/// The archive of one history, as it was when this value was created.
package struct ArchivedHistory {
    package let history: History
    /// Sorted by group.
    private(set) var groups: [ArchivedGroup]
    /// True if some groups have gone on for a minute without the others.
    private var isStalled: Bool = false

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
        guard let last = ranges.last?.upperBound, lastTime > last + 60_000,
            let leading = groups.max(by: { $0.tail.end.time < $1.tail.end.time })
        else { return }
        // After an idle period, the first group to upload is far ahead for a moment. So the minute starts with that upload.
        let first: Int = try leading.firstSegment { $0.time > last + 5000 }
        let start: Int64 = try leading.folder.intactHeader(first)?.end.time ?? last
        isStalled = lastTime > start + 60_000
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
        guard let last = ranges.last?.upperBound, hasOpenGap else { return closed }
        return closed + ["gap since \(Timestamp(milliseconds: last))"]
    }

    /// The groups whose archives end well before those of the others, so that later writes cannot be restored.
    package var laggingGroups: [Int] {
        guard let last = ranges.last?.upperBound, lastTime > last + 5000 else { return [] }
        return liveGroups.filter { group($0)?.cuts.ranges.last?.upperBound ?? 0 <= last + 1 + 1000 }
            .map { Int($0) }
    }

    var hasOpenGap: Bool {
        isStalled || liveGroups.contains { group($0)?.tail.catalog.snapshots.last?.end != nil }
    }

    /// Reads every object, and returns the problems. Afterwards, ``ranges`` has only what the intact objects restore.
    package mutating func verify() throws -> [String] {
        var problems: [String] =
            ranges.isEmpty ? ["no time can be restored: a group has no snapshot or no log"] : gaps
        for (index, group) in groups.enumerated() where !hasExpired(group.folder.group) {
            groups[index].tail.catalog = try group.verify(
                progress: { _ in }, report: { text, _, _ in problems.append(text) })
        }
        return problems
    }

    /// Removes from ``ranges`` what needs a snapshot that the store lacks.
    package mutating func dropMissingSnapshots() throws {
        for index in groups.indices { try groups[index].dropMissingSnapshots() }
    }

    /// Drops from the catalogs, in memory, what no restore to `time` or later needs. The newest restorable state stays.
    /// - Returns: The time that was used.
    @discardableResult
    mutating func expire(before time: Int64) -> Int64 {
        let bound: Int64 = min(time, ranges.last?.upperBound ?? 0)
        for index in groups.indices { groups[index].tail.catalog.expire(before: bound) }
        return bound
    }

    private var liveGroups: [GroupNumber] { [.directory] + (directory?.catalog.liveGroups ?? []) }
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
