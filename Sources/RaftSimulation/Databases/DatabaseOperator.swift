// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Follows the advice in the error of a member that has stopped, and attends to members that have halted at a command.
///
/// It acts only if a fault that the simulator has recorded explains the error.
final class DatabaseOperator: GroupPart {
    private unowned let databases: DatabaseGroup

    init(_ databases: DatabaseGroup) {
        self.databases = databases
        super.init(databases.group)
    }

    /// Returns when a member restarts; nil if no fault of its database explains its error.
    func verdict(on error: RaftError, of member: SimulatedMember) -> LossLedger.Verdict? {
        guard follow(error, at: databases.sites[member.position]) else { return nil }
        scheduler.log("the operator restarts \(member.id) of group \(group.number): \(error)")
        return .startAgain(after: .milliseconds(10 + databases.random.next(below: 200)))
    }

    private func follow(_ error: RaftError, at site: DatabaseSite) -> Bool {
        func advises(_ words: String) -> Bool { error.message.contains(words) }
        if error.code == .inputOutput { return site.incarnation.hasFailed }
        if error.code == .logDamaged, advises("Replace the member"), site.incarnation.repairs == 2 {
            databases.reach(.repairsGivenUp)
            site.laterDamage = 0
            return moveFilesAway(from: site)
        }
        guard error.code == .directoryUnusable else { return false }
        if let contents = site.unmounted {
            guard advises("mount the rest of the data directory") else { return false }
            databases.reach(.lostLogRefused)
            _ = site.disk.mount(contents)
            site.unmounted = nil
            return true
        }
        if site.lacksMarker {
            guard advises("create that empty file") else { return false }
            databases.reach(.lostMarkerRefused)
            site.disk.replaceByHand(DatabaseTampering.marker, with: [])
            site.lacksMarker = false
            return true
        }
        if advises("Remove those sets") { return removePreviousFiles(from: site) }
        guard advises("move them away") else { return false }
        if site.incarnation.hasReportedDamage, members.count == 1 {
            databases.reach(.damagedFilesKept)
            return moveFilesAway(from: site)
        }
        switch site.origin {
        case .own: return false
        // Another member's files can reflect a decision to skip a command that this member's log lacks.
        case .otherMember: return !docket.skipped.isEmpty && moveFilesAway(from: site)
        case .otherCluster:
            databases.reach(.foreignFilesRefused)
            return moveFilesAway(from: site)
        }
    }

    /// - Returns: False if the files that the member claims to have kept are gone.
    private func moveFilesAway(from site: DatabaseSite) -> Bool {
        guard site.file != nil else { return false }
        site.disk.replaceByHand(DatabaseFile.path, with: nil)
        site.forgetFiles()
        return true
    }

    /// - Returns: False if the member has room for another set of files.
    private func removePreviousFiles(from site: DatabaseSite) -> Bool {
        let paths: [String] = (1...8).map {
            "machine.previous\($0 > 1 ? ".\($0)" : "")/\(DatabaseFile.name)"
        }
        guard paths.allSatisfy({ site.disk.visibleImage($0) != nil }) else { return false }
        for path in paths { site.disk.replaceByHand(path, with: nil) }
        return true
    }

    /// Looks for halted members, now and from time to time.
    func visit() {
        scheduler.after(.milliseconds(400)) { [unowned self] in visit() }
        for member in members where member.isServing && member.host.pausedUntil <= now {
            if let halt = member.replica?.halt { attend(to: halt, of: member) }
        }
    }

    private func attend(to halt: Halt, of member: SimulatedMember) {
        let cause: ThrowingCommands.Cause? = databases.commands.cause(at: halt.position)
        guard cause == .command || cause == .member(member.id) else {
            return fail(
                "a member's own fault never counts against a command",
                found: "\(member.id) halts at \(halt.position)", expected: "it applies the command")
        }
        guard halt.resolution.needsIntervention else { return }
        guard cause == .command else {
            databases.commands.fix(halt.position)
            return group.supervisor.takeDown(member, .stop, for: .milliseconds(10))
        }
        try? member.process.skipCommand(at: halt.position, at: member.moment(now))
        group.loops.wake(member)
    }
}
