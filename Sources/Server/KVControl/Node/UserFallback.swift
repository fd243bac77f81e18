// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft

/// Gives the front ends the users of a local replica while this node's copy of the directory is behind.
///
/// The groups refuse requests that older users have authorized. But after a rejoin, a higher version may also belong to
/// the discarded history. A linearizable read of the directory tells the two cases apart.
final class UserFallback {
    /// Newer users that a local replica has reported, and when in milliseconds.
    private var newer: (report: GroupReport, since: UInt64)?
    /// For each group, a reported version that the directory did not have. Only looked up.
    private var discarded: [GroupNumber: UInt64] = [:]
    /// When the directory is read next, in milliseconds; nil while no version is ahead of it.
    private var nextRead: UInt64?
    private var isReading: Bool = false

    /// A directory with a majority delivers the same users sooner.
    private static var delay: UInt64 { 300 }

    /// False if neither a replica nor the front ends are ahead of the directory, and nothing is left from when they were.
    func needsReview(newestVersion: UInt64, _ member: MemberState) -> Bool {
        let stored: UInt64 = member.node.inspect { $0.definitionsVersion }
        return newestVersion > stored || member.view.usersVersion != stored || nextRead != nil
            || !discarded.isEmpty || newer?.report.users.version ?? 0 > stored
    }

    func review(_ all: [GroupReport], _ map: ClusterMap, _ member: MemberState) {
        // The replicas of a standby may not have copied the primary yet.
        guard !member.isStandby else { return newer = nil }
        for report in all where discarded[report.group] != report.users.version {
            discarded[report.group] = nil
        }
        func isCredible(_ report: GroupReport) -> Bool {
            map.group(report.group) != nil && report.users.era >= member.usersEra
                && discarded[report.group] == nil
        }
        let reports: [GroupReport] = all.filter(isCredible)
        verify(reports, member)
        if let (report, since) = newer, report.users.version > member.view.usersVersion,
            isCredible(report)
        {
            guard member.now >= since + Self.delay else { return }
            member.replaceUsers(report.users.table, version: report.users.version)
        }
        newer = reports.max { $0.users.version < $1.users.version }.map { ($0, member.now) }
    }

    private func verify(_ reports: [GroupReport], _ member: MemberState) {
        let stored: UInt64 = member.node.inspect { $0.definitionsVersion }
        let adopted: UInt64 = member.view.usersVersion
        guard adopted > stored || reports.contains(where: { $0.users.version > stored }) else {
            return nextRead = nil
        }
        guard let due = nextRead else { return nextRead = member.now + Self.delay / 3 }
        guard !isReading, member.now >= due else { return }
        (isReading, nextRead) = (true, nil)
        member.node.readOnce(.linearizable, timeout: .seconds(1)) {
            [weak self, weak member] store in
            self?.isReading = false
            let current: UInt64 = store.definitionsVersion
            for report in reports where report.users.version > current {
                self?.discarded[report.group] = report.users.version
                self?.newer = nil
            }
            if adopted > current { member?.replaceUsers(store.users, version: current) }
        } failure: { [weak self] in
            self?.isReading = false
        }
    }
}
