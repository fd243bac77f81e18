// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
package import KVStateMachine
import Raft

/// Owns the requests that wait at one replica for the locks of transactions across groups, and starts them in order.
///
/// The queue only saves log entries and prevents starvation. Safety comes from the store, which rejects commands on locked keys.
package final class LockQueue {
    private enum Kind {
        case read, write
        /// A `prepare` or a `decide`.
        case step(takesLocks: Bool, waits: Bool)
        /// `KV.FENCE HOLD`
        case hold
    }

    /// A request that waits, or that has started and that later ones must not overtake.
    private final class Entry {
        let ticket: Ticket
        let kind: Kind
        let keys: CommandKeys
        lazy var footprint: KeyFootprint = KeyFootprint(keys)
        /// Its position in the order of arrival.
        var number: UInt64 = .max
        var isWaiting: Bool = true
        var hasWaited: Bool = false
        /// True once the request has left the queue. The next `sweep()` deletes it from the lists.
        var isRemoved: Bool = false
        /// True for a ``KeyReservation``, which holds back transactions while a follower proposes the write.
        var isReservation: Bool = false
        /// When it was last examined or was started, in milliseconds.
        var since: UInt64
        /// The lock that it waits for.
        var blocker: (id: TransactionID, since: UInt64)?
        /// The transaction table's checksum, and when this request last saw it change.
        var progress: (history: UInt64, since: UInt64)?

        init(_ ticket: Ticket, _ kind: Kind, _ keys: CommandKeys, at now: UInt64) {
            (self.ticket, self.kind, self.keys, since) = (ticket, kind, keys, now)
        }
    }

    /// nil until the store is sharded.
    package var table: TransactionTable?
    package var routing: RoutingTable? {
        didSet {
            isGroupDown = routing.map { !$0.groups.dropFirst().allSatisfy($0.isServing) } ?? true
        }
    }
    /// The number of the latest ``RequestChain``. It starts at a random value in each process.
    package var lastChain: UInt64 = 0
    /// The time in milliseconds before which no new lock is taken, because a backup is about to begin.
    package var drainsUntil: UInt64 = 0
    /// When ``resume()`` has to be called, in milliseconds.
    private(set) var nextCheck: UInt64 = .max
    private(set) var waitCount: UInt64 = 0
    private(set) var timeoutCount: UInt64 = 0
    private let member: MemberState
    /// All lists are in the order of arrival. The dictionaries are only looked up.
    private var entries: [Entry] = []
    private var byKey: [DatabaseKey: [Entry]] = [:]
    private var ofAllKeys: [Entry] = []
    private var ofPipelines: [Entry] = []
    /// The requests that may use any key of a slot, such as scripts.
    private var bySlot: [UInt16: [Entry]] = [:]
    /// For each key, the step that is about to lock it.
    private var claims: [DatabaseKey: Entry] = [:]
    private var waiting: [UInt64: Entry] = [:]
    private var seenHistory: UInt64 = 0
    private var isGroupDown: Bool = true
    /// The locks on which a request has timed out. Later requests fail at once, or a pipeline would time out once per command.
    private var stuck: Set<TransactionID> = []

    /// How long a request waits without progress while all groups seem to serve, in milliseconds.
    private static var longTimeout: UInt64 { 2 * timeout }
    /// How long a request waits without progress while a group is known to be down, in milliseconds.
    static var timeout: UInt64 { 2500 }
    /// How long a backup blocks new locks: enough for the ``TransactionResolver`` to end open ones, but less than coordinators retry.
    package static var drainMilliseconds: UInt64 { 2000 }
    /// After a request has waited this long for one lock, transactions may overtake it on its other keys.
    private static var stalledMilliseconds: UInt64 { 500 }

    private static var pollMilliseconds: UInt64 { 50 }

    init(_ member: MemberState) { self.member = member }

    var waitingCount: Int { waiting.count }

    /// True if there is no lock, and no step that could take one is on its way through the log.
    package var isDrained: Bool {
        table?.locks.isEmpty != false
            && !entries.contains {
                if case .step(true, _) = $0.kind { !$0.isWaiting && !$0.isRemoved } else { false }
            }
    }

    /// Lets a client's requests run again after one was turned away.
    func beginChain(of client: Client) {
        lastChain &+= 2
        client.chain = RequestChain(number: lastChain | 1)
    }

    /// Checks a routed request.
    /// - Returns: nil if it may start.
    @inline(__always)
    func admit(
        _ request: Request, _ details: RequestDetails?, _ bytes: UnsafeRawBufferPointer,
        _ ticket: Ticket
    ) -> Step? {
        let isPlain: Bool =
            request.body.commandID?.spec.isInternal != true && !request.route.spansSlots
        guard !isPlain || !isQuiet || ticket.client.chain.isBroken else { return nil }
        guard !ticket.client.chain.isLocked || ticket.client.chain.isBroken else { return nil }
        return unsafe examine(request, details, bytes, ticket)
    }

    /// Checks a blocking pop that has been woken. Returns nil if it may start.
    func admit(_ blocked: BlockedCommand) -> Step? {
        guard !isQuiet else { return nil }
        return admit(
            waiting[blocked.ticket.client.id]
                ?? Entry(blocked.ticket, .write, blocked.commandKeys, at: member.now))
    }

    /// Ends a client's hold on new transactions, or the wait of its blocking pop.
    func release(_ client: Client) {
        for entry in entries where entry.ticket.client === client { remove(entry) }
    }

    /// Forgets a client's waiting request, because it has been refused.
    func withdraw(_ client: Client) { waiting[client.id].map(remove) }

    /// Resumes the waiting clients if a lock may have been released.
    @inline(__always)
    func resume() {
        if nextCheck != .max { review() }
    }

    /// True if there is no lock, and no request that waits for one.
    var isQuiet: Bool { entries.isEmpty && table?.hasLocks != true }

    @inline(never)
    private func examine(
        _ request: Request, _ details: RequestDetails?, _ bytes: UnsafeRawBufferPointer,
        _ ticket: Ticket
    ) -> Step? {
        let number: UInt16? = request.body.commandID?.spec.number
        let isNew: Bool = number == TransactionStep.number || request.route.spansSlots
        guard !ticket.client.chain.isBroken,
            !isNew || member.view.supports(StoreFeature.crossGroupTransactions.version)
        else {
            waiting[ticket.client.id].map(remove)
            ticket.redirect()
            return .done
        }
        if let entry = waiting[ticket.client.id] {
            if entry.ticket.reply == ticket.reply { return admit(entry) }
            remove(entry)
        }
        if case .other(.reserve) = details { return reserve(unsafe Array(bytes), ticket) }
        guard
            !isQuiet || number == TransactionStep.number
                || number == CrossGroupCommands.fenceNumber,
            let (kind, keys) = unsafe classify(request, details, bytes)
        else { return nil }
        return admit(Entry(ticket, kind, keys, at: member.now))
    }

    private func reserve(_ bytes: [UInt8], _ ticket: Ticket) -> Step? {
        guard let command = try? bytes.fromWire(KVCommand.self),
            let (kind, keys) = TransactionStep(command).map(classify) ?? (
                .write, CommandKeys(of: command)
            )
        else { return nil }
        let entry: Entry = Entry(ticket, kind, keys, at: member.now)
        entry.isReservation = true
        return admit(entry)
    }

    /// nil for a request that never waits.
    private func classify(
        _ request: Request, _ details: RequestDetails?, _ bytes: UnsafeRawBufferPointer
    ) -> (Kind, CommandKeys)? {
        let arguments: UnsafeRawBufferPointer = unsafe UnsafeRawBufferPointer(
            rebasing: bytes.dropFirst(LogCommand.headerBytes))
        switch (request.body, details) {
        case (.read(let id, .linearizable), _):
            let holds: Bool = id.spec.number == CrossGroupCommands.fenceNumber && bytes.count > 0
            return (holds ? .hold : .read, unsafe CommandKeys(of: id, bytes))
        case (.log(let command), _) where command.id.spec.number == TransactionStep.number:
            return unsafe TransactionStep(arguments).flatMap(classify)
        case (.log(let command), _) where command.readConsistency ?? .linearizable == .linearizable:
            return (
                command.readConsistency == nil ? .write : .read,
                unsafe CommandKeys(of: command.id, arguments)
            )
        case (.other, .other(.blocking(let command, _, _, isStale: false))):
            return (.read, unsafe CommandKeys(of: command.id, arguments))
        case (.other, .other(.revisions(let database, let keys, .linearizable))):
            return (.read, CommandKeys(names: keys, in: database))
        case (.read, _), (.log, _), (.other, _): return nil
        }
    }

    private func classify(_ step: TransactionStep) -> (Kind, CommandKeys)? {
        switch step {
        case .prepare(let step) where step.predecessor != nil: nil
        case .prepare(let step):
            (.step(takesLocks: true, waits: step.waits), CommandKeys(names: step.part.keys))
        // A transaction that has lost its lock here may still have locks in later groups, so waiting could deadlock.
        case .decide(let step) where table?.hasEnded(step.id) == true: nil
        case .decide(let step) where table?.locks[step.id] == nil:
            (
                .step(takesLocks: step.identity.isSome, waits: step.waits),
                CommandKeys(names: step.part.keys)
            )
        case .lock(let step):
            (.step(takesLocks: true, waits: step.waits), CommandKeys(step.footprint))
        case .decide, .commit, .abort, .finish: nil
        }
    }

    private func admit(_ entry: Entry) -> Step? {
        assert(entry.isWaiting && !entry.isRemoved, "a request starts or fails only once")
        // Reject the step instead of queueing it, so that its coordinator releases its locks in the other draining groups.
        if case .step(takesLocks: true, _) = entry.kind,
            member.now < drainsUntil
                || entry.keys.footprint != nil
                    && !member.view.supports(StoreFeature.pipelineLocks.version)
        {
            if entry.hasWaited { remove(entry) }
            entry.ticket.redirect()
            return .done
        }
        let lock: TransactionLock? = table?.locks.conflict(with: entry.keys)
        // A follower may never see a busy key unlocked. Start the request: the store rejects it, and it is resent to the leader.
        let givesUp: Bool =
            !member.view.isLeader && entry.hasWaited && entry.blocker?.id != lock?.id
        guard lock != nil || isBehindOthers(entry), !givesUp else {
            start(entry)
            return nil
        }
        if case .step(_, waits: false) = entry.kind {
            entry.ticket.turnAway(.locked)
            return .done
        }
        if entry.blocker?.id != lock?.id { entry.blocker = lock.map { ($0.id, member.now) } }
        let history: UInt64 = table?.history ?? 0
        if entry.progress?.history != history { entry.progress = (history, member.now) }
        entry.since = member.now
        let hasTimedOut: Bool = member.now >= deadline(of: entry)
        if let blocker = entry.blocker, hasTimedOut {
            stuck = stuck.filter { table?.locks[$0] != nil }.union([blocker.id])
        }
        guard !hasTimedOut, lock.map({ stuck.contains($0.id) }) != true
        else {
            if entry.hasWaited { remove(entry) }
            timeoutCount += 1
            entry.ticket.refuse(
                ErrorText.locked(home: lock.flatMap { routing?.map.owners[$0.homeSlot].group }))
            return .done
        }
        if !exchange(&entry.hasWaited, with: true) {
            assert(waiting[entry.ticket.client.id] == nil, "a client has one waiting request")
            waitCount += 1
            waiting[entry.ticket.client.id] = entry
            add(entry)
        }
        return .wait
    }

    /// The timeout restarts when the blocking lock changes. Without such a lock, it restarts with each applied step.
    private func deadline(of entry: Entry) -> UInt64 {
        (entry.blocker?.since ?? entry.progress?.since ?? member.now)
            + (isGroupDown ? Self.timeout : Self.longTimeout)
    }

    private func isBehindOthers(_ entry: Entry) -> Bool {
        func isBlocked(by others: some Sequence<Entry>) -> Bool {
            others.contains {
                !$0.isRemoved && $0.ticket.client !== entry.ticket.client
                    && ($0.number < entry.number || !$0.isWaiting) && mustYield(entry, to: $0)
            }
        }
        guard !entry.keys.usesAllKeys else { return isBlocked(by: entries) }
        let unlisted: [Entry] = entry.keys.footprint == nil ? ofPipelines : entries
        if isBlocked(by: unlisted.lazy.filter { $0.footprint.overlaps(entry.footprint) }) {
            return true
        }
        guard case .step = entry.kind else {
            return isBlocked(by: entry.keys.names.compactMap { claims[$0] })
        }
        let whole: [UInt16] = entry.keys.wholeSlots
        if !whole.isEmpty,
            isBlocked(by: entries.filter { $0.keys.slots.contains(where: whole.contains) })
        {
            return true
        }
        return isBlocked(by: ofAllKeys)
            || entry.keys.names.contains { isBlocked(by: byKey[$0] ?? []) }
            || !bySlot.isEmpty && entry.keys.slots.contains { isBlocked(by: bySlot[$0] ?? []) }
    }

    private func mustYield(_ entry: Entry, to other: Entry) -> Bool {
        if !other.isWaiting, case .step(let takesLocks, _) = other.kind {
            if other.isReservation, case .step(takesLocks: true, _) = entry.kind { return true }
            return takesLocks || entry.keys.usesAllKeys
        }
        guard case .step = entry.kind else { return false }
        return !other.isWaiting
            || member.now - (other.blocker?.since ?? member.now) < Self.stalledMilliseconds
    }

    private func start(_ entry: Entry) {
        if entry.hasWaited { waiting[entry.ticket.client.id] = nil }
        (entry.isWaiting, entry.since) = (false, member.now)
        if case .step(takesLocks: true, _) = entry.kind {
            for key in entry.keys.names { claims[key] = entry }
        }
        switch entry.kind {
        case .write where !entry.isReservation: if entry.hasWaited { remove(entry) }
        case .read: break
        case .write, .step, .hold: if !entry.hasWaited { add(entry) }
        }
    }

    private func hasEnded(_ entry: Entry) -> Bool {
        let (client, age): (Client, UInt64) = (entry.ticket.client, member.now - entry.since)
        guard client.isOpen, age < 2 * Self.timeout else { return true }
        guard !entry.isWaiting else { return false }
        guard !entry.isReservation else { return age > Self.stalledMilliseconds }
        return switch entry.kind {
        case .read, .write: client.reads.count == 0 || age > Self.pollMilliseconds
        case .step: client.writes.count == 0
        case .hold: false
        }
    }

    @inline(never)
    private func review() {
        for entry in entries where hasEnded(entry) { remove(entry) }
        sweep()
        let history: UInt64 = table?.history ?? 0
        guard exchange(&seenHistory, with: history) != history || member.now >= nextCheck else {
            return
        }
        nextCheck = entries.isEmpty ? .max : member.now + Self.pollMilliseconds
        for entry in entries where entry.isWaiting {
            let isStillLocked: Bool = entry.blocker.flatMap { table?.locks[$0.id] } != nil
            if !isStillLocked || member.now >= min(entry.since + Self.timeout, deadline(of: entry))
            {
                entry.ticket.client.schedule()
            }
        }
    }

    private func add(_ entry: Entry) {
        assert(entry.number == .max, "a request keeps its position in the queue")
        entry.number = (entries.last?.number ?? 0) + 1
        entries.append(entry)
        if entry.keys.footprint != nil { ofPipelines.append(entry) }
        if entry.keys.usesAllKeys { ofAllKeys.append(entry) }
        for slot in entry.keys.wholeSlots where bySlot[slot]?.last !== entry {
            bySlot[slot, default: []].append(entry)
        }
        for key in entry.keys.names where byKey[key]?.last !== entry {
            byKey[key, default: []].append(entry)
        }
        nextCheck = min(nextCheck, member.now + Self.pollMilliseconds)
    }

    private func remove(_ entry: Entry) {
        if waiting[entry.ticket.client.id] === entry { waiting[entry.ticket.client.id] = nil }
        (entry.isRemoved, nextCheck) = (true, 0)
    }

    /// Takes the removed entries out of the lists, with one pass over each.
    private func sweep() {
        func sweep<Key>(_ keys: [Key], in lists: inout [Key: [Entry]]) {
            for key in Set(keys) {  // unordered: each list is changed by itself
                lists[key]?.removeAll(where: \.isRemoved)
                if lists[key]?.isEmpty == true { lists[key] = nil }
            }
        }
        let removed: [Entry] = entries.filter(\.isRemoved)
        guard !removed.isEmpty else { return }
        entries.removeAll(where: \.isRemoved)
        ofAllKeys.removeAll(where: \.isRemoved)
        ofPipelines.removeAll(where: \.isRemoved)
        let keys: [DatabaseKey] = removed.flatMap(\.keys.names)
        for key in keys where claims[key]?.isRemoved == true { claims[key] = nil }
        sweep(keys, in: &byKey)
        sweep(removed.flatMap(\.keys.wholeSlots), in: &bySlot)
        assert(!entries.isEmpty || waiting.isEmpty && claims.isEmpty, "no stale waiter or claim")
        assert(!entries.isEmpty || byKey.isEmpty && bySlot.isEmpty, "no stale index entry")
    }
}
