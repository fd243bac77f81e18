// SPDX-License-Identifier: Apache-2.0

/// The Raft consensus algorithm as a deterministic state machine that takes events and emits effects.
///
/// It follows Ongaro's dissertation, *Consensus: Bridging Theory and Practice* (2014): leader election (§3.4),
/// replication (§3.5), the safety rules (§3.6), PreVote (§9.6), CheckQuorum (§6.2), read indexes (§6.4), leadership
/// transfer (§3.10), and writing the leader's log in parallel with replication (§10.2.1).
///
/// The core does no I/O, and gets its time and random seed as arguments. So the same events always give the same
/// effects. It knows the terms and sizes of entries, but never sees their commands.
///
/// Types enforce three rules:
/// - Votes, vote requests and acknowledgments are ``Promise``s. ``Durability`` holds each until its state is on disk.
/// - A configuration takes effect when it is appended. ``ConfigurationHistory`` undoes it if the entry is truncated.
/// - Leader-only state is in ``Leadership``, which is discarded when the leader steps down.
package struct RaftCore: Sendable {
    package let id: MemberID
    package let options: CoreOptions

    // Persistent state, which a restart recovers from disk.
    package internal(set) var hardState: HardState
    package internal(set) var log: TermIndex
    package internal(set) var configurations: ConfigurationHistory

    // Volatile state.
    package internal(set) var role = Role.follower
    package internal(set) var leader: MemberID?
    /// The last index known to be committed. It never decreases, and never exceeds the last index of the log.
    package internal(set) var commitIndex: LogIndex = .zero
    /// The highest plausible commit index that a leader has reported. It may be beyond the end of this member's log.
    var leaderCommit: LogIndex = .zero
    /// The last index at which this log is known to match the current leader's, synced or not. A new term resets it.
    package internal(set) var matched: LogIndex = .zero
    /// The highest plausible index that the current leader has announced to this member as synced to its disk.
    var leaderSynced: LogIndex = .zero
    /// The peers known to run a release without ``SyncNotice``, with which followers commit by themselves. While the
    /// configuration contains any of them, this member sends no sync notices.
    var olderPeers: [MemberID] = []
    /// Whether leases are enabled. The initial value is ``CoreOptions/usesLeases``.
    package internal(set) var usesLeases: Bool
    /// True if heartbeat replies may carry a lease promise. ``Member`` overwrites the initial value at startup. It
    /// keeps the value false until the length of a promise is on disk, so that a restart cannot cut a promise short.
    var isPromiseRecorded: Bool = true
    package internal(set) var durability: Durability
    package internal(set) var sizes: EntrySizes

    /// The votes collected so far; nil unless the role is ``Role/preCandidate`` or ``Role/candidate``.
    var campaign: Campaign?
    /// The state that only a leader has; nil in any other role.
    package internal(set) var leadership: Leadership?

    var random: SplitMix64
    var electionDeadline: MonotonicTime
    /// Until this time, a connected member may be silent because it is applying a slow entry (``LongEntry``). That
    /// delays elections, and keeps a leader from stepping down because its majority is silent.
    var busyUntil: MonotonicTime = .zero
    /// While true, this member lets a few election timeouts pass before it starts a pre-vote, so that a healthy member
    /// can win. The replica may set it when this member is degraded by a slow disk, slow applying or bad links.
    var defersCampaigns: Bool = false
    /// A restarted member that has not heard from a leader does not campaign before this time, but it still votes.
    /// If elected, it might stamp entries from a wrong system clock, which would expire the application's data
    /// early. So it waits for the application to give an upper bound on the true time. Giving one ends the wait.
    var campaignsFrom: MonotonicTime = .zero
    /// How many campaigns ``defersCampaigns`` has made this member skip; at most four. It is reset when this member
    /// accepts a leader or stops leading.
    var skippedCampaigns: Int = 0
    /// The members held back by a slow disk, slow applying or bad links. Leadership is not transferred to them.
    var degradedMembers: [MemberID] = []
    /// When this member last heard from the leader; nil if it follows no leader, or the leader's connection broke.
    /// While the contact is recent, this member grants no pre-vote, and no vote except in a leadership transfer.
    var leaderContact: MonotonicTime?
    /// The end of this member's lease promise. Until then it neither votes nor campaigns, except in a leadership
    /// transfer.
    package internal(set) var promisedUntil = MonotonicTime.zero

    /// Creates a follower from its recovered state.
    /// - Parameter configurations: The configurations in the snapshot and the log.
    /// - Parameter hardState: The recovered term and vote.
    /// - Parameter log: The terms of the recovered log. All of its entries must be on disk.
    /// - Parameter commit: The last index known to be committed.
    /// - Parameter window: The sizes in bytes of the newest entries, which are the ones in memory.
    /// - Parameter random: A generator for this core alone. It is used only for election timeouts.
    package init(
        id: MemberID, configurations: ConfigurationHistory, options: CoreOptions,
        hardState: HardState, log: TermIndex, commit: LogIndex = .zero, window: [Int],
        random: SplitMix64,
        now: MonotonicTime
    ) {
        precondition(
            commit <= log.lastIndex, "commit \(commit) beyond the log's \(log.lastIndex)")
        precondition(
            log.lastTerm <= hardState.term,
            "the log ends in term \(log.lastTerm), beyond the current \(hardState.term)")
        self.id = id
        self.options = options
        usesLeases = options.usesLeases
        self.hardState = hardState
        self.log = log
        self.random = random
        commitIndex = max(commit, log.base.index)
        self.configurations = configurations
        durability = Durability(durableIndex: log.lastIndex)
        precondition(
            window.count <= log.lastIndex - log.base.index, "more entries in memory than in the log"
        )
        sizes = EntrySizes(first: LogIndex(log.lastIndex.rawValue - UInt64(window.count)).next)
        for byteCount in window { sizes.append(byteCount) }
        electionDeadline = now
        startElectionTimer(now)
        // This member may have made a lease promise just before it restarted, and must still keep it.
        if options.usesLeases { promisedUntil = now + options.electionTimeoutMinimum }
    }

    package var term: Term { hardState.term }

    /// The newest configuration in the log, which is in effect whether or not it is committed.
    package var configuration: Configuration {
        _read { yield configurations.newest.configuration }
    }

    /// True if the leader may append a configuration entry.
    ///
    /// The previous configuration must be committed. So must an entry of the leader's own term (Ongaro's 2015
    /// correction). After that, no competing configuration that an earlier leader left on other members can be
    /// committed.
    package var mayChangeMembers: Bool {
        mayAppend && hasCommittedInTerm && configurations.newest.index <= commitIndex
    }

    package var logEnd: LogEnd { LogEnd(term: log.lastTerm, index: log.lastIndex) }

    /// True if an entry of the current term is committed. Until then, a leader gives no read index (dissertation §6.4).
    package var hasCommittedInTerm: Bool { log.term(at: commitIndex) == .term(term) }

    /// When the core's next timer expires, so that the caller has to pass in ``Event/deadlinePassed``.
    package var deadline: MonotonicTime {
        leadership?.deadline ?? electionDeadline
    }

    /// Handles one event.
    /// - Parameter now: The current time. It must not decrease between calls.
    /// - Parameter effects: The buffer to which the resulting effects are appended.
    package mutating func step(
        _ event: Event, at now: MonotonicTime, into effects: inout Effects
    ) {
        let before = RoleState(role: role, term: term, leader: leader)
        let earlier: SafetyState = safetyState
        switch event {
        case .received(let message, let sender):
            receive(message, from: sender, at: now, into: &effects)
        case .receivedPromise(let promise, let sender):
            receive(promise, from: sender, at: now, into: &effects)
        case .receivedEntries(let header, let entries, let sender):
            receive(header, entries, from: sender, at: now, into: &effects)
        case .deadlinePassed:
            deadlinePassed(at: now, into: &effects)
        case .persisted(let token):
            persisted(through: token, at: now, into: &effects)
        case .append(let entries):
            appendAsLeader(entries, at: now, into: &effects)
        case .read(let id):
            read(.local(id), at: now, into: &effects)
        case .fetched(let member, let first, let last, let byteCount):
            fetched(first, last, byteCount: byteCount, for: member, at: now, into: &effects)
        case .snapshotSent(let member, let last):
            snapshotSent(to: member, through: last, at: now, into: &effects)
        case .compacted(let base):
            precondition(base.index <= commitIndex, "compacting up to \(base.index)")
            log.compact(through: base)
            configurations.compact(through: base.index)
        case .evicted(let index):
            sizes.evict(through: index)
        case .transferLeadership(let successor):
            transferLeadership(to: successor, at: now, into: &effects)
        case .resign: if role == .leader { becomeFollower(of: nil, at: now, into: &effects) }
        case .announceCommit(let member):
            announceCommit(to: member, into: &effects)
        case .announceSync(let member, let index):
            announceSync(to: member, through: index, into: &effects)
        case .connected(let member):
            connected(member, at: now, into: &effects)
        case .disconnected(let member):
            disconnected(member, at: now)
            followerDisconnected(member, at: now, into: &effects)
            removeFastFollower(of: member, at: now, into: &effects)
        }
        let after = RoleState(role: role, term: term, leader: leader)
        if after != before { effects.add(.roleChanged(after)) }
        assertTransition(from: earlier)
        assert(invariantViolation == nil, invariantViolation ?? "")
    }
}

extension RaftCore {
    private mutating func receive(
        _ message: Message, from sender: MemberID, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        switch message {
        case .preVoteRequest(let request):
            receive(request, from: sender, at: now, into: &effects)
        case .preVoteReply(let reply):
            receive(reply, from: sender, at: now, into: &effects)
        case .voteRefused(let refusal):
            observe(refusal.term, at: now, into: &effects)
        case .appendRejected(let rejection):
            guard isCurrent(rejection.term, at: now, into: &effects) else { return }
            receive(rejection, from: sender, at: now, into: &effects)
        case .heartbeat(let heartbeat):
            receive(heartbeat, from: sender, at: now, into: &effects)
        case .heartbeatReply(let reply):
            guard isCurrent(reply.term, at: now, into: &effects) else { return }
            receive(reply, from: sender, at: now, into: &effects)
        case .commitNotice(let notice):
            guard notice.term == term, leader == sender else { return }
            follow(commit: notice.commit, into: &effects)
        case .syncNotice(let notice): receive(notice, from: sender, into: &effects)
        case .readIndexRequest(let request):
            guard request.term == term, role == .leader else { return }
            if request.takesSyncNotice, readIndex > commitIndex, mayAnnounceSync(to: sender) {
                let notice: SyncNotice = SyncNotice(
                    term: term, index: readIndex, readID: request.id)
                return announce(notice, to: sender, into: &effects)
            }
            read(.peer(sender, request.id), at: now, into: &effects)
        case .readIndexReply(let reply):
            guard reply.term == term, leader == sender else { return }
            // The read index is committed. Commit it now, so that the read need not wait for the next heartbeat.
            follow(commit: reply.index, into: &effects)
            effects.add(.readable(reply.id, at: reply.index))
        case .transferRequest(let request):
            guard request.term == term else { return }
            transferLeadership(to: request.successor, at: now, into: &effects)
        case .timeoutNow(let order): receive(order, from: sender, at: now, into: &effects)
        }
    }

    private mutating func receive(
        _ promise: Promise, from sender: MemberID, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        switch promise {
        case .voteRequest(let request):
            receive(request, from: sender, at: now, into: &effects)
        case .voteGranted(let grant):
            guard isCurrent(grant.term, at: now, into: &effects) else { return }
            countVote(of: sender, as: .candidate, at: now, into: &effects)
        case .appendAccepted(let acceptance):
            guard isCurrent(acceptance.term, at: now, into: &effects) else { return }
            receive(acceptance, from: sender, at: now, into: &effects)
        }
    }

    private mutating func deadlinePassed(at now: MonotonicTime, into effects: inout Effects) {
        guard now >= deadline else { return }
        switch role {
        case .leader: leaderDeadlinePassed(at: now, into: &effects)
        case .follower where now < busyUntil && leaderContact != nil: restartElectionTimer(now)
        case .follower, .preCandidate, .candidate: startPreVote(at: now, into: &effects)
        }
    }

    private mutating func persisted(
        through token: UInt64, at now: MonotonicTime, into effects: inout Effects
    ) {
        for held in durability.completed(through: token) {
            switch held {
            case .message(let message, let receiver):
                if message.term == term { effects.add(.send(message, to: receiver)) }
            case .promise(let promise, let receiver):
                // Drop held votes and acknowledgments of an earlier term. Their election or leader is obsolete.
                if promise.term == term { effects.add(.release(promise, to: receiver)) }
            }
        }
        switch role {
        case .follower: commitSyncedEntries(into: &effects)
        case .preCandidate: break
        case .candidate:
            if durability.isTermDurable {
                countVote(of: id, as: .candidate, at: now, into: &effects)
            }
        case .leader: advanceCommit(at: now, into: &effects)
        }
    }
}

extension RaftCore {
    /// Sends a message that carries the current term, or holds it until that term is on disk.
    mutating func sendOnceTermIsDurable(
        _ message: Message, to receiver: MemberID, into effects: inout Effects
    ) {
        assert(message.term == term, "a reply must carry the current term")
        if durability.isTermDurable {
            effects.add(.send(message, to: receiver))
        } else {
            durability.holdForTerm(.message(message, receiver))
        }
    }

    /// Sends a vote request, vote or acknowledgment once the term, the vote and the log through `index` are on disk.
    mutating func sendOnceDurable(
        _ promise: Promise, coveringLogTo index: LogIndex, to receiver: MemberID,
        into effects: inout Effects
    ) {
        assert(index <= log.lastIndex, "an acknowledgment must not reach beyond the log")
        if durability.isHardStateDurable, index <= durability.durableIndex {
            effects.add(.release(promise, to: receiver))
        } else {
            durability.hold(.promise(promise, receiver))
        }
    }

    /// Emits a request to write the term, the vote and any log changes to disk.
    mutating func persist(
        truncateFrom: LogIndex? = nil, appended: Range<LogIndex>? = nil,
        bringing change: Durability.HardStateChange = .nothing, into effects: inout Effects
    ) {
        let token = durability.request(last: log.lastIndex, bringing: change)
        effects.add(
            .persist(
                PersistRequest(
                    token: token, hardState: hardState, truncateFrom: truncateFrom,
                    appended: appended ?? log.lastIndex.next..<log.lastIndex.next)))
    }

    /// Checks the term of a message. If it is higher, this member adopts and persists it, and becomes a follower.
    mutating func observe(
        _ newTerm: Term, leader newLeader: MemberID? = nil, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        guard newTerm > term else { return }
        hardState = HardState(term: newTerm, vote: nil)
        matched = .zero
        leaderSynced = .zero
        becomeFollower(of: newLeader, at: now, into: &effects)
        persist(bringing: .term, into: &effects)
    }

    /// True if a reply is from the current term and this member is not a follower. A higher term is adopted first.
    mutating func isCurrent(
        _ replyTerm: Term, at now: MonotonicTime, into effects: inout Effects
    ) -> Bool {
        observe(replyTerm, at: now, into: &effects)
        return replyTerm == term && role != .follower
    }

    /// Becomes a follower, discards any leader or candidate state, and restarts the election timer.
    mutating func becomeFollower(
        of newLeader: MemberID?, at now: MonotonicTime, into effects: inout Effects
    ) {
        if leadership != nil { effects.add(.readsLost) }
        if leadership != nil || newLeader != nil { skippedCampaigns = 0 }
        leadership = nil
        campaign = nil
        role = .follower
        leader = newLeader
        leaderContact = newLeader == nil ? nil : now
        restartElectionTimer(now)
    }

    /// Sets the first election deadline. For a sole voter it is `now`, but `startPreVote` may postpone the campaign.
    private mutating func startElectionTimer(_ now: MonotonicTime) {
        guard configuration.voters != [id] else { return }
        // A new group has no leader to wait for, so its first voter campaigns early. The others use a normal timeout.
        guard hardState.term == .zero, configuration.voters.first == id else {
            return restartElectionTimer(now)
        }
        let delay = options.electionDelayAfterDisconnect
        electionDeadline = now + randomInterval(delay.lowerBound, delay.upperBound)
    }

    /// Picks a new election timeout. It is random, so that split votes are rare (dissertation §3.4).
    mutating func restartElectionTimer(_ now: MonotonicTime) {
        electionDeadline =
            now
            + randomInterval(options.electionTimeoutMinimum, options.electionTimeoutMaximum)
    }

    mutating func randomInterval(_ shortest: Interval, _ longest: Interval) -> Interval {
        let width = longest.nanoseconds - shortest.nanoseconds
        return Interval(nanoseconds: shortest.nanoseconds + random.next(below: width + 1))
    }

    /// Appends an entry to the log. A configuration in it takes effect immediately (§4.1).
    mutating func append(_ entry: EntryStub) {
        log.append(entry.term)
        sizes.append(entry.byteCount)
        if case .configuration(let configuration)? = entry.meaning {
            configurations.append(configuration, at: log.lastIndex)
        }
    }

    /// Advances the commit index to `index`, unless it is already that high.
    mutating func commit(through index: LogIndex, into effects: inout Effects) {
        guard index > commitIndex else { return }
        precondition(index <= log.lastIndex, "commit \(index) beyond the log's \(log.lastIndex)")
        commitIndex = index
        effects.add(.commit(index))
    }
}
