// SPDX-License-Identifier: Apache-2.0

// Shutdown, removal and failure of a member.
extension Member {
    /// Starts a graceful shutdown. A serving member transfers leadership, and lets pending requests finish first.
    package mutating func stop(at now: Moment) {
        switch phase {
        case .loading, .bootstrapping, .recovering, .repairing: close()
        case .serving:
            phase = .draining(until: now.monotonic + configuration.options.leaderWait)
            replica?.startLeadershipTransfer(at: now)
        case .draining, .closing, .ended: break
        }
    }

    /// Schedules the shutdown of a member that was removed. It keeps serving briefly, so that its clients can leave.
    mutating func leave(since index: LogIndex, at now: Moment) {
        guard removalDeadline == nil else { return }
        removalDeadline = now.monotonic + configuration.options.leaderWait
        actions.append(.tell(.removed(since: index)))
        failure = removal(since: index)
    }

    func removal(since index: LogIndex) -> RaftError {
        RaftError(
            .removed,
            "member \(configuration.member) was removed from its cluster at index \(index); to add it again, "
                + "delete \(location) and join as a new member"
        )
    }

    /// Stops the member because of a fatal error.
    package mutating func fail(_ error: RaftError) {
        switch phase {
        case .loading, .bootstrapping, .recovering, .repairing, .serving, .draining:
            failure = error
            close()
        case .closing:
            // Report an error during the final writes, so that the shutdown does not look clean.
            if failure == nil { failure = error }
        case .ended: break
        }
    }

    /// Stops the member because its transport could not start listening.
    package mutating func couldNotStartTransport(_ error: RaftError) {
        isTransportStarted = false
        // Drop the queued actions, so that a start that has failed does not modify the data directory.
        if !isStopping { actions.removeAll() }
        fail(error)
    }

    /// Completes the shutdown after the log and reader threads have finished.
    /// - Parameter error: The error that kept them from finishing their work, if any.
    package mutating func closed(because error: RaftError?) {
        guard case .closing = phase else { return }
        phase = .ended
        replica = nil
        actions.append(.end(failure ?? error))
    }

    mutating func close() {
        // If the member is stopped before its driver has run any action, it does not touch the data directory.
        if case .loading = phase { actions.removeAll() }
        phase = .closing
        replica?.close(.stopped, .stopped)
        if let last = replica?.takeOutput() { actions.append(.carryOut(last)) }
        if isTransportStarted { actions.append(.stopTransport) }
        actions.append(.close)
    }
}
