// SPDX-License-Identifier: Apache-2.0

// Snapshots of one's own, and a member that is sent one, as the log does not hold any more what it lacks.
extension Member {
    /// What is to be done for a snapshot of its own, see ``Replica/glanceAtSnapshot()``.
    package mutating func snapshotNeed() -> SnapshotNeed {
        guard takesPart else { return .nothing }
        return replica?.glanceAtSnapshot() ?? .nothing
    }

    /// A snapshot that another member has sent counts now: leaves everything behind and begins from there, as a start
    /// would.
    ///
    /// What its clients have under way may have been carried out in entries that it will never see. Its replica says
    /// a last word, and takes part in nothing any more.
    /// - Parameter error: What is wrong with the snapshot: the member goes on, and will be sent another one.
    mutating func adopted(_ snapshot: Snapshot, _ error: RaftError?) {
        if let error { return actions.append(.tell(.diskTrouble("\(error)"))) }
        guard replica?.snapshotReceiving.lacks(snapshot) == true else { return }
        beginAnew()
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
            beginAnew()
        }
    }

    /// Others have another state than this member.
    ///
    /// If a majority has the same one, this member's is wrong: it is built anew, from what is older than the last
    /// comparison without a difference, or from what the others have.
    private mutating func take(_ divergence: Divergence) {
        actions.append(.tell(.statesDiffer(divergence)))
        guard divergence.isOutvoted, !divergence.isPersistent else { return }
        lastTrusted = divergence.lastAgreed
        beginAnew()
    }

    /// The state machine could not apply an entry, or read its state where that lies.
    package mutating func couldNotApply(_ error: RaftError) {
        guard takesPart else { return }
        if case .draining = phase { return close() }
        // A disk may be out of order for a moment only: that shows when all is read again.
        take(
            damage: error.code == .inputOutput ? RaftError(.logDamaged, error.message) : error)
    }

    /// The log, or the state, could not be read where it has to be.
    mutating func take(damage error: RaftError) {
        guard error.code == .logDamaged, case .serving = phase else { return fail(error) }
        actions.append(.tell(.diskTrouble("\(error)")))
        beginAnew()
    }

    /// Leaves everything behind and begins as a start would.
    ///
    /// A member that is stopping closes in this turn instead, because its state can no longer answer its clients.
    mutating func beginAnew() {
        if case .draining = phase { phase = .draining(until: .zero) }
        guard case .serving = phase, let founding else { return }
        damage.completedIndex = max(
            damage.completedIndex ?? .zero, replica?.glance().applied ?? .zero)
        replica?.close(.noLeader, .unavailable)
        phase = .recovering(founding)
        // The log is not read anew before the reader lane is at rest.
        actions.append(.read(.comeToRest))
    }

    /// The reader lane has done all that it had been given.
    mutating func readerCameToRest() {
        guard case .recovering(let founding) = phase else { return }
        actions.append(.discardState)
        actions.append(.write(.recover(request(founding))))
    }
}
