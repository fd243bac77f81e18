// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns one connection's `KV.WATCH` in a sharded cluster: a stream of changes from each group, merged into one.
///
/// The changes of each key stay in order. When slots arrive in a group, its stream waits until the source's stream has
/// passed their release. A revision lists the position in every stream, as in `1:57,2:31.4-9c01f3`.
///
/// That rule orders only the arrivals that a stream sees. So an initial sync counts only if every group starts it with the
/// slots that it has in one map. Otherwise a slot's old and new owner could both send its keys, in either order.
final class MergedWatch {
    private final class Stream {
        let group: GroupNumber
        /// The last change that the client has been sent; nil until the stream is `ready`.
        var position: ChangePosition?
        /// nil while the stream has to be requested.
        var link: GroupLink?
        /// The number of the request that is not answered yet. Events before its reply belong to an earlier request.
        var request: UInt32?
        var expectsBegin: Bool = false
        var events: Queue<ChangeEvent> = Queue()
        var byteCount: Int = 0

        init(_ group: GroupNumber, at position: ChangePosition?) {
            self.group = group
            self.position = position
        }
    }

    private unowned let router: ConnectionRouter
    private let prefix: [UInt8]
    /// Unless it is 0, there is one stream, and the watch starts again when the database moves.
    private let database: UInt8
    private let suffix: String
    /// Sorted by group.
    private var streams: [Stream] = []
    /// How far the streams of removed groups had come.
    private var ended: [GroupNumber: ChangePosition] = [:]
    /// True until `ready`, if the watch starts without an initial sync.
    private var startsNow: Bool = false
    private var isReady: Bool = false
    /// The owners that the groups must start the initial sync with; nil until it is requested.
    private var syncOwners: SlotOwners?
    /// True if the last event that the client was sent is `begin`.
    private var hasJustBegun: Bool = false
    /// The number of the reply to `KV.WATCH`, until every group has confirmed.
    private var reply: UInt32?
    /// nil until `ready`.
    private var buffer: WatchBuffer?
    /// The time in milliseconds before which no further ``GroupFence`` starts.
    private var nextFence: UInt64 = 0

    /// Transactions may overlap without a gap. After this time, the watch has the leaders make one.
    private static var fenceMilliseconds: UInt64 { 200 }
    /// The age and the size of waiting events at which the watch starts again.
    private static var bufferLimits: (milliseconds: UInt64, bytes: Int) { (10_000, 32 << 20) }

    /// Starts a watch, and answers the command later.
    /// - Parameter revision: The argument of `SINCE`, or nil.
    static func start(prefix: [UInt8], since revision: String?, _ router: ConnectionRouter) -> Step
    {
        let connection: Connection = router.connection
        guard let table = connection.context.view.routing else { return .wait }
        let watch: MergedWatch = MergedWatch(router, prefix: prefix, table)
        let owner: GroupNumber? = watch.owner(in: table.map)
        if let lost = table.groups.first(where: { $0.replicas.isEmpty && owner ?? $0.id == $0.id })
        {
            return connection.refuse(ErrorText.unreachable(lost.id))
        }
        connection.subscriptions.beginWatching(prefix)
        router.events.repeatToGroups(.stoppedWatching)
        watch.startsNow = revision?.uppercased() == "NOW"
        if let positions = revision.flatMap({ watch.positions(in: $0, table.map) }) {
            watch.streams = positions.map { Stream($0.group, at: $0.position) }
            watch.becomeReady()
        } else if let owner {
            watch.streams = [Stream(owner, at: nil)]
        } else {
            watch.streams = table.groups.filter { $0.id != .directory || $0.digest != nil }.map {
                Stream($0.id, at: nil)
            }
        }
        let number: UInt32 = connection.replies.owe(
            ReplyQueue.Slot(
                version: connection.version, kind: .read,
                connection.context.meter.stamp(connection.calls.current), position: 0, count: 0))
        connection.expect(number, .watchChanges)
        watch.reply = number
        router.watch = watch
        watch.connect()
        return .done
    }

    private init(_ router: ConnectionRouter, prefix: [UInt8], _ table: RoutingTable) {
        self.router = router
        self.prefix = prefix
        database = router.connection.database
        suffix = String(ChangePosition(index: .zero).text(in: table.cluster).dropFirst())
    }

    /// nil if the revision is from another cluster, is from before it was sharded, or names a group that never existed.
    private func positions(in revision: String, _ map: ClusterMap) -> [(
        group: GroupNumber, position: ChangePosition
    )]? {
        guard ShardedRevision.isValid(revision), revision.hasSuffix(suffix) else { return nil }
        let found = revision.split(separator: ",").compactMap(ShardedRevision.parse)
        guard found.allSatisfy({ $0.group <= map.lastGroup }) else { return nil }
        if let owner = owner(in: map), found.map(\.group) != [owner] { return nil }
        return zip(found, found.dropFirst()).allSatisfy { $0.group < $1.group } ? found : nil
    }

    private func owner(in map: ClusterMap) -> GroupNumber? {
        database == 0 ? nil : map.owners[DatabaseSlot.of(database)].group
    }

    var bufferedBytes: Int { buffer?.byteCount ?? 0 }

    func heldBytes(from link: GroupLink) -> Int {
        streams.first { $0.link === link }?.byteCount ?? 0
    }

    // MARK: Streams

    /// Adds and removes streams as the table has changed, and requests those that have no link.
    func connect() {
        guard let table = router.connection.context.view.routing else { return }
        if let owner = owner(in: table.map), streams.first?.group != owner {
            if let link = streams.first?.link { router.notify(.stoppedWatching, on: link) }
            streams = [Stream(owner, at: nil)]
            restart()
        }
        for stream in streams
        where stream.group <= table.map.lastGroup && stream.group != .directory
            && table.map.group(stream.group) == nil
        {
            ended[stream.group] = stream.position
            streams.removeAll { $0 === stream }
        }
        // A new group starts empty, so its stream starts with its log. That may be older than an initial sync.
        for group in table.groups.dropFirst()
        where database == 0 && !streams.contains(where: { $0.group == group.id }) {
            streams.append(Stream(group.id, at: isReady ? ChangePosition(index: .zero) : nil))
        }
        streams.sort { $0.group < $1.group }
        for stream in streams where stream.link == nil {
            if let link = table[stream.group].flatMap(router.links.link) {
                request(stream, on: link)
            } else {
                router.scheduleRetry()
            }
        }
        advance()
    }

    private func request(_ stream: Stream, on link: GroupLink) {
        router.lastWatchRequest &+= 1
        let number: UInt32 = router.lastWatchRequest | ~ConnectionRouter.numberMask
        let start: WatchRequest.Start =
            stream.position.map { .after($0, text: $0.text(in: nil)) }
            ?? (startsNow ? .now : .beginning)
        (stream.link, stream.request) = (link, number)
        (stream.events, stream.byteCount) = (Queue(), 0)
        stream.expectsBegin = stream.position == nil && !startsNow
        if stream.expectsBegin, syncOwners == nil {
            syncOwners = router.connection.context.view.routing?.map.owners
        }
        router.send(
            Request(reply: number, version: .resp2, bytes: 0..<0, body: .other),
            .other(.watchChanges(WatchRequest(database: database, prefix: prefix, start: start))),
            on: link
        )
    }

    /// Answers `KV.WATCH` if the watch ends before every group has confirmed it.
    func stop() {
        if let reply = reply.take() { router.connection.cancel(reply) }
    }

    func closed(_ link: GroupLink) {
        if let stream = streams.first(where: { $0.link === link }) {
            interrupt(stream, .refused(Array(ErrorText.unreachable(link.group).utf8)))
        }
    }

    private func interrupt(_ stream: Stream, _ error: Reply) {
        if let reply = reply.take() {
            router.complete(reply, with: error)
            return router.events.repeatToGroups(.stoppedWatching)
        }
        // It has sent a part of its initial sync, and not the changes of those keys.
        let isPartial: Bool = stream.position == nil && stream.request == nil && !startsNow
        (stream.link, stream.request) = (nil, nil)
        (stream.events, stream.byteCount) = (Queue(), 0)
        if isPartial { restart() }
        router.scheduleRetry()
    }

    /// Starts again with an initial sync of all groups.
    private func restart() {
        (isReady, startsNow, ended, syncOwners, buffer) = (false, false, [:], nil, nil)
        if !hasJustBegun, reply == nil { send(ChangeEvent(name: "begin")) }
        for stream in streams {
            stream.position = nil
            if let link = stream.link { request(stream, on: link) }
        }
    }

    /// Restarts when the map has changed, or after a delay.
    private func restartLater() {
        for stream in streams {
            (stream.link, stream.request) = (nil, nil)
            (stream.events, stream.byteCount) = (Queue(), 0)
        }
        restart()
        router.scheduleRetry()
    }

    // MARK: Events

    func receive(_ result: Reply, number: UInt32) {
        guard let stream = streams.first(where: { $0.request == number }) else { return }
        guard case .short = result else { return interrupt(stream, result) }
        stream.request = nil
        advance()
    }

    func receive(_ event: ChangeEvent, on link: GroupLink) {
        guard let stream = streams.first(where: { $0.link === link }), stream.request == nil else {
            return
        }
        stream.events.append(event)
        stream.byteCount += event.byteCount
        advance()
    }

    /// Sends the client what it may have now.
    private func advance() {
        router.connection.scheduleFlush()
        if let number = reply {
            guard streams.allSatisfy({ $0.link != nil && $0.request == nil }) else { return }
            reply = nil
            router.complete(number, with: .short(.ok))
            if !isReady, !startsNow { send(ChangeEvent(name: "begin")) }
        }
        while let stream = nextStream, let event = stream.events.popFirst() {
            stream.byteCount -= event.byteCount
            take(event, from: stream)
            for event in buffer?.takeComplete() ?? [] { send(event) }
        }
        limitBuffer()
        guard !isReady, streams.allSatisfy({ $0.position != nil }) else { return }
        becomeReady()
        send(ChangeEvent(name: "ready", revision: revision))
        advance()
    }

    private func becomeReady() {
        (isReady, startsNow) = (true, false)
        buffer = WatchBuffer(
            starts: streams.reduce(into: [:]) { $0[$1.group] = $1.position?.index.rawValue })
    }

    /// While events wait, only the streams that they wait for advance, unless one of those waits for another stream.
    private var nextStream: Stream? {
        guard buffer?.since != nil else { return streams.first(where: mayAdvance) }
        let awaited: [Stream] = streams.filter {
            !$0.events.isEmpty && buffer?.awaits($0.group) == true
        }
        return awaited.isEmpty
            ? nil : awaited.first(where: mayAdvance) ?? streams.first(where: mayAdvance)
    }

    private func limitBuffer() {
        guard let since = buffer?.since else { return }
        let now: UInt64 = router.connection.context.now
        guard now - since < Self.bufferLimits.milliseconds, bufferedBytes < Self.bufferLimits.bytes
        else { return restart() }
        router.scheduleRetry()
        guard now >= max(since + Self.fenceMilliseconds, nextFence), router.isIdle else { return }
        nextFence = now + Self.fenceMilliseconds
        router.beginOperation(for: [])
    }

    private func mayAdvance(_ stream: Stream) -> Bool {
        guard let event = stream.events.first, !startsNow || stream.position == nil else {
            return false
        }
        if !isReady, !stream.expectsBegin, streams.contains(where: mustBegin) { return false }
        guard let (group, index) = event.change?.arrival else { return true }
        guard let source = streams.first(where: { $0.group == group }) else {
            // Unless the source has been removed, this node has yet to learn of it.
            guard let map = router.connection.context.view.routing?.map else { return true }
            return group <= map.lastGroup && map.group(group) == nil
        }
        // A source that waits for an arrival itself has passed everything before that.
        let waiting: ChangeEvent? = source.events.first.flatMap {
            $0.change?.arrival == nil ? nil : $0
        }
        let passed: ChangePosition? =
            waiting?.revision.flatMap { ChangePosition($0) } ?? source.position
        return passed.map { $0 >= ChangePosition(index: index) } ?? false
    }

    /// True if the start of the stream's initial sync has yet to be checked.
    private func mustBegin(_ stream: Stream) -> Bool {
        stream.expectsBegin || stream.link == nil && stream.position == nil && !startsNow
    }

    private func take(_ event: ChangeEvent, from stream: Stream) {
        let name: String = event.name.description
        if name == "begin" {
            guard stream.expectsBegin else { return restart() }
            stream.expectsBegin = false
            let expected: String? = syncOwners.map {
                "\($0.digest(of: stream.group, in: database))"
            }
            if event.revision != expected { restartLater() }
            return
        }
        if let (group, index) = event.change?.arrival,
            !streams.contains(where: { $0.group == group }),
            ended[group].map({ $0 >= ChangePosition(index: index) }) != true
        {
            // The last changes of those keys were in a group that no longer exists.
            return restart()
        }
        if stream.position != nil || name == "ready",
            let position = event.revision.flatMap({ ChangePosition($0) })
        {
            stream.position = position
        }
        if let marker = event.change?.transaction {
            guard event.change?.kind == .transactionBegan else {
                return buffer?.end(in: stream.group) ?? ()
            }
            return buffer?.begin(marker, in: stream.group) ?? ()
        }
        guard name != "ready", name != "progress", name != "arrived" else { return }
        let merged: ChangeEvent = ChangeEvent(
            name: event.name, revision: isReady ? revision : nil, change: event.change)
        buffer?.add(merged, from: stream.group, at: router.connection.context.now) ?? send(merged)
    }

    private var revision: String {
        streams.map { "\($0.group):" + ($0.position?.text(in: nil) ?? "0") }.joined(separator: ",")
            + suffix
    }

    private func send(_ event: ChangeEvent) {
        let connection: Connection = router.connection
        guard connection.subscriptions.receivesChanges else { return }
        hasJustBegun = event.name.description == "begin"
        connection.scheduleFlush()
        connection.replies.push {
            ReplyWriter(version: connection.version).append(
                event, clockLead: connection.context.view.clockLead, to: &$0)
        }
    }
}
