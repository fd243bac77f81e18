// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A situation that runs with durable state machines have to reach.
package enum DatabasePoint: String, CaseIterable, Sendable {
    case replayed, filesReplaced, filesSetAside, damageRepaired, repairsGivenUp, damagedFilesKept
    case applyThrewForMember, commitThrew, snapshotThrew, commandSkipped, commandThrewOnOneMember
    case allMembersThrew, blocked, crashedWhileOpening, stoppedWhileOpening
    case filesLost, staleFiles, peerFiles, foreignFilesRefused, lostLogRefused, lostMarkerRefused
    case timerFired, migrated, loneBackup
}

/// Gives each member of a group a ``SimulatedDatabase`` on its own disk, and owns their faults and checkers.
final class DatabaseGroup: GroupPart {
    typealias Machine = Durable<SimulatedDatabase>

    let stations: Machines<Machine>
    /// The members' databases, by position.
    private(set) var sites: [DatabaseSite] = []
    var random: SplitMix64
    private(set) lazy var faults: DatabaseFaults = DatabaseFaults(self)
    private(set) lazy var commands: ThrowingCommands = ThrowingCommands(self)
    private(set) lazy var checker: DatabaseChecker = DatabaseChecker(self)
    private(set) lazy var `operator`: DatabaseOperator = DatabaseOperator(self)

    init(_ cluster: SimulatedCluster<Machine>) {
        (stations, random) = (cluster.machines, cluster.group.random.split("databases"))
        super.init(cluster.group)
        sites = members.map {
            DatabaseSite(of: $0, in: self, random: random.split("site", UInt64($0.position)))
        }
        for site in sites {
            stations.environment.byPath["\(site.dataDirectory)/\(DatabaseFile.directory)"] = site
        }
    }

    func reach(_ point: DatabasePoint) {
        scheduler.log("group \(group.number): \(point)")
        world.tally.points[point.rawValue, default: 0] += 1
    }

    /// Prepares a member whose process is starting.
    func start(_ member: SimulatedMember) {
        let site: DatabaseSite = sites[member.position]
        site.tampering.take()?.perform(at: site)
        site.incarnation = DatabaseSite.Incarnation()
        (member.process.isDurable, member.process.crashes) = (true, site.recorder.start())
        member.thread = SimulatedMachineThread(at: site, stations)
        faults.started(site)
    }

    /// Takes note of a newly committed entry. Call it before the reference machine applies the entry.
    func committed(_ entry: LogEntry) {
        checker.willCommitEntry()
        commands.committed(entry)
    }
}
