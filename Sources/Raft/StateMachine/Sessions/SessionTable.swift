// SPDX-License-Identifier: Apache-2.0

/// The part of the replicated state that deduplicates retried commands (dissertation §6.3).
///
/// Every state machine has such a table, whose content depends only on the log. There are three
/// mechanisms:
///
/// - *Member streams* (``MemberStreams``): a command that a member proposes takes effect at most
///   once, however often the member resends it to leaders. This needs no client session.
/// - *Client sessions*: every command has a ``SessionStamp``. The first attempt is executed, and
///   its reply is cached until the client acknowledges it. A retry through any member gets that
///   reply and has no effect. A session's commands may arrive in any order within its window.
/// - *Tokens* (``TokenTable``): a command has an idempotency token, which is recognized for a
///   limited time.
///
/// A client session ends when it is closed, when it has been idle for its lifetime in cluster time,
/// or when it is evicted from a full table as the least recently used one. Commands of an ended
/// session are refused. The error says whether the command was certainly never executed
/// (``ProposalError/Rejection/sessionEnded``) or may have been executed earlier
/// (``ProposalError/sessionEnded``).
package struct SessionTable: Sendable {
    /// The cached result of an executed command.
    struct Reply: Sendable {
        let sequence: UInt64
        /// The index of the log entry that executed the command; zero if the command was skipped and has no output.
        let index: LogIndex
        /// The serialized output, or nil if it was too long to cache.
        let bytes: [UInt8]?
    }

    struct Session: Sendable {
        let id: SessionID
        /// The idle time after which the session expires, in milliseconds.
        let lifetime: Int64
        var lastUse: ClusterTime
        /// The client will not retry commands up to and including this sequence number.
        var acknowledgedThrough: UInt64 = 0
        /// The highest sequence number that has been executed.
        var highest: UInt64 = 0
        /// The cached replies, sorted by sequence number. All are after ``acknowledgedThrough``.
        var replies: [Reply] = []
    }

    /// What to do with a command that may be a retry: execute it, answer it with its cached reply, or refuse it.
    enum Decision {
        case execute
        case answer(Reply)
        case refuse(ProposalError)
    }

    let limits: SessionLimits
    /// The last sequence number of each member's command stream.
    var streams = MemberStreams()
    /// The commands that have an idempotency token instead of a session.
    var tokens: TokenTable
    /// The large commands of which only some parts have been applied.
    var unfinished: UnfinishedCommands = UnfinishedCommands()
    private(set) var nextSession: UInt64 = 1
    /// The open sessions by slot. A free slot is nil.
    private var slots: [Session?] = []
    private var freeSlots: [Int] = []
    /// The index in `slots` of each open session. It is used only for lookups, so its hash order
    /// cannot affect the replicated state.
    private var slotOfSession: [SessionID: Int] = [:]
    private var order = UseOrder()
    /// The sessions that have ended recently, oldest first.
    private(set) var ended = EndedSessions()
    /// No idle session expires before this time. See ``SessionLimits/grace``.
    private(set) var graceEnd = ClusterTime.zero
    private(set) var lastSweep = ClusterTime.zero
    /// The cluster time of the last applied log entry.
    private(set) var time = ClusterTime.zero
    /// How many bytes the open sessions and their cached replies count toward the size limit.
    private(set) var byteCount = 0
    /// The sum of the ``SessionDigest`` hashes of all open sessions.
    private var digest: UInt64 = 0
    /// The sum of the hashes of all cached replies.
    private var replyDigest: UInt64 = 0
    /// The session command that is being executed, and whose reply has yet to be cached.
    private var underWay: (slot: Int, sequence: UInt64, index: LogIndex)?

    /// Creates an empty session table, as it is before the first log entry.
    package init(_ limits: SessionLimits = SessionLimits()) {
        self.limits = limits
        tokens = TokenTable(limits)
    }

    /// The number of open client sessions.
    package var count: Int { slotOfSession.count }

    /// Whether a client session or an idempotency token would end if cluster time jumped ahead.
    /// Expired sessions count until the next entry removes them.
    package func hasClients(at now: ClusterTime) -> Bool {
        count > 0 || tokens.hasToken(openAt: now)
    }

    /// The open sessions, sorted by id.
    var openSessions: [Session] { slots.compactMap { $0 }.sorted { $0.id < $1.id } }

    /// A hash of the session table. Different tables almost certainly have different hashes.
    /// - Complexity: O(members)
    @inline(__always)
    package var hash: UInt64 { digest(withReplies: true).value }

    @inline(__always)
    func digest(withReplies: Bool) -> SessionDigest {
        var hash = SessionDigest(
            digest &+ (withReplies ? replyDigest : 0), nextSession, UInt64(slotOfSession.count))
        hash.add(UInt64(bitPattern: graceEnd.milliseconds))
        hash.add(UInt64(bitPattern: lastSweep.milliseconds))
        hash.add(UInt64(bitPattern: time.milliseconds))
        hash.add(ended.digest)
        hash.add(withReplies ? tokens.digest : UInt64(tokens.count))
        streams.add(to: &hash)
        unfinished.add(to: &hash)
        return hash
    }

    /// The sessions, least recently used first.
    var sessions: [Session] {
        var sessions: [Session] = []
        var slot = order.first
        while let current = slot {
            if let session = slots[current] { sessions.append(session) }
            slot = order.slot(after: current)
        }
        return sessions
    }

    // MARK: Entries

    /// Advances the session table's time at the start of a log entry.
    ///
    /// A session counts as ended from the first entry at which it has expired. It is removed
    /// lazily: when it is next used, when space is needed, or by a periodic sweep.
    package mutating func begin(_ kind: LogEntry.Kind, at now: ClusterTime) {
        let before = time
        time = now
        tokens.expire(at: now, atMost: limits.tokenPurge)
        if !unfinished.isEmpty { unfinished.expire(at: now) }
        if kind == .termStart {
            // After a change of leader, idle sessions do not expire for a grace period. That must not revive those that
            // had expired by the previous leader's last entry, so end them first.
            sweep(at: before)
            graceEnd = ClusterTime(milliseconds: now.milliseconds + limits.grace)
        }
        guard now.milliseconds - lastSweep.milliseconds >= limits.sweepInterval else { return }
        sweep(at: now)
    }

    /// Ends all expired sessions.
    private mutating func sweep(at now: ClusterTime) {
        lastSweep = now
        var slot = order.first
        while let current = slot {
            slot = order.slot(after: current)
            if let session = slots[current], isOver(session, at: now) { end(current) }
        }
    }

    private func isOver(_ session: Session, at now: ClusterTime) -> Bool {
        now.milliseconds - session.lastUse.milliseconds >= session.lifetime && now >= graceEnd
    }

    // MARK: Operations

    /// Opens, renews or closes a client session.
    mutating func perform(
        _ operation: SessionOperation, at now: ClusterTime
    ) -> Result<SessionID, ProposalError> {
        switch operation {
        case .open(let lifetime): return .success(open(lifetime, at: now))
        case .keepAlive(let id):
            guard let slot = live(id, at: now) else { break }
            change(slot) { $0.lastUse = now }
            order.touch(slot)
            return .success(id)
        case .close(let id):
            guard let slot = live(id, at: now) else { break }
            end(slot)
            return .success(id)
        }
        return .failure(.rejected(.sessionEnded))
    }

    private mutating func open(_ lifetime: Interval, at now: ClusterTime) -> SessionID {
        if count >= limits.sessions { sweep(at: now) }
        while count >= limits.sessions, let slot = order.first { end(slot) }
        let asked = Int64(clamping: lifetime.nanoseconds / 1_000_000)
        let session = Session(
            id: SessionID(nextSession),
            lifetime: min(max(asked, limits.lifetimes.lowerBound), limits.lifetimes.upperBound),
            lastUse: now)
        nextSession += 1
        add(session)
        makeRoom()
        return session.id
    }

    // MARK: Commands

    /// Decides whether to execute a session's command, answer it with its cached reply, or refuse
    /// it. After `.execute`, call ``keep(_:)``.
    mutating func use(
        _ stamp: SessionStamp, at index: LogIndex, _ now: ClusterTime
    ) -> Decision {
        guard let slot = live(stamp.session, at: now), var session = take(slot) else {
            return .refuse(refusal(of: stamp))
        }
        defer { put(session, slot) }
        session.lastUse = now
        order.touch(slot)
        guard stamp.sequence > session.acknowledgedThrough else { return .refuse(.acknowledged) }
        guard stamp.sequence > stamp.acknowledgedThrough,
            stamp.sequence - stamp.acknowledgedThrough <= limits.window
        else { return .refuse(.rejected(.outOfWindow)) }
        acknowledge(stamp.acknowledgedThrough, &session)
        if let reply = session.reply(to: stamp.sequence) { return .answer(reply) }
        session.highest = max(session.highest, stamp.sequence)
        underWay = (slot, stamp.sequence, index)
        return .execute
    }

    /// Caches the reply of the command for which `use` has just returned `.execute`.
    /// - Parameter bytes: Nil if the output cannot be encoded.
    mutating func keep(_ bytes: [UInt8]?) {
        guard let (slot, sequence, index) = underWay, var session = take(slot) else {
            preconditionFailure("a reply to no command of a session")
        }
        underWay = nil
        let reply = Reply(
            sequence: sequence, index: index,
            bytes: bytes?.count ?? 0 <= limits.replyBytes ? bytes : nil)
        let place = session.replies.lastIndex { $0.sequence < sequence }.map { $0 + 1 } ?? 0
        session.replies.insert(reply, at: place)
        count(reply, of: session.id)
        put(session, slot)
        makeRoom()
    }

    /// Records that the command which was about to be executed is skipped after crashes, so that a
    /// retry does not run it.
    mutating func keepSkipped() {
        guard underWay != nil else { return tokens.keepSkipped() }
        underWay?.index = .zero
        keep([])
    }

    private mutating func acknowledge(_ sequence: UInt64, _ session: inout Session) {
        guard sequence > session.acknowledgedThrough else { return }
        session.acknowledgedThrough = sequence
        let place = session.replies.firstIndex { $0.sequence > sequence } ?? session.replies.count
        for reply in session.replies[..<place] { discount(reply, of: session.id) }
        session.replies.removeFirst(place)
    }

    /// Returns the error for a command whose session is not open.
    private func refusal(of stamp: SessionStamp) -> ProposalError {
        // A command that was not executed before its session ended will never be executed. So it is
        // safe to reject a command if the session never existed, or never reached the command's
        // sequence number.
        if stamp.session.rawValue == 0 || stamp.session.rawValue >= nextSession {
            return .rejected(.sessionEnded)
        }
        if let highest = ended.highest(of: stamp.session), stamp.sequence > highest {
            return .rejected(.sessionEnded)
        }
        return .sessionEnded
    }

    // MARK: Sessions

    /// Returns the slot of an open session. If the session has expired, ends it and returns nil.
    private mutating func live(_ id: SessionID, at now: ClusterTime) -> Int? {
        guard let slot = slotOfSession[id], let session = slots[slot] else { return nil }
        guard isOver(session, at: now) else { return slot }
        end(slot)
        return nil
    }

    /// Evicts the least recently used sessions until the table is within its size limit.
    private mutating func makeRoom() {
        // Expired sessions are removed first, even if they are not the least recently used.
        if byteCount > limits.totalBytes { sweep(at: time) }
        while byteCount > limits.totalBytes, let slot = order.first, slot != order.last {
            end(slot)
        }
    }

    private mutating func end(_ slot: Int) {
        guard let session = take(slot) else { return }
        for reply in session.replies { discount(reply, of: session.id) }
        byteCount -= Session.overhead
        slotOfSession[session.id] = nil
        freeSlots.append(slot)
        order.remove(slot)
        ended.append(session.id, highest: session.highest, keeping: limits.endedSessions)
    }

    private mutating func add(_ session: Session) {
        let slot = freeSlots.popLast() ?? slots.count
        if slot == slots.count { slots.append(nil) }
        slotOfSession[session.id] = slot
        byteCount += Session.overhead
        for reply in session.replies { count(reply, of: session.id) }
        order.append(slot)
        put(session, slot)
    }

    private mutating func change(_ slot: Int, _ body: (inout Session) -> Void) {
        guard var session = take(slot) else { return }
        body(&session)
        put(session, slot)
    }

    /// Takes a session out of its slot, so that it can be changed in place.
    private mutating func take(_ slot: Int) -> Session? {
        guard let session = slots[slot] else { return nil }
        slots[slot] = nil
        digest &-= session.digest
        return session
    }

    private mutating func put(_ session: consuming Session, _ slot: Int) {
        digest &+= session.digest
        slots[slot] = session
    }

    // MARK: Restoring

    /// Moves the session table's time forward without bringing client sessions and idempotency tokens closer to expiry.
    mutating func skipTime(to now: ClusterTime) {
        let skipped: Int64 = now.milliseconds - time.milliseconds
        guard skipped > 0 else { return }
        tokens.postpone(by: skipped)
        for slot in slots.indices {
            change(slot) {
                $0.lastUse = ClusterTime(milliseconds: $0.lastUse.milliseconds + skipped)
            }
        }
        (time, graceEnd) = (now, ClusterTime(milliseconds: graceEnd.milliseconds + skipped))
    }

    /// Skips a range of session ids when a standby is promoted. Its lost source cluster may have issued them after the
    /// last entry that the standby received.
    /// - Parameter salt: Differs between clusters that are promoted from the same state.
    mutating func skipSessionIDs(salt: UInt32) { nextSession &+= 1 << 32 + UInt64(salt) << 10 }

    mutating func restore(
        nextSession: UInt64, graceEnd: ClusterTime, lastSweep: ClusterTime, time: ClusterTime
    ) {
        self.time = time
        self.nextSession = nextSession
        self.graceEnd = graceEnd
        self.lastSweep = lastSweep
    }

    mutating func restore(
        ended session: SessionID, highest: UInt64, _ offset: Int
    ) throws(DecodingFailure) {
        guard session.rawValue < nextSession, ended.highest(of: session) == nil else {
            throw DecodingFailure("ended sessions without duplicates", at: offset)
        }
        ended.append(session, highest: highest, keeping: limits.endedSessions)
    }

    mutating func restore(_ session: Session, _ offset: Int) throws(DecodingFailure) {
        guard session.id.rawValue < nextSession, slotOfSession[session.id] == nil,
            count < limits.sessions
        else {
            throw DecodingFailure(
                "at most \(limits.sessions) sessions without duplicates", at: offset)
        }
        add(session)
    }

    private mutating func count(_ reply: Reply, of session: SessionID) {
        byteCount += reply.byteCount
        replyDigest &+= reply.digest(of: session)
    }

    private mutating func discount(_ reply: Reply, of session: SessionID) {
        byteCount -= reply.byteCount
        replyDigest &-= reply.digest(of: session)
    }
}
