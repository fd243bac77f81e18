// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns the tracking clients of this member and their keys, and turns the changes of applied entries into invalidations.
///
/// A read's keys enter the table when its request arrives, so before the read runs, however long it waits. A key can then
/// be invalidated before its reply exists. The front end holds such an invalidation behind the reply
/// (``ConnectionTracking``). So an invalidation may be unnecessary, but none is missed.
package final class KeyTracking {
    private let member: MemberState
    private let memory: ClientMemory
    private let clients: ClientTable
    private let writes: WriteBatcher
    private let contact: ContactMonitor
    /// By client id.
    private var trackers: [UInt64: Tracker] = [:]
    private var table = TrackingTable()
    private var prefixes = PrefixIndex()
    /// The trackers with keys to invalidate.
    private var outgoing: [Tracker] = []
    /// The ids of the trackers that may have traced requests.
    private var tracingClients: Set<UInt64> = []
    /// True while the store records a ``CommandTrace``.
    private var isTracing = false
    /// The changes of the entry that is being observed.
    private var changes: [News.Changes] = []
    private var tracedEntry: TracedEntry?

    init(
        _ member: MemberState, _ memory: ClientMemory, _ clients: ClientTable,
        _ writes: WriteBatcher
    ) {
        self.member = member
        self.memory = memory
        self.clients = clients
        self.writes = writes
        contact = ContactMonitor(member)
    }

    /// When ``resume()`` has to be called, in milliseconds.
    var nextCheck: UInt64 { trackers.isEmpty ? .max : contact.nextCheck }

    // MARK: Clients

    /// Turns tracking on for a client, or changes its settings.
    func start(_ settings: TrackingSettings, _ ticket: Ticket) {
        let client = ticket.client
        let target = settings.redirect.flatMap { clients[id: $0] }
        guard settings.redirect == nil || target != nil else {
            return ticket.refuse("ERR The client ID you want redirect to does not exist")
        }
        start(settings, for: client, target: target)
        ticket.answer { $0.ok(to: &$1) }
    }

    private func start(_ settings: TrackingSettings, for client: Client, target: Client?) {
        if trackers.isEmpty { contact.start() }
        let tracker = trackers[client.id] ?? Tracker(client, TrackingSettings())
        for prefix in tracker.settings.prefixes { prefixes.remove(prefix, client: client.id) }
        for prefix in settings.prefixes { prefixes.add(prefix, client: client.id) }
        tracker.settings = settings
        tracker.target = target
        trackers[client.id] = tracker
        finishStep()
    }

    func remove(_ client: Client) {
        guard let tracker = trackers.removeValue(forKey: client.id) else { return }
        for prefix in tracker.settings.prefixes { prefixes.remove(prefix, client: client.id) }
        if trackers.isEmpty {
            table = TrackingTable()
            tracedEntry = nil
            if member.view.isCutOff { member.changeView { $0.isCutOff = false } }
        }
        finishStep()
    }

    func receive(_ notice: TrackingNotice, from client: Client) {
        switch notice {
        case .started(let settings): start(settings, for: client, target: nil)
        case .request(let request):
            guard let tracker = trackers[client.id] else { return }
            // The front end of a link does not see this member's view.
            if client.outbox.isLink, member.view.isCutOff { send(.all, to: tracker) }
            settleTracedEntry()
            track(request.keys, for: tracker)
            if request.fingerprint != nil { trace(request, of: tracker) }
            finishStep()
        case .redirect(let invalidation):
            trackers[client.id]?.redirect(invalidation, memory, member.options)
        case .stopped: remove(client)
        }
    }

    /// Sends the invalidations that waited for outcomes, and flushes all caches if the member has been cut off.
    @inline(__always)
    func resume() { if !trackers.isEmpty { checkContact() } }

    private func checkContact() {
        settleTracedEntry()
        contact.probeIfDue()
        let isCutOff = contact.isCutOff
        guard isCutOff != member.view.isCutOff else { return }
        member.changeView { $0.isCutOff = isCutOff }
        if isCutOff { flushAll() }
    }

    // MARK: Applied entries

    /// Takes a part of the changes of the entry that has just been applied.
    @inline(__always)
    func record(_ part: News.Changes) { if !trackers.isEmpty { changes.append(part) } }

    /// Invalidates the keys that were recorded for an entry.
    @inline(__always)
    func finishEntry(at index: LogIndex, _ news: News) {
        if !trackers.isEmpty || isTracing { invalidateChanges(at: index, news) }
    }

    /// Flushes all caches, because the member has installed a snapshot and does not know what has changed.
    func restart(_ news: News) {
        _ = news.takeTrace()
        tracedEntry = nil
        flushAll()
    }

    private func invalidateChanges(at index: LogIndex, _ news: News) {
        settleTracedEntry()
        // unordered: the result is a set
        let waiting = tracingClients.filter { id in
            trackers[id]?.forgetRefusedRequests()
            return trackers[id]?.traced.isEmpty == false
        }
        tracingClients = waiting
        var isReplaced = false
        for part in changes where !isReplaced {
            Change.visitCollections(in: part.bytes, withStrings: true) { _, key in
                guard let key, !isReplaced else { return isReplaced = true }
                invalidate(key) { !waiting.contains($0.client.id) }
            }
        }
        finishStep()
        if isReplaced { flushAll() }
        let trace = news.takeTrace()
        if !waiting.isEmpty {
            tracedEntry = TracedEntry(
                index: index, isReplaced ? [] : changes, trace, waiting: waiting)
        } else if isTracing {
            // Only between entries: otherwise later changes would count as those of the last traced command.
            isTracing = false
            news.isTracing = false
            writes.observeOutcome = nil
        }
        changes.removeAll(keepingCapacity: true)
    }

    // MARK: Traced requests

    private func trace(_ request: TrackedRequest, of tracker: Tracker) {
        tracker.addTraced(request, pipeline: member.options.maximumPipeline)
        tracingClients.insert(tracker.client.id)
        guard !isTracing else { return }
        isTracing = true
        member.node.withStore { $0.news.isTracing = true }
        writes.observeOutcome = { [weak self] in self?.finish($0, appliedAt: $1) }
    }

    /// - Parameter index: nil if the command has failed.
    private func finish(_ ticket: Ticket, appliedAt index: LogIndex?) {
        guard let tracker = trackers[ticket.client.id],
            let request = tracker.takeTraced(reply: ticket.reply),
            let fingerprint = request.fingerprint, let index
        else { return }
        let reads =
            tracedEntry?.index == index
            ? tracedEntry?.claim(fingerprint, for: ticket.client.id) : nil
        guard request.tracksScriptReads else { return }
        if let reads { track(reads, for: tracker) } else { send(.all, to: tracker) }
        finishStep()
    }

    /// Tells the clients that waited for the outcomes of the last entry about its changes.
    private func settleTracedEntry() {
        guard let entry = tracedEntry.take() else { return }
        entry.forEachChange { key, fingerprint in
            invalidate(key) { tracker in
                let id = tracker.client.id
                guard entry.waitingClients.contains(id) else { return false }
                guard tracker.settings.ignoresOwnWrites, let fingerprint else { return true }
                return !entry.isOwned(fingerprint, by: id)
            }
        }
        finishStep()
    }

    // MARK: Invalidating

    private func track(_ keys: [[UInt8]], for tracker: Tracker) {
        // A longer key cannot exist.
        for key in keys where key.count <= KVStore.maximumKeyBytes {
            table.add(key, reader: tracker.client.id)
            while table.byteCount > member.options.trackingLimit, let oldest = table.oldestKey {
                member.tracking.evictions += 1
                invalidateReaders(of: oldest) { _ in true }
            }
        }
    }

    /// Invalidates a changed key for those of its trackers that `includes` selects. The others keep tracking it.
    private func invalidate(_ key: [UInt8], where includes: (Tracker) -> Bool) {
        invalidateReaders(of: key, where: includes)
        for id in prefixes.clients(matching: key) {
            if let tracker = trackers[id], includes(tracker) { add(key, to: tracker) }
        }
    }

    private func invalidateReaders(of key: [UInt8], where includes: (Tracker) -> Bool) {
        table.removeReaders(of: key) { id in
            // The client has turned tracking off since its read, or has changed to broadcasting.
            guard let tracker = trackers[id], tracker.settings.mode != .broadcast else {
                return true
            }
            guard includes(tracker) else { return false }
            add(key, to: tracker)
            return true
        }
    }

    private func add(_ key: [UInt8], to tracker: Tracker) {
        if !tracker.hasOutgoing { outgoing.append(tracker) }
        tracker.invalidate(key)
    }

    package func flushAll() {
        table = TrackingTable()
        for tracker in trackers.values.sorted(by: { $0.client.id < $1.client.id }) {
            send(.all, to: tracker)
        }
        finishStep()
    }

    private func send(_ invalidation: Invalidation, to tracker: Tracker) {
        switch invalidation {
        case .keys(let keys): member.tracking.invalidations += UInt64(keys.count)
        case .all: member.tracking.flushes += 1
        }
        tracker.send(invalidation, memory, member.options)
    }

    /// Sends the gathered invalidations, and updates the statistics and with them the memory budget.
    private func finishStep() {
        for tracker in outgoing { send(tracker.takeOutgoing(), to: tracker) }
        outgoing.removeAll(keepingCapacity: true)
        member.tracking.clients = trackers.count
        member.tracking.keys = table.keyCount
        member.tracking.items = table.itemCount
        member.tracking.prefixes = prefixes.count
        member.tracking.tableBytes = table.byteCount
    }
}
