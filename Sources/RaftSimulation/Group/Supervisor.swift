// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Starts, stops and kills the members of a group.
final class Supervisor: GroupPart {
    /// True if a member may exit with an error without failing the run.
    var toleratesRefusals: Bool = false

    func planRestart(_ member: SimulatedMember, after time: Interval) {
        // A member of an additional Raft group is restarted by its host's process, not by the simulator.
        guard !member.group.isHosted else { return }
        member.group.schedule(.restart(member: member.position, life: member.life), at: now + time)
    }

    /// The configuration with which a member's process starts.
    static func configuration(
        of member: MemberID, among peers: [Peer], _ profile: SimulationProfile
    ) -> NodeConfiguration {
        var configuration = NodeConfiguration(member: member, initialMembers: peers)
        configuration.options = profile.options
        configuration.applySliceBytes = profile.member.applySliceBytes
        configuration.segmentBytes = profile.member.segmentBytes
        let interval: Interval = profile.valueFiles.scrubInterval
        configuration.scrubInterval = interval.nanoseconds == 0 ? nil : interval
        return configuration
    }

    /// Creates the process for a member's next incarnation.
    private func process(of member: SimulatedMember) -> Member {
        let random = SplitMix64(seed: member.random.next())
        var secrets = random.split("secret")
        var configuration: NodeConfiguration = member.process.configuration
        configuration.scrubRate = ScrubRate(bytesPerSecond: 1 << 20)
        var budgets: SplitMix64 = random.split("retention")
        configuration.logRetentionBudget = LogRetentionBudget(
            maximumBytes: budgets.below(3) == 0
                ? budgets.below(8 * configuration.segmentBytes) : nil
        )
        if group.isHosted {
            configuration.initialMembers =
                member.disk.visibleImage(Backup.path) == nil ? [] : group.peers
        }
        // Delay a wiped member's bootstrap long enough for the members of its former cluster to connect.
        if case .wiped(wasFounded: true)? = member.trouble.loss {
            configuration.bootstrapDelay = .seconds(3)
        }
        return Member(
            configuration, abilities: Abilities(machine: group.versions(of: member)),
            isCommand: machines.commandCheck, logOptions: group.logOptions,
            location: member.disk.location, random: random, secret: secrets.next())
    }

    /// Starts a member's process from the contents of its disk.
    func start(_ member: SimulatedMember) {
        guard !member.isUp, !member.isSpare else { return }
        member.forget(process(of: member))
        if !group.isHosted, let hosting = world.hosting {
            member.host.process = HostProcess(on: member.host, in: world, hosting)
        }
        member.process.inspector = machines.inspector
        group.crashes?.start(member)
        machines.reset(
            member.position, running: group.versions(of: member), at: member.moment(now).monotonic)
        group.databases?.start(member)
        member.nodeCalls = machines.attachNode(of: member.position)
        member.nodeCalls?.member = member
        member.nodeCalls?.wake = { [unowned member, unowned loops = group.loops] in
            loops.wake(member)
        }
        member.beginLife()
        if group.isHosted {
            member.values.start(on: member.disk, sharingBudgetWith: member.primary.values)
        } else {
            member.values.startProcess(on: member.disk, profile.valueFiles)
        }
        member.logWriter = LogWriter(
            fileSystem: member.disk, member: member.id, group: profile.options.group,
            restore: member.thread?.restoration
                ?? machines.restoration(
                    running: group.versions(of: member), values: member.values.directory),
            copyGuard: group.isHosted ? nil : group.copies.copyGuard(for: member))
        member.state = .running
        member.appliesInTurns = member.random.next(below: 2) == 0
        trace.add(.start, member.id, at: now, UInt64(member.life))
        recorder?.starts(member, at: now)
        _ = group.actions.carryOut(member, member.moment(now))
        if !group.isHosted, let process = member.host.process { world.hosting?.onStart(process) }
    }

    /// Stops or crashes a member, and restarts it after `time`. If `time` is nil, it stays down until it is healed.
    func takeDown(_ member: SimulatedMember, _ kind: CrashKind, for time: Interval?) {
        if group.isHosted {
            return world.primary.supervisor.takeDown(member.primary, kind, for: time)
        }
        guard kind == .stop else {
            crash(member, kind)
            if let time { planRestart(member, after: time) }
            return
        }
        member.downAfterStop = time
        guard let process = member.host.process else { return stop(member) }
        if let shutDown = process.onShutDown { shutDown() } else { process.stop() }
    }

    /// Asks one member to finish its calls and close its log.
    func stop(_ member: SimulatedMember) {
        noteStop(member)
        member.rules.askedToStop(member)
        let moment = member.moment(now)
        member.process.stop(at: moment)
        _ = group.actions.carryOut(member, moment)
        // Schedule an iteration. If the process is paused, it has still got the request to stop, and continues its
        // shutdown when it resumes.
        group.loops.wake(member)
    }

    /// Ends the process of a member's host at once, in the middle of any disk jobs.
    func crash(_ member: SimulatedMember, _ kind: CrashKind) {
        member.host.process?.end(kind)
        world.primary.supervisor.kill(member.primary, kind)
    }

    /// Ends one member when its host's process is killed or loses power, and applies the crash to its disk.
    func kill(_ member: SimulatedMember, _ kind: CrashKind) {
        guard member.isUp else { return }
        recorder?.goesDown(member, "\(kind)", at: now)
        noteCrash(member)
        group.values.abandonValueJobs(of: member)
        abandonWork(of: member)
        var isSilent = false
        switch kind {
        case .stop, .kill:
            member.disk.kill()
            // The page cache may or may not survive until the restart.
            if member.random.next(below: 2) == 0 { member.disk.dropCaches() }
        case .powerCut(let policy):
            isSilent = true
            member.disk.crash(policy, random: &member.random)
            if member.disk.incidents.filesCutShort > 0 { mark(.unsyncedLost) }
            // After a reboot, the boot clock has an unrelated value.
            if !group.isHosted {
                member.host.clock.bootOffset = member.random.next(below: 1_000_000_000_000)
            }
        }
        end(member, .down, silently: isSilent)
        trace.add(.down, member.id, at: now, isSilent ? 1 : 0)
    }

    private func noteCrash(_ member: SimulatedMember) {
        switch member.process.phase {
        case .loading, .ended: break
        case .bootstrapping: mark(.crashedWhileFounding)
        case .recovering, .repairing: mark(.crashedWhileRecovering)
        case .serving, .draining: if !member.logTaken.isEmpty { mark(.crashedWhileWriting) }
        case .closing: mark(.crashedWhileClosing)
        }
    }

    private func noteStop(_ member: SimulatedMember) {
        switch member.process.phase {
        case .loading, .bootstrapping, .recovering, .repairing: mark(.stoppedWhileStarting)
        case .serving: mark(.stopped)
        case .draining, .closing, .ended: break
        }
    }

    /// Runs the current disk jobs for a random number of disk operations, so that a crash leaves them partly done.
    private func abandonWork(of member: SimulatedMember) {
        guard !member.logTaken.isEmpty || !member.readerJobs.isEmpty else { return }
        let operations = Int(member.random.next(below: 10))
        member.disk.stop(after: member.disk.operationCount + operations)
        if let job = member.readerJobs.first, case .prepareSegment = job,
            member.random.next(below: 2) == 0
        {
            _ = member.reader?.run(job)
        }
        _ = group.disks.performLogJobs(of: member)
    }

    /// Handles a process that has exited by itself, after a requested shutdown or with an error.
    func ended(_ member: SimulatedMember, because error: RaftError?) {
        if group.isHosted { group.servers.failCalls(of: member) }
        defer { if group.isHosted { member.host.process?.ended(member, because: error) } }
        guard let error else {
            checkNoPendingCalls(by: member)
            let downFor = member.downAfterStop
            recorder?.goesDown(member, "shuts down on request", at: now)
            end(member, .down)
            trace.add(.down, member.id, at: now, 3)
            if let downFor { planRestart(member, after: downFor) }
            return
        }
        let verdict: LossLedger.Verdict =
            group.databases?.operator.verdict(on: error, of: member)
            ?? group.losses.verdict(on: error, of: member)
        trace.add(.down, member.id, at: now, 2)
        recorder?.goesDown(member, "exits: \(error.message)", at: now)
        member.disk.kill()
        switch verdict {
        case .startAgain(let downFor):
            end(member, .down)
            planRestart(member, after: downFor)
        case .lost:
            end(member, .ended(error))
            group.checks.logs.lost(member.position)
        case .unexcused:
            end(member, .ended(error))
            group.checks.logs.lost(member.position)
            guard !toleratesRefusals else { return }
            fail(
                "a member goes on as long as its disk does",
                found: "member \(member.id) exited: \(error.code), \(error.message)",
                expected: "the member keeps running")
        }
    }

    /// Checks that a member has completed every call before it exits on request.
    private func checkNoPendingCalls(by member: SimulatedMember) {
        guard let call = group.requests.calls.open(of: member.position).first else { return }
        fail(
            "a member that ends as it was asked to has told everybody",
            found: "member \(member.id) exited while call \(call) was pending",
            expected: "no pending calls")
    }

    func end(
        _ member: SimulatedMember, _ state: SimulatedMember.State, silently: Bool = false
    ) {
        for call in group.requests.calls.open(of: member.position) {
            // The client of a pending call sees the connection break, so a command's outcome is unknown.
            let isCommand = group.requests.calls.calls[call].kind == .command
            group.requests.finish(call, isCommand ? .unknown : .unavailable)
        }
        if !group.isHosted { member.host.process?.end(.kill) }
        group.crashes?.end(member)
        member.thread?.end()
        member.forget(process(of: member))
        member.endLife(at: now)
        member.state = state
        group.connections.breakClientStreams(of: member)
        member.tunnel = nil
        if !group.isHosted { world.transports.stopTransport(of: member, silently: silently) }
    }

    /// Erases the disk of a member that is down.
    func wipe(_ member: SimulatedMember) {
        precondition(!member.isUp, "wiping the disk under member \(member.id) while it runs")
        member.host.volume.lose(member.disk)
        member.disk = SimulatedDisk()
        member.hasJoined = false
        // Make the peers forget the wiped member's last start id, because the member counts its starts from the
        // beginning again. Checks other than the start id keep it from rejoining a cluster that has already served.
        for peer in members { peer.peerStarts[member.id] = nil }
        member.trouble.loss = .wiped(wasFounded: group.losses.isBootstrapped)
        group.checks.logs.wiped(member.position)
    }

    /// Starts a second process on a directory that is in use, and another on a copy of that directory.
    ///
    /// Both must exit with an error, without affecting the original process.
    /// - Returns: False if the directory is not in use yet.
    func startTwice(_ member: SimulatedMember) -> Bool {
        guard member.isUp, member.stream != nil else { return false }
        var intruder = process(of: member)
        var writer = LogWriter(
            fileSystem: member.disk, member: member.id, group: profile.options.group,
            restore: machines.restoration(running: group.versions(of: member), values: nil))
        let moment = member.moment(now)
        var end: RaftError?
        while let action = intruder.nextAction() {
            switch action {
            case .write(let job): writer.run([job]) { intruder.take($0, at: moment) }
            case .close:
                writer.close()
                intruder.closed(because: writer.failure)
            case .end(let error): end = error
            case .startTransport, .introduce, .stopTransport, .send, .refuse, .read, .openReader,
                .begin, .discardState, .rest, .tell, .carryOut, .connect, .advertise, .report,
                .correctClock:
                break
            }
        }
        mark(.startedTwice)
        group.copies.startCopy(of: member)
        if end?.code != .directoryLocked {
            fail(
                "a directory serves one process",
                found: "member \(member.id) was started twice; the second process exited with: "
                    + (end.map { "\($0)" } ?? "(still running)"), expected: "directoryLocked")
        }
        return true
    }
}
