// SPDX-License-Identifier: Apache-2.0

// Repairs damaged values on disk with copies from other members, and serves such copies to them.
extension Applier where Machine: ~Copyable {
    /// True if the active machine version guarantees that all members answer requests for copies of damaged values, and
    /// understand a log entry that skips a command.
    private var isRepairVersionActive: Bool {
        tiering?.repairs.map { versions.machine >= $0.version } ?? false
    }

    /// Enables the repair of single damaged values, if the state machine supports that and a
    /// running member uses the value directory.
    static func enableRepairs(in directory: ValueDirectory) {
        directory.damage.isEnabled =
            Machine._tiering?.repairs != nil && directory.options?.writesManifests == true
    }

    /// Answers other members' requests for copies of their damaged values, and processes the replies to this member's.
    /// - Returns: Whether more work can be done without waiting.
    @inline(never)
    mutating func exchangeValues(with member: inout Member, at now: Moment) -> Bool {
        // A member without value files answers every request for a value at once, without waiting for its disk. So it
        // takes only a limited number of messages per call.
        let messages = member.damage.inbox.prefix(values == nil ? ValueDonor.maximumAnswers : .max)
        member.damage.inbox.removeFirst(messages.count)
        for (peer, message) in messages {
            switch message {
            case .request(let address, let locator):
                if donor == nil { donor = ValueDonor() }
                donor?.add(address, locator: locator, from: peer)
            case .reply(let address, let applied, let bytes):
                values?.repairs?.repairer.receive(
                    bytes, for: address, from: peer, isAhead: applied > index)
            }
        }
        guard let donor else { return member.hasValueMessages }
        let repairs: _TieringSupport<Machine>.Repairs? =
            stateFailure == nil ? tiering?.repairs : nil
        let answers = donor.advance(values?.files) { repairs?.copies(machine, $0) ?? [] }
        for (peer, address, bytes) in answers {
            member.damage.health.sentBytes += bytes.count
            member.send(.reply(address, applied: index, bytes: bytes), to: peer, at: now)
        }
        if donor.isIdle { self.donor = nil }
        return donor.hasMore || member.hasValueMessages
    }

    /// Advances the repairs of the damaged values in this member's value files.
    mutating func repairValues(of member: inout Member, at now: Moment) -> ValueWork {
        guard let values, let service = values.repairs, let hooks = tiering?.repairs,
            !values.files.hasFailed
        else { return ValueWork() }
        let wasHeld: Bool = !values.files.damaged.isEmpty && waitsForValues
        let steps: Int = steps
        let jobs: [ValueJob.Work] = service.serve(
            &member, applied: index, hasPeers: isRepairVersionActive, at: now
        ) {
            hooks.locate(machine, $0, 32 * steps)
        } copies: {
            hooks.copies(machine, $0)
        }
        var work: ValueWork = ValueWork(
            jobs: jobs.map { ValueJob(owner: values.files.owner, work: $0) })
        if let deadline = service.repairer.deadline {
            if deadline > now.monotonic { work.deadline = deadline } else { work.hasMore = true }
        }
        if let command = values.skippedCommand {
            if member.replica?.skipDecision(on: command).isSettled == true {
                skip(command, &member)
            }
        } else if let value = service.blocker(of: index.next, isHalfway: isHalfway),
            service.bypass(value, at: index.next, &member, at: now)
        {
            if decideToSkip(needing: value, &member, at: now) {
                (work.hasMore, work.skipCause) = (true, value.error)
            }
        }
        if values.files.damaged.hasChanged || wasHeld && !waitsForValues { work.hasMore = true }
        return work
    }

    /// Tries to log a decision to skip the paused command, which needs a lost value.
    ///
    /// If the command cannot be skipped, the member fails.
    /// - Returns: Whether the decision has been logged.
    private mutating func decideToSkip(
        needing value: DamagedValue, _ member: inout Member, at now: Moment
    ) -> Bool {
        if isRepairVersionActive, let command = pausedCommand, member.decideToSkip(command, at: now)
        {
            guard member.replica?.skipDecision(on: command).isLogged == true else { return false }
            values?.skippedCommand = command
            return true
        }
        member.fail(
            RaftError(
                .logDamaged,
                "\(value.error.message), and entry \(index.next) of the log needs that value"
            ).keepingFromStart)
        return false
    }

    /// Fails the command at which applying has paused, because it needs a value whose copy on disk is lost.
    /// If the command has already changed the state, the member rebuilds the state by replaying its log without it.
    private mutating func skip(_ command: CommandPosition, _ member: inout Member) {
        guard tiering?.repairs?.abandon(&machine) == true else {
            return member.take(
                damage: RaftError(
                    .logDamaged,
                    "command \(command) needs a lost value, so the state is rebuilt without it"))
        }
        noteSkip(of: command)
        member.replica?.containment.noteSkipped(command)
        values?.skippedCommand = nil
        values?.files.isSuspended = false
    }
}
