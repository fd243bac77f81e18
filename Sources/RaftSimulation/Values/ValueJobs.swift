// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Runs the members' reads and writes of value files in virtual time, as the threads of `ValueLane` do in production.
final class ValueJobs: GroupPart {
    /// Redirects two thirds of the damage that is scheduled for logs and snapshots to the member's value files, if any.
    /// - Returns: False if the damage was not redirected, so that the caller applies it to its original target.
    func strikeValues(of member: SimulatedMember, _ damage: DiskDamage) -> Bool {
        var random: SplitMix64 = SplitMix64(seed: damage.choice).split("values")
        let isMajority: Bool = profile.valueFiles.damagesMajority
        guard profile.valueFiles.isEnabled, damage.place == .log || damage.place == .snapshot,
            isMajority || random.below(3) > 0 && group.losses.mayDestroy(member)
        else { return false }
        if isMajority { return strikeMajority(damage.kind, &random) }
        let paths: [String] = member.disk.damageValues(damage.kind, &random)
        guard !paths.isEmpty else { return false }
        mark(.valueFileDamaged)
        member.trouble.damagedValues += paths
        member.trouble.noteDamage(to: paths)
        return true
    }

    /// The one member whose value files stay intact if the profile damages those of all the others, and otherwise nil.
    var intactMember: SimulatedMember? {
        var random: SplitMix64 = group.random.split("intact member")
        return profile.valueFiles.damagesMajority ? members[random.below(profile.members)] : nil
    }

    /// Damages the value files of the members other than the ``intactMember``.
    ///
    /// A member is damaged only if the intact member has stored and applied every entry that the member has committed.
    /// The intact member then has the lost values or can compute them.
    private func strikeMajority(_ kind: DiskDamage.Kind, _ random: inout SplitMix64) -> Bool {
        guard let intactMember, intactMember.isParticipating,
            let safe = intactMember.replica?.glance()
        else {
            return false
        }
        var count: Int = 0
        for member in members where member !== intactMember {
            guard member.isParticipating, let glance = member.replica?.glance(),
                glance.commitIndex <= min(safe.applied, safe.durableIndex)
            else { continue }
            let paths: [String] = (0...random.below(4)).flatMap { _ in
                member.disk.damageValues(kind, &random)
            }
            member.trouble.damagedValues += paths
            if !paths.isEmpty { count += 1 }
        }
        if count > 0 { mark(.valueFileDamaged) }
        return count > 0
    }

    /// Makes each member scrub its files for damage once, and fails the run unless each then has a
    /// snapshot whose values are intact.
    func scrub(_ members: [SimulatedMember], meanwhile: () -> Void = {}) {
        guard failure == nil else { return }
        func isDone(_ member: SimulatedMember) -> Bool {
            let disk: DiskHealth = member.process.diskHealth(at: member.moment(now))
            return member.isParticipating && member.replica?.isTakingSnapshot == false
                && disk.scrubPercent == nil && disk.repairingCount + disk.unrepairedCount == 0
                && !member.disk.hasDamagedValues(
                    in: SnapshotFiles(disk: member.disk).indexes.suffix(1))
        }
        var waiting: [SimulatedMember] = members
        for member in members {
            member.disk.dropCaches()
            member.process.requestScrub()
            group.loops.plan(member, after: .milliseconds(0))
        }
        meanwhile()
        for _ in 0..<600 where failure == nil && !waiting.isEmpty {
            scheduler.run(for: .milliseconds(100))
            waiting.removeAll { isDone($0) || !group.isMember($0) }
        }
        guard let member = waiting.first else { return }
        fail(
            "a scrub repairs all damaged values",
            found: "\(member.id): \(member.process.diskHealth(at: member.moment(now)))",
            expected: "a snapshot whose values are intact")
    }

    /// Whether the member must not apply entries until a read or write of its value files has finished.
    func waitsForValues(_ member: SimulatedMember) -> Bool {
        guard member.values.isActive, machines.waitsForValues(member.position) else { return false }
        if !member.applying.isEmpty, !member.values.jobs.isEmpty {
            let isLoading: Bool = member.values.jobs.contains { $0.job.loadCount > 0 }
            mark(isLoading ? .applyAwaitedLoad : .applyAwaitedWrite)
        }
        return true
    }

    /// Does a member's value file work for one event-loop iteration, and starts the reads and writes that it produces.
    func serveValues(_ member: SimulatedMember, _ moment: Moment) {
        guard member.values.isActive || member.process.hasValueMessages else { return }
        let work: ValueWork = machines.serveValues(
            of: &member.process, on: member.position, isBeingRead: member.isBeingRead, at: moment)
        for job in work.jobs { submit(job, member) }
        while member.values.jobs.count(where: { $0.job.loadCount > 0 })
            < profile.valueFiles.readerCount, let job = member.values.waitingLoads.next()
        {
            begin(job, member)
        }
        if let error = work.skipCause { stop(member, beforeSkipping: error) }
        member.values.deadline = work.deadline
        if work.hasMore { group.loops.wake(member) }
        if member.hasActions { _ = group.actions.carryOut(member, moment) }
        // A member that is not serving loads no values from disk. Reads that wait for values then stay pending until
        // its state is replaced or its process ends.
        member.nodeCalls?.awaitsValues =
            work.hasMore || !member.values.jobs.isEmpty || member.process.hasDamagedValues
            || member.values.isActive && !member.isParticipating
    }

    /// Permanently stops the only member of a group when it is about to skip a command because a value is lost from its
    /// disk.
    ///
    /// The reference state machine has applied that command, so the member would diverge from it.
    private func stop(_ member: SimulatedMember, beforeSkipping error: RaftError) {
        if error.code != .inputOutput { requireDamage(of: member, toExplain: error.message) }
        member.trouble.hasLostValue = true
        member.process.fail(error)
    }

    private func submit(_ job: ValueJob, _ member: SimulatedMember) {
        guard profile.valueFiles.readerCount > 0, job.loadCount > 0 else {
            for part in job.split(into: 1 << member.values.random.below(5)) { begin(part, member) }
            return
        }
        for isUrgent in [true, false] {
            for load in job.part(isUrgent: isUrgent)?.split(into: 1) ?? [] {
                member.values.waitingLoads.add(load, isUrgent: isUrgent)
            }
        }
    }

    private func begin(_ job: ValueJob, _ member: SimulatedMember) {
        let delay: Delay = world.isSettling ? ValueFileProfile().delay : profile.valueFiles.delay
        let due: MonotonicTime =
            max(now, member.host.stalledUntil)
            + group.troubles.slowed(delay.draw(&member.values.random), member)
        let runsNow: Bool = member.values.random.below(2) == 0 && now >= member.host.stalledUntil
        member.values.jobs.append(
            ValueThreads.Job(
                job: job, done: runsNow ? job.run() : nil, stateNumber: member.values.stateNumber,
                due: due))
        group.schedule(.valuesDone(member: member.position, life: member.life), at: due)
        if job.loadCount == 0 { group.troubles.crashWhileWriting(member, before: due) }
    }

    /// Finishes the member's first read or write of value files that is due, or postpones it while the disk is stalled.
    func finishValueJob(_ member: SimulatedMember) {
        guard let position = member.values.jobs.firstIndex(where: { $0.due == now }) else { return }
        guard now >= member.host.stalledUntil else {
            return postponeValueJob(position, of: member, until: member.host.stalledUntil)
        }
        let job: ValueThreads.Job = member.values.jobs.remove(at: position)
        let refusals: Int = member.disk.incidents.refusedForSpace
        let done: ValueJob.Done = job.done ?? job.job.run()
        if group.troubles.crashBetweenOperations(member) { return }
        scheduler.events += 1
        mark(job.job.loadCount > 0 ? .valuesLoaded : .valuesWritten)
        if member.disk.incidents.refusedForSpace > refusals { mark(.valueWriteRefused) }
        if job.stateNumber != member.values.stateNumber { mark(.valueJobOutlivedState) }
        if job.job.loadCount == 0, let budget = member.values.directory?.options?.budget {
            let compacted: UInt64 = budget.statistics.compactedBytes
            if compacted > member.values.compactedBytes { mark(.valuesCompacted) }
            member.values.compactedBytes = compacted
        }
        group.loops.input(.values(done), to: member)
    }

    func postponeValueJob(_ position: Int, of member: SimulatedMember, until time: MonotonicTime) {
        let due: MonotonicTime =
            time + Interval(nanoseconds: 1 + member.values.random.next(below: 1000))
        member.values.jobs[position].due = due
        group.schedule(.valuesDone(member: member.position, life: member.life), at: due)
    }

    /// Lets a pending write to the value files do only some of its disk operations, in a process that is about to die.
    func abandonValueJobs(of member: SimulatedMember) {
        guard
            let write = member.values.jobs.first(where: { $0.job.loadCount == 0 && $0.done == nil })
        else { return }
        mark(.crashedWhileSpilling)
        member.disk.stop(after: member.disk.operationCount + member.values.random.below(8))
        _ = write.job.run()
    }

    /// Resets the simulator's value file state after a member has started with a new state machine.
    func beginValues(_ member: SimulatedMember, at origin: Origin, isRestored: Bool) {
        guard let directory = member.values.directory else { return }
        member.values.replaceState(hasValueFiles: machines.hasValueFiles(member.position))
        member.nodeCalls?.awaitsValues = false
        if exchange(&member.values.isRepairing, with: false) { mark(.valueDamageRepaired) }
        guard isRestored, SnapshotFiles(disk: member.disk).manifest(at: origin.last.index) != nil
        else { return }
        mark(directory.options == nil ? .manifestReadWithoutBudget : .startedFromManifest)
    }

    /// Tells the member that it cannot apply an entry or read its state. If an unreadable value is the cause, the run
    /// fails unless an injected fault explains it.
    func failState(of member: SimulatedMember, _ error: RaftError) {
        if member.values.isActive, member.isParticipating,
            machines.stateFailure(member.position) != nil
        {
            mark(.valueDamageFound)
            member.values.isRepairing = true
            if error.code != .inputOutput || !member.disk.incidents.isAnythingFailed {
                requireDamage(of: member, toExplain: error.message)
            }
        }
        member.process.couldNotApply(error)
    }

    /// Fails the run unless an injected fault has damaged the value file that an error message names.
    ///
    /// Otherwise, a successful repair could hide a bug that corrupts values.
    func requireDamage(of member: SimulatedMember, toExplain message: String) {
        guard !member.trouble.damagedValues.contains(where: { message.contains($0) }) else {
            return
        }
        fail(
            "a value can be read unless its file was damaged", found: "\(member.id): \(message)",
            expected: "the value")
    }
}
