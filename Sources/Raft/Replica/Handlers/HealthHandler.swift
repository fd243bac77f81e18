// SPDX-License-Identifier: Apache-2.0

/// Acts on the findings of the ``HealthMonitor``: it sends health reports, and makes a degraded leader step down.
enum HealthHandler {
    @inline(never)
    static func check(
        _ health: inout HealthMonitor, _ core: inout RaftCore, applied: LogIndex,
        isDiskStalled: Bool, cluster: ClusterID, _ options: ReplicaOptions, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) {
        for (peer, message) in health.check(
            core, applied: applied, isDiskStalled: isDiskStalled, at: now)
        {
            output.send(
                message.map(WireMessage.health) ?? .bootstrap(.established(cluster)), to: peer)
        }
        core.defersCampaigns = health.yieldsLeadership
        core.degradedMembers = health.summary.degradedMembers.map(\.member)
        guard core.role == .leader, health.yieldsLeadership, let (cause, since) = health.symptom
        else {
            return
        }
        // Do not step down for a slow disk here, because the leader can still commit with the followers' disks.
        // `MemberDisks` decides when such a leader transfers leadership.
        if cause == .disk { return }
        // Prefer a leadership transfer to resigning: it is quicker than an election, but the
        // successor needs the whole log.
        if cause != .network, now - since < options.core.electionTimeoutMinimum {
            output.request(.startLeadershipTransfer)
        } else {
            output.request(.step(.resign))
        }
    }

    /// Whether to drop a message from the leader that this follower ignores, so that it can elect another.
    /// See ``HealthMonitor/ignored``.
    ///
    /// Only messages of that leader's term that would restart the election timer are dropped.
    @inline(never)
    static func ignores(_ message: WireMessage, _ health: HealthMonitor, in term: Term) -> Bool {
        guard health.ignored?.term == term else { return false }
        if case .message(.heartbeat(let heartbeat)) = message { return heartbeat.term == term }
        if case .message(.commitNotice(let notice)) = message { return notice.term == term }
        if case .entries(let append, _) = message { return append.term == term }
        return false
    }

    /// Checks that an append message agrees with this member's committed entries, and records a conflict in `health`.
    /// - Throws: If a leader sends entries that differ from committed ones.
    @inline(never)
    static func checkCommittedEntries(
        in message: WireMessage, _ core: RaftCore, _ health: inout HealthMonitor
    ) throws(DecodingFailure) {
        guard case .entries(let append, let entries) = message,
            let lost = core.lostEntry(by: append, entries)
        else { return }
        health.lostEntry = min(lost, health.lostEntry ?? lost)
        throw DecodingFailure(
            "entry \(lost) to match the local log, where it is committed", at: FrameHeader.length)
    }

    /// Answers a member that is still bootstrapping the cluster, which already exists here.
    static func receive(
        _ message: BootstrapMessage, from peer: MemberID, cluster: ClusterID,
        _ health: inout HealthMonitor, at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        switch message {
        case .hello: output.send(.bootstrap(.established(cluster)), to: peer)
        case .offer(let offered, _, _):
            let reply: BootstrapMessage =
                offered == cluster ? .accepted(cluster) : .established(cluster)
            output.send(.bootstrap(reply), to: peer)
        case .accepted(let accepted):
            if accepted == cluster { output.send(.bootstrap(.begin(cluster)), to: peer) }
        case .established: health.greeted(by: peer, at: now)
        case .begin: break
        }
    }
}
