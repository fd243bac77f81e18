// SPDX-License-Identifier: Apache-2.0

// Membership changes. Any member accepts a call and forwards it, and the leader carries it out.
extension Replica {
    /// Starts a membership change, whose result is reported in ``ReplicaOutput/memberships``.
    /// - Parameters:
    ///   - changes: Carried out as one.
    ///   - expected: The index of the configuration that the caller knows. Nothing is done if there is a newer one.
    ///   - token: Identifies the call.
    package mutating func changeMembers(
        _ changes: [MembershipChange], after expected: LogIndex?, for token: UInt64, at now: Moment
    ) throws(MembershipError) {
        try membership.calls.add(
            changes, after: expected, token: token,
            deadline: now.monotonic + options.proposalTimeout)
    }

    mutating func manageMembers(at now: Moment) {
        if !membership.calls.isEmpty { sendMembershipRequests(at: now) }
        if core.role == .leader {
            while let (peer, request) = membership.coordinator.nextRequest(core, at: now.monotonic)
            {
                reply(begin(request, at: now), to: request, of: peer, at: now)
            }
            if core.configuration.change != nil || !core.configuration.joining.isEmpty
                || !core.configuration.mayKeepLeading(member)
            {
                continueChange(at: now)
            }
        }
        if !membership.calls.isEmpty { finishMembershipCalls(at: now) }
        if membership.peers.needsUpdate(departedCount: core.departedCount) { updatePeers() }
    }

    mutating func receive(_ message: MembershipMessage, from peer: MemberID, at now: Moment) {
        switch message {
        case .request(let request):
            guard core.role == .leader, request.term == core.term else { return }
            guard membership.coordinator.admit(request, from: peer) else { return }
            enqueue(request, from: peer, at: now)
        case .reply(let reply):
            guard reply.term == core.term, peer == core.leader else { return }
            membership.calls.receive(reply)
        case .dismissal(let index):
            let committed = core.configurations.step(at: core.commitIndex)
            membership.removal.reported(since: index, to: identity.member, committed: committed)
        }
    }

    /// Notes whether this member was removed by an entry that it has applied, or that its snapshot covers.
    mutating func noteRemoval(through index: LogIndex) {
        membership.removal.applied(core.configurations.step(at: index), on: identity.member)
    }

    /// Tells a member that keeps asking for votes or a snapshot that it was removed while it was down. If this member's
    /// configuration is the older one, the other ignores the message.
    mutating func dismissIfRemoved(_ peer: MemberID, at now: Moment) {
        let step = core.configurations.step(at: core.commitIndex)
        guard !step.configuration.contains(peer), !core.configuration.contains(peer) else { return }
        send(.membership(.dismissal(since: step.index)), to: peer, at: now)
    }

    /// Tells the transport whom to reach, when that changes.
    private mutating func updatePeers() {
        let peers = membership.peers.update(
            to: core.configurations.newest, departedCount: core.departedCount
        ) { core.leadership?.position(of: $0) != nil }
        guard let peers else { return }
        output.peers = peers
        snapshots.sender.cancelAll(except: peers)
    }
}

// On the member that was asked.
extension Replica {
    private mutating func sendMembershipRequests(at now: Moment) {
        guard let leader = core.leader else { return }
        for request in membership.calls.takeUnsent(in: core.term) {
            if leader == member {
                enqueue(request, from: member, at: now)
            } else {
                send(.membership(.request(request)), to: leader, at: now)
            }
        }
    }

    private mutating func finishMembershipCalls(at now: Moment) {
        for (token, result) in membership.calls.takeFinished(core, at: now.monotonic) {
            switch result {
            case .success(let change):
                let outcome = MembershipOutcome(
                    of: change.changes, change.entry, change.configuration, self)
                output.memberships.append((token, .success(outcome)))
            case .failure(let error): output.memberships.append((token, .failure(error)))
            }
        }
    }

    /// Fails all membership calls.
    mutating func closeMembershipCalls(_ error: MembershipError) {
        for (token, error) in membership.calls.cancelAll(error) {
            output.memberships.append((token, .failure(error)))
        }
    }
}

// On the leader.
extension Replica {
    private mutating func enqueue(
        _ request: MembershipRequest, from peer: MemberID, at now: Moment
    ) {
        let deadline = now.monotonic + options.proposalTimeout
        if membership.coordinator.enqueue(request, from: peer, deadline: deadline) { return }
        reply(.failure(.overloaded), to: request, of: peer, at: now)
    }

    private mutating func reply(
        _ result: Result<LogEnd, MembershipError>, to request: MembershipRequest,
        of peer: MemberID, at now: Moment
    ) {
        let reply = MembershipReply(term: request.term, id: request.id, result: result)
        if peer == member {
            membership.calls.receive(reply)
        } else {
            send(.membership(.reply(reply)), to: peer, at: now)
        }
    }

    private mutating func begin(
        _ request: MembershipRequest, at now: Moment
    ) -> Result<LogEnd, MembershipError> {
        do throws(MembershipError) {
            let next = try MembershipCoordinator.configuration(
                for: request, core, at: now.monotonic)
            append(next, at: now)
            return .success(core.logEnd)
        } catch {
            return .failure(error)
        }
    }

    private mutating func continueChange(at now: Moment) {
        switch membership.coordinator.nextStep(core, at: now.monotonic) {
        case .append(let configuration): append(configuration, at: now)
        case .transferLeadership: handOver(at: now)
        case nil: break
        }
    }

    private mutating func append(_ configuration: Configuration, at now: Moment) {
        var writer = ByteWriter()
        configuration.write(to: &writer)
        append(.configuration, commands: [writer.bytes[...]], at: now)
    }
}
