// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Limits how many members may lose their data to faults, and decides whether a member that exits had a reason to.
final class LossLedger: GroupPart {
    /// True once every initial member has joined the group.
    private(set) var isBootstrapped: Bool = false

    /// The members whose data is damaged or wiped, or that have exited permanently.
    ///
    /// The final checks do not require these members to serve.
    var lost: [SimulatedMember] {
        members.filter { member in
            guard member.trouble.loss == nil else { return true }
            switch member.state {
            case .ended: return true
            case .down, .running: return false
            }
        }
    }

    /// How the simulator treats a member that exits with an error.
    enum Verdict {
        /// The cause is temporary, such as a disk error. The member is restarted, as a supervisor would do.
        case startAgain(after: Interval)
        /// The member has a valid reason to stay down, such as lost data or its removal.
        case lost
        /// No injected fault explains the exit.
        case unexcused
    }

    /// The members that were wiped or damaged. A damaged member stays listed until it has read all its data intact.
    var hitMembers: [MemberID] { members.filter { $0.trouble.loss != nil }.map(\.id) }

    /// The members that have lost data and have stopped permanently.
    var lostMembers: [MemberID] { members.filter(\.isLost).map(\.id) }

    /// Whether a fault may destroy a member's data: either the member was already hit, or the budget allows one more.
    func mayDestroy(_ member: SimulatedMember) -> Bool {
        // The bootstrap needs every initial member, so it would never finish if one were lost before its end.
        guard isBootstrapped, !member.isSpare, !member.isLost else { return false }
        // Destroy nothing more if the profile damages a majority's value files: any member may have the only intact copy.
        guard !profile.valueFiles.damagesMajority else { return false }
        guard member.trouble.loss == nil else { return true }
        let isAllowed = hitMembers.count < profile.faults.budget.losses(of: profile.members)
        if !isAllowed { mark(.budgetSpent) }
        return isAllowed
    }

    /// Records that a member knows that it belongs to the cluster.
    func noteJoined(_ member: SimulatedMember) {
        member.hasJoined = true
        isBootstrapped = isBootstrapped || members.prefix(profile.members).allSatisfy(\.hasJoined)
    }

    func verdict(on error: RaftError, of member: SimulatedMember) -> Verdict {
        let incidents = member.disk.incidents
        if error.code == .unsupportedMachineVersion {
            return group.upgrades.verdictOnVersion(member)
        }
        if member.trouble.hasLostValue { return .lost }
        if error.code == .removed { return group.changes.verdictOnRemoval(member) }
        switch member.trouble.loss {
        case .wiped?:
            // A wiped initial member must exit with `foreignCluster`. A member that was added later has no list of
            // initial members to contact, so it fails with another error.
            let isFounder = !group.isHosted && member.position < profile.members
            guard error.code != (isFounder ? .foreignCluster : .directoryUnusable) else {
                mark(.wipedRefused)
                return .lost
            }
        case .damaged?:
            let paths = member.trouble.damagedPaths
            // An I/O error counts as detection of the injected damage only if no transient disk error was injected too.
            // A transient error may have hit an intact copy of the data, so the verdict then waits for the next start.
            let isUnreadable: Bool = incidents.failedReads > 0 && incidents.failedOperations == 0
            // An error about damage normally names a byte offset. The exception is a failed read of a damaged value
            // that a log entry needs, so recognize that case by the file's name.
            let needsUnreadableValue: Bool =
                incidents.failedReads > 0
                && member.trouble.damagedValues.contains { error.message.hasPrefix("read \($0)") }
            let isFound =
                error.code == .logDamaged
                && (error.message.contains(" at byte ") || needsUnreadableValue)
                || error.code == .inputOutput && isUnreadable
            guard !isFound || !paths.contains(where: { error.message.contains($0) }) else {
                return verdictOnDamage(error, member)
            }
        case nil: break
        }
        if error.code == .foreignCluster, member.mayDespair {
            mark(.strangersOnly)
            return .startAgain(after: restartDelay(of: member))
        }
        if error.code == .noSpace, incidents.refusedForSpace > 0, !member.hasJoined {
            // The member has not joined yet, so it may refuse to start on a full disk.
            mark(.foundingRefusedForSpace)
            return .startAgain(after: restartDelay(of: member))
        }
        guard error.code == .inputOutput, incidents.isAnythingFailed else { return .unexcused }
        mark(.diskFailed)
        if incidents.droppedSyncs > 0 { mark(.syncDropped) }
        if error.message.contains("read") { mark(.readFailed) }
        return .startAgain(after: restartDelay(of: member))
    }

    /// Records that a damaged member has recovered its whole log.
    ///
    /// The damage then no longer counts against the budget, unless some of it may still be undetected.
    func noteWhole(_ member: SimulatedMember) {
        guard case .damaged? = member.trouble.loss else { return }
        mark(.damageHarmless)
        // The damage may still be undetected. In particular, a running process that reloads its log does not read the
        // identity file again, so check that file separately.
        guard !member.disk.hidesSomething, (try? Founding.load(from: member.disk.clone())) != nil
        else { return }
        // Recovery does not read value files, so damage to them may still be undetected.
        guard member.trouble.damagedValues.isEmpty || !member.disk.hasDamagedValues else { return }
        member.trouble.loss = nil
    }

    /// Whether a damaged member has neither recovered completely nor stopped permanently.
    var isLossHidden: Bool {
        members.contains { member in
            guard case .damaged? = member.trouble.loss else { return false }
            return !member.isLost
        }
    }

    private func verdictOnDamage(_ error: RaftError, _ member: SimulatedMember) -> Verdict {
        // Once a member has written two snapshots of its own, it keeps the log from the older one on, and can start
        // from either. So damage to a single snapshot is no excuse for exiting.
        if case .damaged(let paths)? = member.trouble.loss, member.ownSnapshots > 1,
            Set(paths).count == 1, isOnlyDamagedSnapshot(paths[0], of: member)
        {
            return .unexcused
        }
        guard member.stream == nil else {
            mark(.damageFoundReading)
            return .startAgain(after: restartDelay(of: member))
        }
        mark(.damageRefused)
        requireRefusalAgain(error, member)
        return .lost
    }

    /// Whether a file is a member's only damaged snapshot. The other snapshot may have been damaged earlier without
    /// being noticed, because a member reads only its newest intact snapshot at startup.
    private func isOnlyDamagedSnapshot(_ path: String, of member: SimulatedMember) -> Bool {
        path.hasPrefix("snapshots/")
            && !member.trouble.damagedPaths.contains { other in
                // A newer damaged snapshot counts even if its file no longer exists under that name, because the member
                // renames a damaged snapshot at startup.
                other.hasPrefix("snapshots/") && other != path
                    && (other > path || member.disk.durableFile(other) != nil)
            }
    }

    func restartDelay(of member: SimulatedMember) -> Interval {
        member.downAfterFault
            ?? Interval(nanoseconds: 50_000_000 + member.random.next(below: 450_000_000))
    }

    /// Checks that a member that has refused to start because of damage has not changed its files: another recovery on
    /// a copy of its disk must fail with the same error.
    private func requireRefusalAgain(_ error: RaftError, _ member: SimulatedMember) {
        let disk = member.disk.clone()
        disk.kill()
        var found = "it started"
        do throws(RaftError) { _ = try recover(member, from: disk) } catch { found = error.message }
        // A real member appends the consequences of the damage to its error message, and this trial recovery does not.
        // So compare only the prefix.
        guard !error.message.hasPrefix(found) else { return }
        fail(
            "a member that is damaged is refused every time",
            found: "\(member.id), on the second start: \(found)", expected: error.message)
    }

    /// Runs a member's recovery on a disk, and returns the log that the member would start with.
    func recover(_ member: SimulatedMember, from disk: SimulatedDisk, inMemory: Bool = false)
        throws(RaftError) -> RecoveredLog?
    {
        guard let founding = try Founding.load(from: disk) else { return nil }
        var writer = LogWriter(
            fileSystem: disk, member: member.id, group: profile.options.group,
            restore: machines.restoration(
                running: group.versions(of: member),
                values: inMemory ? nil : member.values.makeDirectory(on: disk, profile.valueFiles)))
        var recovered: RecoveredLog?
        let request = LogWriter.RecoveryRequest(
            founding: founding, salt: 1, options: group.logOptions)
        writer.run([.recover(request)]) { done in
            if case .recovered(let log) = done { recovered = log }
        }
        if let failure = writer.failure { throw failure }
        return recovered
    }

    /// Checks that an idle log has written its sync watermark, so that recovery detects damage even
    /// to the last write.
    ///
    /// The check cuts the power of a copy of the disk, and flips a bit in that write.
    func requireMark(of member: SimulatedMember, _ random: inout SplitMix64) {
        guard member.trouble.loss == nil, !member.disk.hidesSomething else { return }
        let disk = member.disk.clone()
        disk.crash(CrashPolicy(.nothing), random: &random)
        guard let last = LogAtlas(disk).newest else { return }
        disk.flipBit(last.path, at: last.range.lowerBound + random.below(last.range.count))
        guard let recovered = try? recover(member, from: disk) else { return }
        let durable = group.checks.logs.ghosts[member.position].durable
        guard recovered.lastIndex != durable.lastIndex || recovered.hardState != durable.hardState
        else { return }
        fail(
            "damage to what a log at rest has synced is missed",
            found: "\(member.id), damaged in \(last.path) at \(last.range), would start with "
                + "\(recovered.lastIndex) entries, \(recovered.hardState)",
            expected: "a refusal to start, or \(durable.lastIndex) entries, \(durable.hardState)")
    }

    /// Checks that a member does not serve after a wipe has erased its log and its votes.
    func requireWhole(_ member: SimulatedMember) {
        guard case .wiped(wasFounded: true)? = member.trouble.loss else { return }
        fail(
            "a member whose data is gone does not come back as if it had never voted",
            found: "member \(member.id) is serving", expected: "the member refuses to serve")
    }
}

extension SimulatedMember {
    /// True if the member has lost data and has stopped permanently.
    var isLost: Bool {
        guard trouble.loss != nil, case .ended = state else { return false }
        return true
    }
}
