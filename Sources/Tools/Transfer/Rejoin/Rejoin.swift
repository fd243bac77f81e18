// SPDX-License-Identifier: Apache-2.0

package import KVShipping
internal import SwiftRaftAdmin
internal import SwiftRaftPlatform

/// Saves what an old primary has changed since its last shipped entry, and merges it into the new primary.
package enum Rejoin {
    package struct Options: Equatable, Sendable {
        package var isDryRun: Bool = false
        package var merges: Bool = false
        package var prefersNewest: Bool = false
        /// Empty for all keys.
        package var prefixes: [[UInt8]] = []
        /// The directory in which each run creates its own folder.
        package var output: String = "."
        /// The memory for values. The others go to scratch files.
        package var memoryBytes: Int = 1 << 30

        package init() {}
    }

    package struct Side {
        let link: RegionLink
        package let description: ClusterDescription

        package init(_ link: RegionLink) throws {
            (self.link, description) = (link, try link.describe())
        }
    }

    package struct Summary {
        package let folder: String
        package let counts: [Decision: Int]
        package let warnings: [String]
        package var mergedCount: Int = 0
        /// The keys that were chosen for the merge, but refused by the new primary.
        package var refusedCount: Int = 0
    }

    /// - Parameter saved: Called when all files are durable, before the merge.
    package static func reconcile(
        old: Side, new: Side, _ options: Options, saved: (Summary) -> Void
    ) throws -> Summary {
        let time: String = String(
            "\(Timestamp(milliseconds: try new.link.header(of: 0, in: new.description.cluster).time))"
                .prefix(19).filter { $0 != ":" && $0 != "-" })
        let folder: Folder = try Folder(in: options.output, prefix: "rejoin-\(time)Z")
        let scratch: Folder = try Folder(in: folder.path, prefix: "scratch")
        defer {
            scratch.remove()
            // It succeeds only if nothing was saved.
            try? Files.removeDirectory(folder.path)
        }
        let divergence: Divergence = try Divergence(
            old: old, new: new, scratch: scratch, memoryBytes: options.memoryBytes)
        let units: [MergeUnit] = try MergePlanner(divergence, options).plan()
        let warnings: [String] = warnings(
            divergence, isLive: old.description.record.phase == .primary)
        let report: ReportWriter = try ReportWriter(divergence, in: folder)
        try report.write(
            units,
            heading: [
                "Changes of the old primary after its last shipped entry"
                    + (options.isDryRun ? " (dry run)" : ""),
                "Old primary: \(old.description.history)",
                "New primary: \(new.description.history)",
            ] + warnings)
        if !options.isDryRun { try saveFinalState(divergence, in: folder) }
        var summary: Summary = Summary(
            folder: folder.path, counts: report.counts, warnings: warnings)
        saved(summary)
        guard options.merges else { return summary }
        if let obstacle = try divergence.gap ?? shardingObstacle(units, new) {
            throw Complaint(
                "cannot merge the old primary's changes, because \(obstacle). It still has its data. Read \(folder["report.txt"]), and repeat the command without --merge",
                .failure)
        }
        guard !options.isDryRun else { return summary }
        let chosen: [MergeUnit] = units.filter { $0.decision == .merge }
        try RDBFiles.save(chosen.flatMap(\.keys), of: divergence.new, to: folder["replaced.rdb"])
        let merger: Merger = try Merger(divergence, into: new.link, resultPath: folder["merge.txt"])
        try merger.merge(chosen)
        (summary.mergedCount, summary.refusedCount) = (merger.mergedCount, merger.refusedCount)
        return summary
    }

    private static func shardingObstacle(_ units: [MergeUnit], _ new: Side) throws -> String? {
        try new.description.layout.isSharded
            && units.contains { $0.decision == .merge && $0.keys.last?.database != 0 }
            && new.link.connect().call(["SELECT".word, 1.word]).errorText != nil
            ? "it uses several databases, and the sharded new primary refuses SELECT: upgrade all of its nodes"
            : nil
    }

    private static func saveFinalState(_ divergence: Divergence, in folder: Folder) throws {
        let backups: [Folder] = try divergence.old.groups.map { try $0.writeBackup() }
        try RDBFiles.convert(backups, to: folder["old-primary.rdb"])
        guard !divergence.isOldSettled else { return }
        for (group, backup) in zip(divergence.old.groups, backups) {
            try Files.rename(backup["backup"], to: folder["group-\(group.download.group).snapshot"])
        }
        try Files.syncDirectory(folder.path)
    }

    private static func warnings(_ divergence: Divergence, isLive: Bool) -> [String] {
        [
            isLive ? "The old primary still takes writes, so this report is preliminary." : nil,
            divergence.gap.map {
                "The old primary's changes cannot be told apart, because \($0). The report lists every difference between the clusters."
            },
            divergence.base.map { _ in
                "The new primary's log is incomplete. Its keys were compared with the last shipped state, and it wins all conflicts. Keys that it lacks are not merged, because it may have deleted them: they are in changes.rdb."
            },
            divergence.isOldSettled
                ? nil
                : "The old primary has an unfinished move or transaction. A rejoin saves the missing part only in the files group-N.snapshot.",
        ].compactMap(\.self)
    }
}
