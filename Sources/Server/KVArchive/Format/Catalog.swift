// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import Raft

/// A place in a group's archive. The names in this file are part of the archive format.
struct LogPoint: Codable, Equatable, Sendable {
    /// The number of a segment.
    var sequence: Int
    var index: LogIndex
    /// The order time at that index.
    var time: Int64

    var isValid: Bool {
        0..<1_000_000_000_000 ~= sequence && 0..<1 << 54 ~= time && index.rawValue < 1 << 62
    }
}

struct ArchivedSnapshot: Codable, Equatable, Sendable {
    /// Its last entry. No later entry is in a segment before this one.
    var start: LogPoint
    /// The end of the log that follows it, if there is a gap after that.
    var end: LogPoint?
    /// Tells the uploads of different leaders apart.
    let nonce: UInt64
    var bytes: Int = 0
    /// The last four bytes of the file.
    var checksum: [UInt8] = []
}

/// What a group's archive holds. Every segment has a copy, so the newest one describes all.
struct Catalog: Codable, Equatable, Sendable {
    /// The order times outside which a data group certainly has no data.
    struct Lifetime: Codable, Equatable, Sendable {
        let group: GroupNumber
        let since: Int64
        var until: Int64?
    }

    struct Skip: Codable, Equatable, Sendable {
        let command: CommandPosition
        let decidedAt: LogIndex
    }

    /// Oldest first.
    var snapshots: [ArchivedSnapshot] = []
    var skips: [Skip] = []
    /// Only the directory records the groups.
    var groups: [Lifetime] = []
    var lastGroup: GroupNumber = 0

    private static var maximumSnapshots: Int { 1024 }

    var gapCount: Int { Set(snapshots.compactMap(\.end?.sequence)).count }

    /// The newest snapshot, unless a gap follows it.
    var currentSnapshot: ArchivedSnapshot? { snapshots.last { $0.end == nil } }

    /// The data groups that may have data now.
    var liveGroups: [GroupNumber] { groups.filter { $0.until == nil }.map(\.group) }

    var isValid: Bool {
        snapshots.allSatisfy { $0.start.isValid && $0.end?.isValid != false && $0.bytes >= 0 }
            && groups.allSatisfy { 0..<1 << 54 ~= $0.since && 0..<1 << 54 ~= $0.until ?? 0 }
    }

    mutating func noteGap(after end: LogPoint) {
        for index in snapshots.indices where snapshots[index].end == nil {
            snapshots[index].end = end
        }
    }

    /// Ends the log of each snapshot before segments that cannot be read.
    /// - Parameter end: The end of the segment before them, if that is intact.
    mutating func noteLoss(of segments: Range<Int>, after end: LogPoint?) {
        snapshots = snapshots.compactMap { snapshot in
            guard snapshot.start.sequence < segments.upperBound,
                snapshot.end?.sequence ?? .max >= segments.lowerBound
            else { return snapshot }
            guard let end, snapshot.start.sequence < segments.lowerBound else { return nil }
            var shorter: ArchivedSnapshot = snapshot
            shorter.end = end
            return shorter
        }
    }

    /// Records the changes of the layout, which have happened between two order times.
    mutating func note(_ layout: GroupLayout, since: Int64, until: Int64) {
        while lastGroup < layout.lastGroup {
            lastGroup += 1
            groups.append(Lifetime(group: lastGroup, since: since))
        }
        for (index, lifetime) in groups.enumerated() {
            groups[index].until =
                layout.groups.contains(lifetime.group) ? nil : lifetime.until ?? until
        }
        for group in layout.groups.dropFirst() where !groups.contains(where: { $0.group == group })
        {
            groups.append(Lifetime(group: group, since: since))
        }
    }

    /// Drops what no restore to `time` or later needs.
    mutating func expire(before time: Int64) {
        let needed: Int = snapshots.lastIndex { $0.start.time < time && !mayMissSkip($0) } ?? 0
        snapshots.removeFirst(max(needed, snapshots.count - Self.maximumSnapshots))
        guard let oldest = snapshots.first?.start else { return }
        skips.removeAll { $0.decidedAt <= oldest.index }
        // An empty group goes on for 10 seconds.
        groups.removeAll { $0.until ?? .max < min(oldest.time, time - 12_000) }
    }

    /// True if the snapshot may include a command that the cluster decided later to skip.
    func mayMissSkip(_ snapshot: ArchivedSnapshot) -> Bool {
        skips.contains {
            $0.command.index <= snapshot.start.index && snapshot.start.index < $0.decidedAt
        }
    }
}
