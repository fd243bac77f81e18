// SPDX-License-Identifier: Apache-2.0

internal import KVShipping
internal import KVStateMachine
internal import Raft
internal import SwiftRaftAdmin
internal import SwiftRaftPlatform

/// The current states of both clusters, and how they got there from the fork: the last state that they shared.
struct Divergence {
    let old: ReplayedCluster
    let new: ReplayedCluster
    let oldJournal: Journal
    let newJournal: Journal
    /// Why ``oldJournal`` may lack changes; nil if it is complete.
    private(set) var gap: String?
    /// The state at the fork, if only ``newJournal`` is incomplete.
    private(set) var base: ReplayedCluster?
    /// False if a move or a transaction of the old primary is only half applied.
    let isOldSettled: Bool
    /// The users, functions and indexes at the fork, or those of the new primary if there is a ``gap``.
    private(set) var baseDefinitions: DefinitionList
    /// The time that the new primary's clients see, minus this machine's monotonic clock, in milliseconds. The old
    /// primary's deadlines are valid as long as it stays the same.
    private(set) var timeOrigin: Int64?

    init(old oldSide: Rejoin.Side, new newSide: Rejoin.Side, scratch: Folder, memoryBytes: Int)
        throws
    {
        let forks: Forks = try Forks(of: newSide, from: oldSide.description)
        let groupCount: Int =
            2 * oldSide.description.layout.groups.count + newSide.description.layout.groups.count
        let share: Int = max(1 << 20, memoryBytes / max(1, groupCount))
        old = try Self.load(oldSide, at: forks.old, scratch, share)
        let baseMap: ClusterMap? = old.directory.inspect { $0.sourceMap }
        gap = forks.problem ?? Self.gap(in: old, after: forks.old)
        baseDefinitions = try DefinitionList(of: old)
        let shared: Set<TransactionID> = gap == nil ? Set(old.decisions.map(\.id)) : []
        oldJournal = Journal(shared: shared)
        try Self.replay(old, into: oldJournal)
        isOldSettled = try old.finishOpenWork()
        if oldJournal.hasGap {
            gap = gap ?? "one of its log entries has changed too many keys to list"
        }
        if !isOldSettled { gap = gap ?? "it has a move or a transaction that cannot be completed" }
        gap = gap ?? Self.removedGroup(of: old, since: baseMap)

        (new, newJournal) = try Self.replay(afterCompleting: shared) {
            try Self.load(newSide, at: forks.new, scratch, share)
        }
        guard new.locateSlots() else {
            throw Complaint(
                "slots are moving on the new primary: repeat the command when kvcli group status shows no plan",
                .failure)
        }
        for group in old.groups + new.groups { group.journal = nil }
        var leads: [GroupNumber: Int64] = [:]
        let newLead: Int64 = new.directory.inspect { $0.clockSetting.lead }
        timeOrigin = try Self.storeOrigin(of: .directory, at: newSide).map { $0 - newLead }
        for group in old.groups.map(\.download.group) {
            guard let timeOrigin, let own = try Self.storeOrigin(of: group, at: oldSide) else {
                continue
            }
            leads[group] = own - timeOrigin
        }
        try old.convertDeadlines(by: leads)
        if gap != nil {
            baseDefinitions = try DefinitionList(of: new)
        } else if newJournal.hasGap || Self.gap(in: new, after: forks.new) != nil
            || Self.removedGroup(of: new, since: baseMap) != nil
        {
            let groups: [ReplayedGroup] = try old.groups.map {
                try ReplayedGroup($0.download, memoryBytes: share)
            }
            for group in groups { try group.advance(to: forks.old[group.download.group] ?? .zero) }
            base = ReplayedCluster(groups)
            _ = try base?.finishOpenWork()
            try base?.convertDeadlines(by: leads)
        }
    }

    /// The time of a group's store minus this machine's monotonic clock. Releases before 0.5.0 do not tell.
    private static func storeOrigin(of group: GroupNumber, at side: Rejoin.Side) throws -> Int64? {
        try side.link.header(of: group, in: side.description.cluster).storeTime.flatMap {
            0..<1 << 52 ~= $0 ? $0 - Int64(SystemClock.monotonicNanoseconds() / 1_000_000) : nil
        }
    }

    /// Replays each group up to its fork. A group without one was created later.
    private static func load(
        _ side: Rejoin.Side, at forks: [GroupNumber: LogIndex], _ scratch: Folder,
        _ memoryBytes: Int
    ) throws -> ReplayedCluster {
        let downloader: HistoryDownloader = HistoryDownloader(
            link: side.link, cluster: side.description.cluster, scratch: scratch)
        // All downloads come first, so that they are close in time.
        let downloads: [GroupDownload] = try
            ([.directory] + side.description.layout.groups.dropFirst()).map {
                try downloader.download($0, from: forks[$0] ?? .zero)
            }
        return ReplayedCluster(
            try downloads.map { download in
                do {
                    let group: ReplayedGroup = try ReplayedGroup(download, memoryBytes: memoryBytes)
                    try group.advance(to: forks[download.group] ?? .zero)
                    return group
                } catch let error as RaftError where error.code == .undecodableEntry {
                    // The log installs a standby's copy, so only a later snapshot can be replayed.
                    return try ReplayedGroup(
                        downloader.download(download.group, from: LogIndex(.max)),
                        memoryBytes: memoryBytes)
                }
            })
    }

    /// Waits until the new primary has completed the transactions that it inherited. That changes
    /// the revisions of their keys, which a merge would take for a client's write.
    private static func replay(
        afterCompleting shared: Set<TransactionID>, load: () throws -> ReplayedCluster
    ) throws -> (ReplayedCluster, Journal) {
        for _ in 0..<20 {
            let cluster: ReplayedCluster = try load()
            let journal: Journal = Journal(shared: shared)
            try replay(cluster, into: journal)
            guard shared.contains(where: cluster.holdsLocks) else { return (cluster, journal) }
            for group in cluster.groups { group.download.folder.remove() }
            Thread.pause(milliseconds: 500)
        }
        throw Complaint(
            "the new primary is still completing transactions from before its promotion: repeat the command later",
            .failure)
    }

    private static func replay(_ cluster: ReplayedCluster, into journal: Journal) throws {
        for group in cluster.groups {
            group.journal = journal
            try group.advance(to: group.download.end)
        }
    }

    private static func gap(in cluster: ReplayedCluster, after forks: [GroupNumber: LogIndex])
        -> String?
    {
        cluster.groups.map(\.download).first { $0.start > forks[$0.group] ?? .zero }.map {
            "it has compacted the log of group \($0.group) since the last shipped entry"
        }
    }

    private static func removedGroup(of cluster: ReplayedCluster, since base: ClusterMap?)
        -> String?
    {
        let last: GroupNumber = cluster.directory.inspect { $0.sourceMap?.lastGroup } ?? 0
        let needed: [GroupNumber] =
            GroupLayout(base).groups + (0...last).filter { $0 > base?.lastGroup ?? 0 }
        return needed.first { id in !cluster.groups.contains { $0.download.group == id } }.map {
            "it has removed group \($0) with its log"
        }
    }
}

/// The fork as an index in each group's log, on both sides.
private struct Forks {
    private(set) var old: [GroupNumber: LogIndex] = [:]
    private(set) var new: [GroupNumber: LogIndex] = [:]
    /// Why the fork is unknown. The indexes then stand for the ends of the logs.
    private(set) var problem: String?

    init(of primary: Rejoin.Side, from source: ClusterDescription) throws {
        let own: ClusterDescription = primary.description
        if own.record.parent != source.history {
            problem = "the new primary was not promoted from its current history"
        }
        for group in own.record.promotion?.groups ?? [.directory] where problem == nil {
            guard own.layout.groups.contains(group),
                let fork = try primary.link.header(of: group, in: own.cluster).fork,
                fork.epoch == own.record.epoch, let index = fork.sourceIndex
            else {
                problem = "the new primary no longer knows the last shipped entry of group \(group)"
                break
            }
            (old[group], new[group]) = (index, fork.ownIndex)
        }
        guard problem != nil else { return }
        for group in own.layout.groups + source.layout.groups {
            (old[group], new[group]) = (LogIndex(.max), LogIndex(.max))
        }
    }
}
