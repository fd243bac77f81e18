// SPDX-License-Identifier: Apache-2.0

/// Changes the membership. Any member accepts a requested change and forwards it, and the leader carries it out.
struct MembershipHandler: Sendable {
    var calls: MembershipCalls
    var coordinator: MembershipCoordinator = MembershipCoordinator()
    var peers: PeerList = PeerList()
    var removal: RemovalNotice = RemovalNotice()
    /// This member's new address, from when a configuration entry changes it until `Replica.takeNews()` reports that.
    var newAddress: String?
    /// True while this member, as the leader, waits for the change of a member's address to be committed.
    var awaitsMove: Bool = false
    /// How long a requested membership change may wait, on the caller's member or in the leader's queue.
    let timeout: Interval

    /// False if no membership change is requested or in progress, and the transport's list of peers is current.
    @inline(__always)
    func hasWork(_ core: RaftCore) -> Bool {
        !calls.isEmpty || peers.needsUpdate(removedFollowerCount: core.removedFollowerCount)
            || core.role == .leader
                && (coordinator.hasRequests || Self.isChanging(core) || awaitsMove
                    || core.configurations.newest.index > core.commitIndex)
    }

    @inline(__always)
    private static func isChanging(_ core: RaftCore) -> Bool {
        core.configuration.change != nil || !core.configuration.joining.isEmpty
            || !core.configuration.mayKeepLeading(core.id)
    }

    mutating func receive(
        _ message: MembershipMessage, from peer: MemberID, _ core: RaftCore, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) {
        switch message {
        case .request(let request):
            guard core.role == .leader, request.term == core.term else { return }
            guard coordinator.admit(request, from: peer) else { return }
            enqueue(request, from: peer, on: core.id, at: now, into: &output)
        case .reply(let reply):
            guard reply.term == core.term, peer == core.leader else { return }
            calls.receive(reply)
        case .dismissal(let index):
            removal.reported(
                since: index, to: core.id, committed: core.configurations.step(at: core.commitIndex)
            )
        }
    }

    /// Notes whether this member was removed by an entry that it has applied, or that its snapshot covers.
    mutating func noteRemoval(through index: LogIndex, _ core: RaftCore) {
        removal.applied(core.configurations.step(at: index), on: core.id)
    }

    /// Tells a peer that requests votes or a snapshot that it was removed, if it is not in the configuration.
    ///
    /// Such a peer was probably down during its removal. It ignores the message if this member's configuration is older
    /// than its own.
    static func dismissIfRemoved(
        _ peer: MemberID, _ core: RaftCore, into output: inout ReplicaOutput
    ) {
        let step = core.configurations.step(at: core.commitIndex)
        guard !step.configuration.contains(peer), !core.configuration.contains(peer) else { return }
        output.send(.membership(.dismissal(since: step.index)), to: peer)
    }

    /// The members that the transport must reach; nil if they have not changed.
    mutating func takePeers(_ core: RaftCore) -> [Peer]? {
        guard peers.needsUpdate(removedFollowerCount: core.removedFollowerCount) else { return nil }
        let former: String? = peers.address(of: core.id)
        defer {
            let current: String? = peers.address(of: core.id)
            if former != nil, current != former { newAddress = current }
        }
        return peers.update(
            to: core.configurations.newest, removedFollowerCount: core.removedFollowerCount
        ) {
            core.leadership?.position(of: $0) != nil
        }
    }

    // MARK: On the member that accepted the request

    mutating func sendRequests(
        _ core: RaftCore, at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        guard let leader = core.leader else { return }
        for request in calls.takeUnsent(in: core.term) {
            if leader == core.id {
                enqueue(request, from: leader, on: leader, at: now, into: &output)
            } else {
                output.send(.membership(.request(request)), to: leader)
            }
        }
    }

    /// Reports the results of the membership changes that local callers have requested.
    /// The identity, the time and the versions go into the invitations of new members.
    mutating func finishCalls(
        _ core: RaftCore, _ identity: Identity, lastStamp: ClusterTime, versions: Versions,
        at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        for (token, result) in calls.takeFinished(core, at: now) {
            let outcome: Result<MembershipOutcome, MembershipError> = result.map {
                MembershipOutcome(
                    of: $0.changes, $0.entry, $0.configuration, in: identity, time: lastStamp,
                    versions: versions)
            }
            output.memberships.append((token, outcome))
        }
    }

    mutating func close(_ error: MembershipError, into output: inout ReplicaOutput) {
        for (token, error) in calls.cancelAll(error) {
            output.memberships.append((token, .failure(error)))
        }
    }

    // MARK: On the leader

    /// Starts or refuses the next queued membership change.
    /// - Returns: False if no request is due.
    @inline(__always)
    mutating func beginChange(
        _ core: RaftCore, at now: MonotonicTime, into output: inout ReplicaOutput
    ) -> Bool {
        guard let (peer, request) = coordinator.nextRequest(core, at: now) else { return false }
        let result: Result<LogEnd, MembershipError>
        do throws(MembershipError) {
            output.request(
                Self.append(try MembershipCoordinator.configuration(for: request, core, at: now)))
            result = .success(LogEnd(term: core.term, index: core.log.lastIndex.next))
        } catch {
            result = .failure(error)
        }
        reply(result, to: request, of: peer, on: core.id, into: &output)
        return true
    }

    /// Takes the next step of the membership change in progress.
    mutating func continueChange(
        _ core: RaftCore, at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        // Append an empty entry once an address change is committed. Members store the commit index only with their
        // next log write, and without it they would exclude the moved member from majorities again after a restart.
        if exchange(&awaitsMove, with: PendingMove.exists(core)), !awaitsMove, core.mayAppend {
            return output.request(.append(.tick))
        }
        guard Self.isChanging(core) else { return }
        switch coordinator.nextStep(core, at: now) {
        case .append(let configuration):
            assert(
                configuration.voters == core.configuration.voters
                    || core.configuration.change?.isJoint == true,
                "voters change only by joint consensus")
            output.request(Self.append(configuration))
        case .transferLeadership: output.request(.startLeadershipTransfer)
        case nil: break
        }
    }

    private mutating func enqueue(
        _ request: MembershipRequest, from peer: MemberID, on member: MemberID,
        at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        if coordinator.enqueue(request, from: peer, deadline: now + timeout) { return }
        reply(.failure(.overloaded), to: request, of: peer, on: member, into: &output)
    }

    private mutating func reply(
        _ result: Result<LogEnd, MembershipError>, to request: MembershipRequest,
        of peer: MemberID, on member: MemberID, into output: inout ReplicaOutput
    ) {
        let reply: MembershipReply = MembershipReply(
            term: request.term, id: request.id, result: result)
        if peer == member {
            calls.receive(reply)
        } else {
            output.send(.membership(.reply(reply)), to: peer)
        }
    }

    private static func append(_ configuration: Configuration) -> ReplicaAction {
        var writer: ByteWriter = ByteWriter()
        configuration.write(to: &writer)
        return .append(.configuration, payload: writer.bytes)
    }
}
