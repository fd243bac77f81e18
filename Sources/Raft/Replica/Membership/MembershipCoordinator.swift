// SPDX-License-Identifier: Apache-2.0

/// Holds a leader's queue of requested membership changes, and decides which configuration to append next.
///
/// The remaining steps of a change are in the log, so any leader can continue it.
struct MembershipCoordinator: Sendable {
    /// The next step of a membership change that is in progress.
    enum Step: Sendable, Equatable {
        case append(Configuration)
        /// Transfers leadership, because this leader is not among the new voters. One of those has to finish the
        /// change.
        case transferLeadership
    }

    private var queue: [(member: MemberID, request: MembershipRequest, deadline: MonotonicTime)] =
        []
    /// No further leadership transfer is attempted before this time.
    private var nextTransfer = MonotonicTime.zero

    /// The highest ids of the membership requests from each peer during this leadership, sorted, to detect duplicates.
    /// Never iterated, so hash order does not matter.
    private var seenIDs: [MemberID: [UInt64]] = [:]

    static let capacity = 64

    /// Records the id of a peer's membership request. A transport may deliver it twice, and changes are not idempotent.
    /// - Returns: False if the request is a duplicate, or is too old to tell.
    mutating func admit(_ request: MembershipRequest, from peer: MemberID) -> Bool {
        let seen: [UInt64] = seenIDs[peer] ?? []
        guard !seen.contains(request.id), seen.count < Self.capacity || request.id > seen[0] else {
            return false
        }
        seenIDs[peer] = (seen + [request.id]).sorted().suffix(Self.capacity)
        return true
    }

    /// Queues a membership request until no other change is in progress.
    /// - Returns: False if ``capacity`` requests are already waiting.
    mutating func enqueue(
        _ request: MembershipRequest, from member: MemberID, deadline: MonotonicTime
    ) -> Bool {
        guard queue.count < Self.capacity else { return false }
        queue.append((member, request, deadline))
        return true
    }

    /// Drops the queued membership requests. Their callers notice the change of term or time out.
    mutating func stepDown() { (queue, seenIDs) = ([], [:]) }

    var hasRequests: Bool { !queue.isEmpty }

    /// Removes and returns the next membership request whose caller still waits, if a change may begin now.
    @inline(__always)
    mutating func nextRequest(
        _ core: borrowing RaftCore, at now: MonotonicTime
    ) -> (member: MemberID, request: MembershipRequest)? {
        guard !queue.isEmpty, core.mayChangeMembers, core.configuration.change?.isJoint != true
        else { return nil }
        while !queue.isEmpty {
            let next = queue.removeFirst()
            if next.deadline > now { return (next.member, next.request) }
        }
        return nil
    }

    /// Returns the configuration that begins a requested membership change.
    /// - Throws: If the request is outdated or invalid, or would leave the cluster without a reachable majority.
    static func configuration(
        for request: MembershipRequest, _ core: RaftCore, at now: MonotonicTime
    ) throws(MembershipError) -> Configuration {
        let newest = core.configurations.newest
        if let expected = request.expected, expected != newest.index {
            throw .outdated(since: newest.index)
        }
        let next = try newest.configuration.changed(by: request.changes) {
            core.isReachable($0, at: now)
        }
        assert(next.voters == newest.configuration.voters, "voters change only by joint consensus")
        assert(next.highestID >= newest.configuration.highestID, "member ids must not be reused")
        if let change = next.change {
            // Current voters must be reachable now. Future voters count as reachable, because the change waits for
            // them.
            let reachable = change.voters.filter {
                !core.configuration.hasVote($0) || core.isReachable($0, at: now)
            }
            guard reachable.count >= Configuration.quorum(of: change.voters) else {
                throw .noMajority(reachable: reachable, of: change.voters)
            }
        }
        try checkMoves(in: next, core, at: now)
        return core.isReady(for: next, at: now) ? next.begun ?? next : next
    }

    /// Checks that the voters whose addresses stay the same are a reachable majority, because a member stops counting
    /// as soon as the change of its address is appended.
    private static func checkMoves(
        in next: Configuration, _ core: RaftCore, at now: MonotonicTime
    ) throws(MembershipError) {
        let current: Configuration = core.configuration
        let moved: [MemberID] = PendingMove.members(movedFrom: current, to: next)
        // A sole voter needs no other majority, because it commits the change of its own address before it stops.
        guard !moved.isEmpty, current.voters != [core.id] else { return }
        let working: [MemberID] = current.voters.filter {
            !moved.contains($0) && core.isReachable($0, at: now)
        }
        guard working.count >= Configuration.quorum(of: current.voters) else {
            throw .noMajority(reachable: working, of: current.voters)
        }
    }

    /// Returns the next step of the membership change in progress, if it can be taken now.
    mutating func nextStep(_ core: RaftCore, at now: MonotonicTime) -> Step? {
        guard core.mayChangeMembers else { return nil }
        if let begun = core.configuration.begun {
            return core.isReady(for: core.configuration, at: now) ? .append(begun) : nil
        }
        guard core.configuration.mayKeepLeading(core.id) else {
            guard now >= nextTransfer else { return nil }
            nextTransfer = now + core.options.electionTimeoutMaximum * 2
            return .transferLeadership
        }
        if let completed = core.configuration.completed { return .append(completed) }
        let ready = core.configuration.joining.filter { core.isCaughtUp($0, at: now) }
        return ready.isEmpty ? nil : .append(core.configuration.giving(votesTo: ready))
    }
}

// What a leader knows about the members that a membership change depends on.
extension RaftCore {
    /// Whether all voters that a membership change adds, and a majority of the resulting voters,
    /// have nearly the whole log.
    fileprivate func isReady(for next: Configuration, at now: MonotonicTime) -> Bool {
        guard let change = next.change else { return false }
        let ready = change.voters.filter { isCaughtUp($0, at: now) }
        return ready.count >= Configuration.quorum(of: change.voters)
            && change.voters.allSatisfy { configuration.hasVote($0) || ready.contains($0) }
    }

    fileprivate func isCaughtUp(_ member: MemberID, at now: MonotonicTime) -> Bool {
        guard member != id else { return true }
        guard let progress = progress(of: member), isRecentlyActive(progress, at: now),
            progress.mode == .replicate, progress.match.next >= sizes.first
        else { return false }
        return sizes.byteCount(after: progress.match) <= options.inflightBytes / 4
    }

    fileprivate func isReachable(_ member: MemberID, at now: MonotonicTime) -> Bool {
        guard member != id else { return true }
        return progress(of: member).map { isRecentlyActive($0, at: now) } ?? false
    }

    private func progress(of member: MemberID) -> Progress? {
        guard let leadership, let position = leadership.position(of: member) else { return nil }
        return leadership.progress[position]
    }
}
