// SPDX-License-Identifier: Apache-2.0

/// Somebody here who wants other members.
struct MembershipCall: Sendable {
    enum Stage: Sendable {
        /// For a leader.
        case waiting
        /// For the leader of this term, who was asked.
        case asked(Term)
        /// For the entry that begins the change.
        case begun(LogEnd)
        case refused(MembershipError)
    }

    /// Names the call in ``ReplicaOutput/memberships``.
    let token: UInt64
    /// Names it to the leader, with the member's life: the answer to what an earlier one asked may come to this one.
    let id: UInt64
    let changes: [MembershipChange]
    let expected: LogIndex?
    let deadline: MonotonicTime
    var stage = Stage.waiting
}

/// What a member has to do about who else is one.
struct Memberships: Sendable {
    var calls: [MembershipCall] = []
    /// What a leader was asked for and has not begun, and until when somebody waits for that.
    var requests: [(member: MemberID, request: MembershipRequest, until: MonotonicTime)] = []
    /// Whom the transport was told to reach, in that configuration and with so many who have left.
    var reached: [Peer] = []
    var reachedAt: (step: ConfigurationHistory.Step, departed: Int)?
    /// A leader that is to lose its vote does not try again before then to leave its office.
    var nextHandOver = MonotonicTime.zero
    /// Since when this member is none any more, if it is to be told.
    var removedSince: LogIndex?

    /// How many callers may wait, and how many requests.
    static let most = 64
}

// Changes of the members, for whoever asks for them on any member. A leader begins them, and whoever leads carries them
// on: what is to come stands in the log.
extension Replica {
    /// Has the members changed; what comes of it is told in ``ReplicaOutput/memberships``.
    /// - Parameters:
    ///   - changes: Carried out as one.
    ///   - expected: The entry that brought the members whom the caller knows: nothing is done if there are others by now.
    ///   - token: Names the call.
    package mutating func changeMembers(
        _ changes: [MembershipChange], after expected: LogIndex?, for token: UInt64, at now: Moment
    ) throws(MembershipError) {
        guard memberships.calls.count < Memberships.most else { throw .overloaded }
        memberships.calls.append(
            MembershipCall(
                token: token, id: stream.boot << 40 | token, changes: changes, expected: expected,
                deadline: now.monotonic + options.proposalTimeout))
    }

    mutating func manageMembers(at now: Moment) {
        if !memberships.calls.isEmpty { askForMembers(at: now) }
        if core.role == .leader {
            while let next = memberships.requests.first, core.mayChangeMembers,
                core.configuration.change?.isJoint != true
            {
                memberships.requests.removeFirst()
                guard next.until > now.monotonic else { continue }
                reply(begin(next.request, at: now), to: next.request, of: next.member, at: now)
            }
            if core.configuration.change != nil || !core.configuration.joining.isEmpty
                || !core.configuration.mayKeepLeading(member)
            {
                carryOnChange(at: now)
            }
        }
        if !memberships.calls.isEmpty { settleMembershipCalls(at: now) }
        reachMembers()
    }

    var membershipDeadline: MonotonicTime? { memberships.calls.map(\.deadline).min() }

    /// Gives up all who want other members.
    mutating func closeMembershipCalls(_ error: MembershipError) {
        for call in memberships.calls {
            let error: MembershipError =
                switch call.stage {
                case .waiting: error
                case .asked, .begun: .outcomeUnknown
                case .refused(let refusal): refusal
                }
            output.memberships.append((call.token, .failure(error)))
        }
        memberships.calls.removeAll()
    }
}

// On the member that was asked.
extension Replica {
    private mutating func askForMembers(at now: Moment) {
        guard let leader = core.leader else { return }
        for place in memberships.calls.indices {
            let call = memberships.calls[place]
            guard case .waiting = call.stage else { continue }
            memberships.calls[place].stage = .asked(core.term)
            let request = MembershipRequest(
                term: core.term, id: call.id, changes: call.changes, expected: call.expected)
            if leader == member {
                take(request, from: member, at: now)
            } else {
                send(.membership(.request(request)), to: leader, at: now)
            }
        }
    }

    private mutating func settleMembershipCalls(at now: Moment) {
        var calls: [MembershipCall] = []
        swap(&calls, &memberships.calls)
        for call in calls {
            if let result = outcome(of: call, at: now) {
                output.memberships.append((call.token, result))
            } else {
                memberships.calls.append(call)
            }
        }
    }

    private func outcome(
        of call: MembershipCall, at now: Moment
    ) -> Result<MembershipOutcome, MembershipError>? {
        let isOverdue = now.monotonic >= call.deadline
        switch call.stage {
        case .waiting: return isOverdue ? .failure(.noLeader) : nil
        case .refused(let error): return .failure(error)
        case .asked(let term):
            return isOverdue || term != core.term ? .failure(.outcomeUnknown) : nil
        case .begun(let entry):
            guard core.commitIndex >= entry.index else {
                return isOverdue ? .failure(.outcomeUnknown) : nil
            }
            // Another leader may have replaced it.
            let step = core.configurations.step(at: entry.index)
            guard step.index == entry.index, core.has(entry) else {
                return .failure(.outcomeUnknown)
            }
            return .success(MembershipOutcome(of: call.changes, entry, step.configuration, self))
        }
    }

    mutating func receive(_ message: MembershipMessage, from peer: MemberID, at now: Moment) {
        switch message {
        case .request(let request):
            guard core.role == .leader, request.term == core.term else { return }
            take(request, from: peer, at: now)
        case .reply(let reply):
            guard reply.term == core.term, peer == core.leader else { return }
            take(reply)
        case .dismissal(let index):
            // Whoever says so may know less than this member.
            let step = core.configurations.step(at: core.commitIndex)
            guard index > step.index || !step.configuration.contains(member) else { return }
            memberships.removedSince = index
        }
    }

    private mutating func take(_ reply: MembershipReply) {
        for place in memberships.calls.indices where memberships.calls[place].id == reply.id {
            guard case .asked(reply.term) = memberships.calls[place].stage else { continue }
            switch reply.result {
            case .success(let entry): memberships.calls[place].stage = .begun(entry)
            case .failure(let error): memberships.calls[place].stage = .refused(error)
            }
        }
    }

    /// Notes whether this member was removed by an entry that it has applied, or that its state stands for.
    mutating func noteRemoval(through index: LogIndex) {
        let step = core.configurations.step(at: index)
        if step.configuration.hasRemoved(member) { memberships.removedSince = step.index }
    }
}

// On the leader.
extension Replica {
    private mutating func take(
        _ request: MembershipRequest, from peer: MemberID, at now: Moment
    ) {
        guard memberships.requests.count < Memberships.most else {
            return reply(.failure(.overloaded), to: request, of: peer, at: now)
        }
        memberships.requests.append((peer, request, now.monotonic + options.proposalTimeout))
    }

    private mutating func reply(
        _ result: Result<LogEnd, MembershipError>, to request: MembershipRequest,
        of peer: MemberID, at now: Moment
    ) {
        let reply = MembershipReply(term: request.term, id: request.id, result: result)
        if peer == member {
            take(reply)
        } else {
            send(.membership(.reply(reply)), to: peer, at: now)
        }
    }

    private mutating func begin(
        _ request: MembershipRequest, at now: Moment
    ) -> Result<LogEnd, MembershipError> {
        let newest = core.configurations.newest
        if let expected = request.expected, expected != newest.index {
            return .failure(.outdated(since: newest.index))
        }
        do throws(MembershipError) {
            let next = try newest.configuration.changed(by: request.changes) {
                isReachable($0, at: now)
            }
            if let change = next.change { try requireMajority(of: change, at: now) }
            append(isReady(next, at: now) ? next.begun ?? next : next, at: now)
            return .success(core.logEnd)
        } catch {
            return .failure(error)
        }
    }

    /// Whoever votes by now has to be there: for those who don't yet the change waits.
    private func requireMajority(
        of change: Configuration.Change, at now: Moment
    ) throws(MembershipError) {
        let reachable = change.voters.filter {
            !core.configuration.hasVote($0) || isReachable($0, at: now)
        }
        guard reachable.count < Configuration.quorum(of: change.voters) else { return }
        throw .noMajority(reachable: reachable, of: change.voters)
    }

    /// Takes the next step of a change that was begun, by whoever led then.
    private mutating func carryOnChange(at now: Moment) {
        guard core.mayChangeMembers else { return }
        if let begun = core.configuration.begun {
            if isReady(core.configuration, at: now) { append(begun, at: now) }
        } else if !core.configuration.mayKeepLeading(member) {
            // Somebody who stays finishes it.
            guard now.monotonic >= memberships.nextHandOver else { return }
            memberships.nextHandOver = now.monotonic + options.core.electionTimeoutMaximum * 2
            handOver(at: now)
        } else if let completed = core.configuration.completed {
            append(completed, at: now)
        } else {
            let ready = core.configuration.joining.filter { keepsUp($0, at: now) }
            if !ready.isEmpty { append(core.configuration.giving(votesTo: ready), at: now) }
        }
    }

    /// Whether those who are to vote can: the newcomers among them, and a majority, have nearly all of the log.
    private func isReady(_ configuration: Configuration, at now: Moment) -> Bool {
        guard let change = configuration.change else { return false }
        let ready = change.voters.filter { keepsUp($0, at: now) }
        return ready.count >= Configuration.quorum(of: change.voters)
            && change.voters.allSatisfy { core.configuration.hasVote($0) || ready.contains($0) }
    }

    private func keepsUp(_ peer: MemberID, at now: Moment) -> Bool {
        guard peer != member else { return true }
        guard let progress = progress(of: peer), core.isHeard(progress, at: now.monotonic),
            progress.mode == .replicate, progress.match.next >= core.sizes.first
        else { return false }
        return core.sizes.byteCount(after: progress.match) <= options.core.inflightBytes / 4
    }

    private func isReachable(_ peer: MemberID, at now: Moment) -> Bool {
        guard peer != member else { return true }
        return progress(of: peer).map { core.isHeard($0, at: now.monotonic) } ?? false
    }

    private func progress(of peer: MemberID) -> Progress? {
        guard let leadership = core.leadership, let place = leadership.position(of: peer) else {
            return nil
        }
        return leadership.progress[place]
    }

    private mutating func append(_ configuration: Configuration, at now: Moment) {
        var writer = ByteWriter()
        configuration.write(to: &writer)
        append(.configuration, commands: [writer.bytes[...]], at: now)
    }

    /// Tells a member that goes on asking for votes, or for a state, that it was removed: it may have been away then. What
    /// this member knows may be older than the other: that ignores it then.
    mutating func dismissIfRemoved(_ peer: MemberID, at now: Moment) {
        let step = core.configurations.step(at: core.commitIndex)
        guard !step.configuration.contains(peer), !core.configuration.contains(peer) else { return }
        send(.membership(.dismissal(since: step.index)), to: peer, at: now)
    }

    /// Tells the transport whom to reach, when that changes: all members, and who has left and not gone yet.
    private mutating func reachMembers() {
        let departed = core.departedCount
        if let reachedAt = memberships.reachedAt, reachedAt.departed == departed,
            reachedAt.step == core.configurations.newest
        {
            return
        }
        memberships.reachedAt = (core.configurations.newest, departed)
        let configuration = core.configuration
        let leavers = memberships.reached.filter {
            !configuration.contains($0.id) && core.leadership?.position(of: $0.id) != nil
        }
        memberships.reached = configuration.members + leavers
        output.peers = memberships.reached
        let reached = memberships.reached
        snapshots.sending.removeAll { sending in !reached.contains { $0.id == sending.member } }
    }
}
