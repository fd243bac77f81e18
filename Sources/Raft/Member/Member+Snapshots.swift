// SPDX-License-Identifier: Apache-2.0

// Taking and installing snapshots, and rebuilding the state after damage or divergence.
extension Member {
    /// Returns the work that is due now on this member's own snapshot, such as beginning it or writing its next part.
    package mutating func snapshotNeed() -> SnapshotNeed {
        guard isParticipating else { return .nothing }
        return replica?.snapshotNeed() ?? .nothing
    }

    /// Installs a received snapshot by discarding the current state and recovering from disk, as after a restart.
    ///
    /// Pending commands of this member's clients may have been executed in entries that the snapshot replaces. So the
    /// old replica fails its pending requests, and then handles no more input.
    /// - Parameter error: Why the snapshot is unusable, if it is. The member then continues, and is sent another one.
    mutating func adopted(_ snapshot: Snapshot, _ error: RaftError?) {
        if let error { return actions.append(.tell(.diskTrouble("\(error)"))) }
        guard replica?.snapshotReceiving.lacks(snapshot) == true else { return }
        recoverFromDisk()
    }

    mutating func take(_ news: Replica.News, at now: Moment) {
        switch news {
        case .divergence(let divergence): take(rebuildLimit.review(divergence))
        case .health(let health): actions.append(.report(health))
        case .clockIsBehind: actions.append(.correctClock)
        case .removal(let index): leave(since: index, at: now)
        case .move(let address): stopIfMoved(to: address)
        case .values(let messages):
            damage.inbox += messages.prefix(DamageState.maximumInbox - damage.inbox.count)
        case .violation(let command):
            guard case .serving = phase else { return }
            replica?.output.report(.rebuilding(command))
            lastTrusted = command.index.previous
            isStateWrong = true
            recoverFromDisk()
        }
    }

    /// Handles a mismatch between this member's state checksum and those of other members.
    ///
    /// If a majority agrees on another checksum, this member's state is wrong. The member rebuilds it from a snapshot
    /// no newer than the last matching comparison, or else from another member's snapshot.
    private mutating func take(_ divergence: Divergence) {
        actions.append(.tell(.statesDiffer(divergence)))
        guard divergence.isOutvoted, !divergence.isPersistent else { return }
        lastTrusted = divergence.lastAgreed
        isStateWrong = true
        recoverFromDisk()
    }

    /// Handles a failure of the state machine to apply an entry, or to read its state from disk.
    package mutating func couldNotApply(_ error: RaftError) {
        guard isParticipating else { return }
        if case .draining = phase { return close() }
        // Treat an I/O error as damage. The error may be transient, and the recovery finds out by reading the files
        // again.
        take(
            damage: error.code == .inputOutput ? RaftError(.logDamaged, error.message) : error)
    }

    /// Rebuilds the damaged files of a durable state machine. If they may be the only copy of the state, or rebuilding
    /// has not helped, the member keeps them and stops.
    mutating func repairMachineFiles(after error: RaftError) {
        let path: String = "\(location)/\(DurableLocation.name)"
        damage.health.foundCount += 1
        guard replica?.hasOnlyState() == false else {
            return fail(
                .keepingFiles(
                    at: path, because: "are damaged (\(error)), and no other member has the state"))
        }
        guard damage.machineRepairs < DamageState.maximumMachineRepairs else {
            return fail(
                RaftError(
                    .logDamaged,
                    "the state machine's files in \(path) are damaged again after \(damage.machineRepairs) rebuilds "
                        + "(\(error)). The fault is in this member's disk or snapshot. Replace the member"
                ))
        }
        damage.machineRepairs += 1
        damage.isRepairingMachine = true
        isStateWrong = true
        couldNotApply(
            RaftError(
                .logDamaged, "the state machine's files are damaged (\(error)), so they are rebuilt"
            ))
    }

    /// Rebuilds the state if the error is damage to the log or state of a serving member. Otherwise the member fails.
    mutating func take(damage error: RaftError) {
        guard error.code == .logDamaged, case .serving = phase else { return fail(error) }
        actions.append(.tell(.diskTrouble("\(error)")))
        recoverFromDisk()
    }

    /// Discards the replica and the state, and recovers from disk as after a restart.
    ///
    /// A member that is stopping closes in this iteration instead, because its state can no longer answer its
    /// clients.
    mutating func recoverFromDisk() {
        if case .draining = phase { phase = .draining(until: .zero) }
        guard case .serving = phase, let founding else { return }
        damage.completedIndex = max(
            damage.completedIndex ?? .zero, replica?.glance().applied ?? .zero)
        replica?.close(.noLeader, .unavailable)
        phase = .recovering(founding)
        // The log is recovered only after the reader thread has finished its queued jobs.
        actions.append(.read(.comeToRest))
    }

    /// Starts the recovery, now that the reader thread has finished its queued jobs.
    mutating func readerDrained() {
        guard case .recovering(let founding) = phase else { return }
        actions.append(.discardState)
        actions.append(.write(.recover(request(founding))))
    }
}
