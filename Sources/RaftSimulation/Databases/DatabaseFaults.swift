// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Injects the faults of a group's databases, beside the schedule of other faults.
final class DatabaseFaults: GroupPart {
    private enum Kind: CaseIterable {
        case error, snapshotError, damage, badDisk, block, throwingCommand, interruption, upgrade
        case lostFiles, lostMarker, lostLog, staleFiles, peerFiles, foreignFiles
    }

    /// A fault that hits within the next attempt to open or restore a database.
    enum Interruption {
        case crash(CrashKind)
        case diskError(SimulatedDisk.Operation)
    }

    private unowned let databases: DatabaseGroup
    private var random: SplitMix64
    private var kinds: [Kind] = []
    /// The longest time between two faults, in milliseconds.
    private var spacing: UInt64 = 0

    init(_ databases: DatabaseGroup) {
        (self.databases, random) = (databases, databases.random.split("faults"))
        super.init(databases.group)
        kinds = Kind.allCases.filter { _ in random.below(2) == 0 }
        spacing = UInt64(world.groups.count) * (500 << random.next(below: 3))
    }

    /// Injects faults until the run settles.
    func start() {
        scheduler.after(.milliseconds(random.next(below: spacing))) { [unowned self] in
            guard !world.isSettling else { return }
            let leader: DatabaseSite? = group.leader.map { databases.sites[$0.position] }
            if let kind = random.pick(kinds),
                let site = random.pick(databases.sites + (leader.map { [$0] } ?? []))
            {
                scheduler.log("fault in group \(group.number): \(kind) on \(site.member.id)")
                world.tally.faultCount += 1
                strike(site, with: kind)
            }
            for site in databases.sites where site.origin != .otherCluster {
                guard site.oldCopy == nil || random.below(4) == 0 else { continue }
                site.oldCopy = DatabaseTampering.completeFile(at: site)
            }
            start()
        }
    }

    private func strike(_ site: DatabaseSite, with kind: Kind) {
        switch kind {
        case .error:
            site.errors += random.pick(DatabaseSite.Call.allCases + [.apply]).map { [$0] } ?? []
        case .snapshotError:
            site.errors.append(random.below(2) == 0 ? .snapshot : .snapshotPart)
            guard site.member.isServing else { break }
            site.member.replica?.wantSnapshot()
            group.loops.wake(site.member)
        case .damage:
            guard DatabaseTampering.completeFile(at: site) != nil else { break }
            site.damage = random.pick([
                .open, .metadata, .apply, .advance, .commit, .snapshotPart, .query,
            ])
        case .badDisk: (site.damage, site.laterDamage) = (.apply, 3)
        case .block:
            databases.reach(.blocked)
            let limit: UInt64 = random.below(4) == 0 ? 7000 : 1500
            site.blockedUntil = now + .milliseconds(random.next(below: limit))
        case .throwingCommand:
            let causes: [ThrowingCommands.Cause] = [.command, .allMembers, .member(site.member.id)]
            databases.commands.planned = random.pick(members.count > 1 ? causes : causes.dropLast())
        case .interruption:
            let operation: SimulatedDisk.Operation? = random.pick([
                .list, .list, .read, .write, .sync, .rename, .remove, .syncDirectory,
            ])
            site.interruption =
                random.below(2) == 0 ? operation.map { .diskError($0) } : .crash(drawCrash())
            restart(site, after: random.below(3) == 0 ? nil : .loseFiles)
        case .upgrade:
            if random.below(3) == 0 { site.errors.append(.migrate) }
            for host in world.primary.members {
                _ = world.primary.upgrades.upgrade(
                    host, by: 1, downFor: .milliseconds(1 + random.next(below: 100)))
            }
        case .lostFiles: restart(site, after: .loseFiles)
        case .lostMarker: restart(site, after: .loseMarker)
        case .lostLog: restart(site, after: .loseLog)
        case .staleFiles: restart(site, after: site.oldCopy.map { .replaceFile($0, .own) })
        case .peerFiles:
            let peers: [DatabaseSite] = databases.sites.filter {
                $0 !== site && $0.origin != .otherCluster
            }
            let file: [UInt8]? = random.pick(peers).flatMap(DatabaseTampering.completeFile)
            restart(site, after: file.map { .replaceFile($0, .otherMember) })
        case .foreignFiles: restart(site, after: .replaceFile(foreignFile, .otherCluster))
        }
    }

    private lazy var foreignFile: [UInt8] = DatabaseRun.fileOfNewCluster(seed: random.next())

    private func drawCrash() -> CrashKind {
        random.below(3) == 0 ? .kill : .powerCut(.draw(&random))
    }

    private func restart(_ site: DatabaseSite, after tampering: DatabaseTampering?) {
        site.tampering = tampering
        guard site.member.isUp else { return }
        group.supervisor.takeDown(
            site.member, random.below(3) == 0 ? .stop : drawCrash(),
            for: .milliseconds(1 + random.next(below: 400)))
    }

    // MARK: Interruptions

    /// Sometimes asks a member whose interruption is waiting to stop instead, while it is still starting.
    func started(_ site: DatabaseSite) {
        guard site.interruption != nil, random.below(3) == 0 else { return }
        site.interruption = nil
        scheduler.after(.milliseconds(1 + random.next(below: 6))) { [unowned self] in
            if !world.isSettling, site.member.isUp {
                group.supervisor.takeDown(site.member, .stop, for: .milliseconds(10))
            }
        }
    }

    /// Aims a site's waiting interruption at one of the next disk operations, and returns it for ``disarm(_:_:)``.
    func arm(_ site: DatabaseSite) -> Interruption? {
        guard site.disk.state.stopsAfter == nil, let interruption = site.interruption.take() else {
            return nil
        }
        switch interruption {
        case .crash(let kind):
            group.troubles.planCrash(
                of: site.member, kind, afterOperations: site.disk.operationCount + random.below(16))
        case .diskError(let operation):
            site.disk.fail(operation, number: 1 + random.below(3), with: .inputOutput)
        }
        return interruption
    }

    /// Cancels an interruption that has not happened while the database was opened.
    func disarm(_ interruption: Interruption?, _ site: DatabaseSite) {
        switch interruption {
        case .crash where site.disk.isStopped: databases.reach(.crashedWhileOpening)
        case .crash:
            (site.disk.state.stopsAfter, site.member.trouble.crashBetweenOperations) = (nil, nil)
        case .diskError: site.disk.state.failures.removeAll()
        case nil: break
        }
    }
}
