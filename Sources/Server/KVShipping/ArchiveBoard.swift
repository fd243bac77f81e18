// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine

/// What the leader of a group says about its archive. Times are order times. The names in this file are sent between nodes.
package struct ArchiveProgress: Codable, Equatable, Sendable {
    /// The newest segment in the store.
    package struct Tail: Codable, Equatable, Sendable {
        package let sequence: Int
        package let checksum: UInt32?
        package let time: Int64

        package init(sequence: Int, checksum: UInt32?, time: Int64) {
            (self.sequence, self.checksum, self.time) = (sequence, checksum, time)
        }
    }

    package let group: GroupNumber
    /// The archives of all groups have to pass this time.
    package var lastChange: Int64 = 0
    /// The time of the newest entry that the leader has read.
    package var logged: Int64 = 0
    /// The time that the directory's archive has to reach before the group can upload; 0 if it has nothing to upload.
    package var awaited: Int64 = 0
    /// The times since the latest gap to which the group can be restored; nil if there are none.
    package var restorable: ClosedRange<Int64>?
    /// The age in milliseconds of the group's oldest change that the cluster cannot be restored to.
    package var lag: Int64 = 0
    package var tail: Tail?
    /// It changes when objects expire, and when a gap may have begun or ended.
    package var revision: Int = 0
    /// True if the group cannot wait for the upload interval.
    package var isUrgent: Bool = false
    /// True while its uploads fail.
    package var isFailing: Bool = false

    package init(group: GroupNumber) { self.group = group }

    var isValid: Bool {
        [
            lastChange, logged, awaited, lag, tail?.time, restorable?.lowerBound,
            restorable?.upperBound,
        ].allSatisfy { 0..<1 << 55 ~= $0 ?? 0 }
    }
}

/// The ``ArchiveProgress`` of all groups together.
package struct ArchiveSummary: Codable, Equatable, Sendable {
    package var lastChange: Int64 = 0
    /// The minimum over the data groups.
    package var logged: Int64 = .max
    package var awaited: Int64 = 0
    /// The newest time to which the cluster can be restored, and its lag. Both are nil while a group has no restorable time.
    package var restorableUntil: Int64?
    package var lag: Int64?
    /// The group that holds the others back.
    package var slowest: GroupNumber = .directory
    /// nil unless the directory's leader is archiving.
    package var directory: ArchiveProgress.Tail?
    package var revision: Int = 0
    package var isUrgent: Bool = false
    package var isFailing: Bool = false
}

/// Collects the progress of the groups' archives on the directory's leader, in memory.
package struct ArchiveBoard {
    private var epoch: UInt64 = 0
    /// The latest report of each group, and when it arrived, in milliseconds.
    private var reports: [GroupNumber: (progress: ArchiveProgress, at: UInt64)] = [:]

    /// Leaders report several times a second. After this long, one has stopped.
    private static var timeout: UInt64 { 2000 }

    package init() {}

    package mutating func add(_ news: [ArchiveProgress], epoch: UInt64, at now: UInt64) {
        if epoch != self.epoch { (self.epoch, reports) = (epoch, [:]) }
        for progress in news where progress.isValid { reports[progress.group] = (progress, now) }
    }

    /// - Parameter groups: Those that a restore needs. Others count for as long as they report.
    package mutating func summary(of groups: [GroupNumber], at now: UInt64) -> ArchiveSummary {
        var summary: ArchiveSummary = ArchiveSummary()
        let needed: Set<GroupNumber> = Set(groups)
        for group in reports.keys.sorted() {
            guard let (progress, at) = reports[group] else { continue }
            summary.lastChange = max(summary.lastChange, progress.lastChange)
            summary.revision &+= progress.revision
            guard now < at + Self.timeout else {
                if !needed.contains(group) { reports[group] = nil }
                continue
            }
            summary.awaited = max(summary.awaited, progress.awaited)
            summary.isUrgent = summary.isUrgent || progress.isUrgent
            summary.isFailing = summary.isFailing || progress.isFailing
            if group == .directory { summary.directory = progress.tail }
        }
        for group in groups where group != .directory {
            summary.logged = min(summary.logged, reports[group]?.progress.logged ?? 0)
        }
        var (from, until, lag): (Int64, Int64, Int64) = (0, .max, 0)
        var silent: GroupNumber?
        for group in groups {
            guard let (progress, at) = reports[group], let times = progress.restorable else {
                summary.slowest = group
                return summary
            }
            if times.upperBound < until { (until, summary.slowest) = (times.upperBound, group) }
            if now >= at + Self.timeout || progress.isFailing { silent = silent ?? group }
            from = max(from, times.lowerBound)
            lag = max(lag, progress.lag + Int64(clamping: now - min(now, at)))
        }
        summary.slowest = silent ?? summary.slowest
        if from <= until { (summary.restorableUntil, summary.lag) = (until, lag) }
        return summary
    }
}
