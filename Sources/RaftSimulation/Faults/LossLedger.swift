// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Keeps the fault budget, and decides whether a member that exits had a reason to.
final class LossLedger: GroupPart {
    /// True once every initial member has joined the group.
    private(set) var isBootstrapped: Bool = false

    /// Members whose data is damaged, gone or refused: nothing brings them back once that has come to
    /// light.
    var lost: [SimulatedMember] {
        members.filter { member in
            guard member.trouble.loss == nil else { return true }
            switch member.state {
            case .ended: return true
            case .down, .running: return false
            }
        }
    }

    /// What to make of a member that ends by its own decision.
    enum Verdict {
        /// Its disk failed; whoever looks after it starts it again.
        case startAgain(after: Interval)
        /// It has lost something and says so.
        case lost
        /// It had no reason to.
        case unexcused
    }

    /// Members that something has destroyed, or may have: until they have read all they have.
    var hitMembers: [MemberID] { members.filter { $0.trouble.loss != nil }.map(\.id) }

    /// Members that were destroyed and have stopped for good.
    var lostMembers: [MemberID] { members.filter(\.isLost).map(\.id) }

    /// Whether a fault may destroy a member: one that was hit already, or one more if the budget allows it.
    func mayDestroy(_ member: SimulatedMember) -> Bool {
        // Before that, nobody could join the others in its place: the founding would never end.
        guard isBootstrapped, !member.isSpare, !member.isLost else { return false }
        // The only intact copy of a value may be on any member.
        guard !profile.valueFiles.damagesMajority else { return false }
        guard member.trouble.loss == nil else { return true }
        let isAllowed = hitMembers.count < profile.faults.budget.losses(of: profile.members)
        if !isAllowed { mark(.budgetSpent) }
        return isAllowed
    }

    /// A member knows that it is of the cluster.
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
            // Who was taken in later has no list of others to look for.
            let isFounder = !group.isHosted && member.position < profile.members
            guard error.code != (isFounder ? .foreignCluster : .directoryUnusable) else {
                mark(.wipedRefused)
                return .lost
            }
        case .damaged?:
            let paths = member.trouble.damagedPaths
            // A transient error may have hit the intact copy. The next start decides then.
            let isUnreadable: Bool = incidents.failedReads > 0 && incidents.failedOperations == 0
            // The error for a value that the log needs has no offset if the read has failed.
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
            // Nobody misses it yet.
            mark(.foundingRefusedForSpace)
            return .startAgain(after: restartDelay(of: member))
        }
        guard error.code == .inputOutput, incidents.isAnythingFailed else { return .unexcused }
        mark(.diskFailed)
        if incidents.droppedSyncs > 0 { mark(.syncDropped) }
        if error.message.contains("read") { mark(.readFailed) }
        return .startAgain(after: restartDelay(of: member))
    }

    /// A member has read all that its files have and found all it had: what was hit counts for nothing,
    /// unless its cache still hides it.
    func noteWhole(_ member: SimulatedMember) {
        guard case .damaged? = member.trouble.loss else { return }
        mark(.damageHarmless)
        // A log that was read anew in the same process says nothing of the identity.
        guard !member.disk.hidesSomething, (try? Founding.load(from: member.disk.clone())) != nil
        else { return }
        // A start does not read the values.
        guard member.trouble.damagedValues.isEmpty || !member.disk.hasDamagedValues else { return }
        member.trouble.loss = nil
    }

    /// Whether what a member has lost has not come to light yet.
    var isLossHidden: Bool {
        members.contains { member in
            guard case .damaged? = member.trouble.loss else { return false }
            return !member.isLost
        }
    }

    private func verdictOnDamage(_ error: RaftError, _ member: SimulatedMember) -> Verdict {
        // The log follows the snapshot before the newest, too, once a member has written two.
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

    /// A start reads only the newest intact snapshot, so it can succeed although the other one is damaged.
    private func isOnlyDamagedSnapshot(_ path: String, of member: SimulatedMember) -> Bool {
        path.hasPrefix("snapshots/")
            && !member.trouble.damagedPaths.contains { other in
                // A start has renamed a newer one.
                other.hasPrefix("snapshots/") && other != path
                    && (other > path || member.disk.durableFile(other) != nil)
            }
    }

    func restartDelay(of member: SimulatedMember) -> Interval {
        member.downAfterFault
            ?? Interval(nanoseconds: 50_000_000 + member.random.next(below: 450_000_000))
    }

    /// A refused start changes nothing: the next one must end in the same way.
    private func requireRefusalAgain(_ error: RaftError, _ member: SimulatedMember) {
        let disk = member.disk.clone()
        disk.kill()
        var found = "it started"
        do throws(RaftError) { _ = try recover(member, from: disk) } catch { found = error.message }
        // What follows from it is said only where a member starts.
        guard !error.message.hasPrefix(found) else { return }
        fail(
            "a member that is damaged is refused every time",
            found: "\(member.id), on the second start: \(found)", expected: error.message)
    }

    /// What a member would start from.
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

    /// The log of a member is at rest: it has said on disk how far it is durable, so that damage even to what
    /// was written last is missed, after a power cut too.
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

    /// A member begins to serve: not if it has lost all it had, votes and all.
    func requireWhole(_ member: SimulatedMember) {
        guard case .wiped(wasFounded: true)? = member.trouble.loss else { return }
        fail(
            "a member whose data is gone does not come back as if it had never voted",
            found: "member \(member.id) is serving", expected: "the member refuses to serve")
    }
}

extension SimulatedMember {
    /// Whether it has lost something, and stopped for good.
    var isLost: Bool {
        guard trouble.loss != nil, case .ended = state else { return false }
        return true
    }
}
