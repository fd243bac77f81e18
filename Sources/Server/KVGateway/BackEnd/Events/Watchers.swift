// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns the recent changes of keys, and the position of every `KV.WATCH` client in them.
///
/// A watcher is sent the history as fast as it reads. One that falls behind the history, or comes back too late, gets
/// `begin` and a full resync.
package final class Watchers {
    private let member: MemberState
    private let reads: ReadBatcher
    private var history: ChangeHistory
    /// Sorted by client id.
    private var watchers: [Watcher] = []
    private var prefixes: PrefixIndex = PrefixIndex()
    /// Those that may have something to be sent. The others are idle until one of their keys changes.
    private var active: [Watcher] = []
    /// The position up to which the idle ones have nothing to be sent.
    private var idlePosition: ChangePosition = ChangePosition(index: .zero)
    private var hasNewChanges = false
    /// See ``GroupSlots/lastRelease``.
    package var lastRelease: UInt64 = 0 { didSet { if lastRelease != oldValue { activateAll() } } }

    /// Owns one `KV.WATCH` client's key filter, position in the history and initial sync progress.
    private final class Watcher {
        let client: Client
        let database: UInt8
        let prefix: [UInt8]
        /// The last change that was sent or skipped.
        var position: ChangePosition
        /// True if there are unsent changes after that.
        var isBehind = false
        /// True while it is in ``Watchers/active``.
        var isActive: Bool = false
        /// The next key of the initial sync; nil if that is complete.
        var sync: KeyCursor?
        /// True if slots have arrived since the initial sync began. The client may have their keys from another group.
        var hasArrivals: Bool = false
        /// True while a read for the initial sync is pending.
        var isReading = false
        /// Set while the next keys of the initial sync are being loaded.
        var lease: ValueLease?
        /// The last release of slots that a ``MergedWatch`` has been told of.
        var reportedRelease: UInt64 = 0

        init(_ client: Client, _ request: WatchRequest, at position: ChangePosition) {
            self.client = client
            database = request.database
            prefix = request.prefix
            self.position = position
        }
    }

    private static var keysPerIteration: Int { 1000 }

    init(_ member: MemberState, _ reads: ReadBatcher) {
        self.member = member
        self.reads = reads
        history = ChangeHistory(limit: member.options.historyBytes)
    }

    /// Starts a watch after a linearizable read. It replaces the client's previous watch.
    func begin(_ request: WatchRequest, _ ticket: Ticket) {
        remove(ticket.client)
        reads.add(for: ticket, .linearizable) { [self] store in
            // A ``MergedWatch`` may ask again before its previous request has started.
            remove(ticket.client)
            ticket.answer { $0.ok(to: &$1) }
            if ticket.client.wantsEvents { start(request, for: ticket.client, store) }
        }
    }

    func remove(_ client: Client) {
        guard let index = index(of: client) else { return }
        let watcher: Watcher = watchers.remove(at: index)
        prefixes.remove(watcher.prefix, client: client.id)
        if watcher.isActive { active.removeAll { $0 === watcher } }
    }

    @inline(__always)
    func record(_ changes: News.Changes, at index: LogIndex) {
        history.append(changes, of: index)
        hasNewChanges = true
        if active.count < watchers.count { activateWatchers(of: changes) }
    }

    @inline(never)
    private func activateWatchers(of changes: News.Changes) {
        var changedPrefixes: Set<[UInt8]> = []
        Change.visit(changes.bytes) { change in
            guard active.count < watchers.count else { return }
            guard change.kind.isOfKey else { return activateAll() }
            prefixes.forEachPrefix(of: change.key) { prefix, clients in
                guard changedPrefixes.insert(prefix).inserted else { return }
                for id in clients { activate(watchers[position(ofClient: id)]) }
            }
        }
    }

    private func activateAll() {
        for watcher in watchers { activate(watcher) }
        hasNewChanges = true
    }

    private func activate(_ watcher: Watcher) {
        guard !exchange(&watcher.isActive, with: true) else { return }
        watcher.position = max(watcher.position, idlePosition)
        active.append(watcher)
    }

    /// Forgets the history after the member has skipped entries.
    func restartHistory() {
        history.begin(after: member.appliedIndex)
        activateAll()
    }

    /// Sends what has been recorded since the last call.
    func sendNewChanges() {
        guard hasNewChanges else { return }
        hasNewChanges = false
        idlePosition = latest
        guard !active.isEmpty else { return }
        for watcher in active.sorted(by: { $0.client.id < $1.client.id }) { advance(watcher) }
        active.removeAll { watcher in
            watcher.isActive = watcher.isBehind || watcher.sync != nil
            return !watcher.isActive
        }
    }

    /// Sends more to a client that may have read its output.
    func resume(_ client: Client) {
        guard let index = index(of: client), watchers[index].isActive else { return }
        advance(watchers[index])
    }

    private func index(of client: Client) -> Int? {
        let index: Int = position(ofClient: client.id)
        return index < watchers.count && watchers[index].client === client ? index : nil
    }

    private func position(ofClient id: UInt64) -> Int {
        watchers.partitionPoint { $0.client.id < id }
    }

    private var latest: ChangePosition { ChangePosition(index: member.appliedIndex) }

    private func start(_ request: WatchRequest, for client: Client, _ store: borrowing KVStore) {
        let watcher = Watcher(client, request, at: latest)
        switch request.start {
        case .beginning where client.outbox.isLink:
            // A ``MergedWatch`` checks which slots the group owns at the start of the sync.
            watcher.sync = KeyCursor()
            let digest: UInt32 =
                store.slots.map { $0.owners.digest(of: $0.group, in: request.database) } ?? 0
            let event = ChangeEvent(name: "begin", revision: "\(digest)")
            client.send(.change(event), byteCount: event.byteCount)
        case .beginning: beginSync(watcher)
        // The client needs a revision to resume from, even if it loses its connection before the first change.
        case .now: send("ready", at: watcher.position, to: watcher)
        case .after(let position, let text):
            let isKnown =
                text == position.text(in: cluster(for: client))
                && position.index <= member.appliedIndex && history.reaches(back: position)
            if isKnown { watcher.position = position } else { beginSync(watcher) }
        }
        watchers.insert(watcher, at: position(ofClient: client.id))
        prefixes.add(watcher.prefix, client: client.id)
        watcher.isActive = true
        active.append(watcher)
        client.schedule()
    }

    /// Tells the client to forget its keys, because it will be sent all of them.
    private func beginSync(_ watcher: Watcher) {
        (watcher.sync, watcher.hasArrivals) = (KeyCursor(), false)
        send("begin", to: watcher)
    }

    private func advance(_ watcher: Watcher) {
        assert(WorkProbe.note(visits: 1))
        guard watcher.client.wantsEvents else { return }
        sendChanges(to: watcher)
        guard watcher.isBehind || watcher.sync != nil else { return }
        guard hasRoom(watcher) else {
            watcher.lease = nil
            return watcher.client.awaitOutput()
        }
        guard !watcher.isReading, watcher.lease?.isWaiting != true else { return }
        watcher.isReading = true
        reads.addLocal(for: watcher.client) { [self] store in
            watcher.isReading = false
            guard index(of: watcher.client).map({ watchers[$0] }) === watcher else { return }
            continueSync(watcher, from: store)
            watcher.client.schedule()
        } fail: { _ in
            watcher.client.send(.close)
        }
    }

    private func sendChanges(to watcher: Watcher) {
        if !history.reaches(back: watcher.position) {
            watcher.position = latest
            beginSync(watcher)
        }
        var seen = watcher.position
        watcher.isBehind =
            !hasRoom(watcher)
            || !history.show(after: &seen, in: watcher.database, prefix: watcher.prefix) {
                position, change in
                if change.kind == .replaced {
                    beginSync(watcher)
                } else if let sync = watcher.sync, change.kind.isOfKey {
                    // The sync will send the other keys as they are then, but nothing for one that is gone.
                    if sync.hasPassed(change.key) || watcher.hasArrivals && change.kind != .set {
                        send(change.eventName, change, to: watcher)
                    }
                } else {
                    if change.kind == .arrived { watcher.hasArrivals = true }
                    send(change.eventName, at: position, change, to: watcher)
                }
                return hasRoom(watcher)
            }
        watcher.position = watcher.isBehind ? seen : max(seen, latest)
        // Another group's stream may be waiting for this one to pass the release.
        if watcher.reportedRelease < lastRelease, !watcher.isBehind, watcher.sync == nil,
            watcher.client.outbox.isLink
        {
            watcher.reportedRelease = lastRelease
            send("progress", at: watcher.position, to: watcher)
        }
    }

    /// The cluster that a client's revisions name. A ``MergedWatch`` names it by itself.
    private func cluster(for client: Client) -> ClusterID? {
        client.outbox.isLink ? nil : member.status?.cluster
    }

    private func continueSync(_ watcher: Watcher, from store: borrowing KVStore) {
        // The keys that the client has must be up to date with those that it gets next.
        sendChanges(to: watcher)
        guard !watcher.isBehind, let start = watcher.sync else { return }
        var left = Self.keysPerIteration
        let (database, prefix): (UInt8, [UInt8]) = (watcher.database, watcher.prefix)
        let isLoaded: Bool = store.isLoaded(lease: &watcher.lease) {
            var (count, bytes): (Int, Int) = (0, 0)
            _ = start.showKeys(of: store, in: database, prefix: prefix) { change in
                (count, bytes) = (count + 1, bytes + (change.value?.count ?? 0))
                return count < left && bytes < member.options.assuredBytes
            }
        }
        guard isLoaded else {
            if watcher.lease?.hasFailed == true { return watcher.client.send(.close) }
            watcher.lease?.onReady = { [weak client = watcher.client] in client?.schedule() }
            return
        }
        defer { watcher.lease = nil }
        watcher.sync = start.showKeys(of: store, in: database, prefix: prefix) { change in
            guard !store.hasFailed else { return false }
            left -= 1
            if change.key.starts(with: watcher.prefix) { send("key", change, to: watcher) }
            return left > 0 && hasRoom(watcher)
        }
        guard !store.hasFailed else { return watcher.client.send(.close) }
        if watcher.sync == nil { send("ready", at: watcher.position, to: watcher) }
    }

    private func hasRoom(_ watcher: Watcher) -> Bool {
        watcher.client.outputBytes < member.options.assuredBytes
    }

    private func send(
        _ name: StaticString, at position: ChangePosition? = nil, _ change: Change? = nil,
        to watcher: Watcher
    ) {
        let event = ChangeEvent(
            name: name, revision: position?.text(in: cluster(for: watcher.client)), change: change)
        watcher.client.send(.change(event), byteCount: event.byteCount)
    }
}

extension Change {
    fileprivate var eventName: StaticString {
        switch kind {
        // A key that has arrived with its slot has not changed.
        case .set: cause.command == nil && cause != .fieldExpiry ? "key" : "set"
        case .deleted: "deleted"
        case .expired: "expired"
        case .replaced: "begin"
        case .arrived: "arrived"
        case .transactionBegan, .transactionEnded, .unchanged: "progress"
        }
    }
}
