// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks the rows in the members' databases, and every deletion of their files.
final class DatabaseChecker: GroupPart {
    private unowned let databases: DatabaseGroup
    /// The number of the reference machine's rows after each committed entry but the last, by log index.
    private var rowCounts: [Int] = []

    init(_ databases: DatabaseGroup) {
        self.databases = databases
        super.init(databases.group)
    }

    /// The rows of the reference machine, which applies every committed entry once and never restarts.
    private var expected: [DatabaseRow] {
        (try? databases.stations.reference.applier.machine.machine.rows) ?? []
    }

    func willCommitEntry() { rowCounts.append(expected.count) }

    /// Checks that a database has the rows of the reference machine up to an entry.
    func check(_ rows: [DatabaseRow], through index: LogIndex, on member: SimulatedMember) {
        let count: Int? = rowCounts.dropFirst(Int(index.rawValue)).first
        let wanted: [DatabaseRow] = Array(expected.prefix(count ?? .max))
        guard rows != wanted else { return }
        let first: Int = zip(rows, wanted).prefix { $0 == $1 }.count
        fail(
            "every command, timer and migration takes effect exactly once in each database",
            found:
                "after entry \(index), \(member.id) has \(rows.count) rows, and from row \(first) on "
                + "\(Array(rows.dropFirst(first).prefix(2)))",
            expected: "\(wanted.count) rows, and \(Array(wanted.dropFirst(first).prefix(2)))")
    }

    /// Checks that the commands in a file that the library deletes exist elsewhere.
    func willDelete(_ file: [UInt8], from origin: DatabaseTampering.Origin, at site: DatabaseSite) {
        let rows: [DatabaseRow] = DatabaseFile.contents(of: file).records.flatMap(\.rows)
        guard let last = rows.last(where: { $0.kind == .command }) else { return }
        databases.reach(.filesReplaced)
        guard origin == .otherCluster || !hasSource(of: LogIndex(last.stamp), for: site) else {
            return
        }
        fail(
            "files that hold the only copy of a command are never deleted",
            found:
                "\(site.member.id) deletes files (\(origin)) with a command of entry \(last.stamp)",
            expected: "the member keeps them")
    }

    private func hasSource(of index: LogIndex, for site: DatabaseSite) -> Bool {
        let snapshots: SnapshotFiles = SnapshotFiles(disk: site.disk)
        let hasSnapshot: Bool = snapshots.indexes.contains {
            $0 >= index && snapshots.bytes(at: $0).map(SnapshotFiles.isIntact) == true
        }
        // Damaged files cannot be compared with the member's own log, so that log is no verified source for them.
        let hasOwnLog: Bool = site.unmounted == nil && !site.incarnation.hasReportedDamage
        return hasSnapshot
            || members.contains {
                ($0 !== site.member || hasOwnLog) && hasCommitted(index, onDiskOf: $0)
            }
    }

    /// Whether a member has synced the committed entry at an index, to its log or within a snapshot.
    func hasCommitted(_ index: LogIndex, onDiskOf member: SimulatedMember) -> Bool {
        index <= group.checks.logs.lastCommitted
            && group.checks.logs.ghosts[member.position].durable.mark(at: index)?.chain
                == group.checks.logs.committed[Int(index.rawValue)].mark.chain
    }

    /// Checks that a member whose log is missing does not begin a new one. Call it when it has read its directory.
    func loaded(by member: SimulatedMember) {
        guard databases.sites[member.position].unmounted != nil else { return }
        fail(
            "no cluster is bootstrapped beside files that may hold the only copy of a command",
            found: "\(member.id) has accepted a data directory with a database and no log",
            expected: "the member keeps the files and stops")
    }

    /// Counts the repair of files that have reported damage.
    func repairs(_ site: DatabaseSite) {
        databases.reach(.damageRepaired)
        site.incarnation.repairs += 1
        guard site.incarnation.repairs > 2 else { return }
        fail(
            "repairs have a limit",
            found: "\(site.member.id) rebuilds its files for the third time",
            expected: "the member stops")
    }
}
