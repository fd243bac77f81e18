// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import RESP
internal import Raft

/// Owns what the back end knows about one connection, and is how replies and events reach its front end.
package final class Client {
    let connection: ConnectionID
    /// The number that `CLIENT ID` shows.
    package let id: UInt64
    package let outbox: ReplyOutbox

    package var reads = ClientReads()
    package var writes = ClientWrites()
    var reserved = ReservedMemory()
    package var chain: RequestChain = RequestChain()
    /// The latest request that the ``ShardAdmission`` has held.
    package var sessionCheck: (reply: UInt32, state: SessionCheck)?
    /// See ``Notice/subscribesAlso(_:)``.
    var furtherSubscriptions: [[UInt8]] = []
    /// Keeps the download of ``NodeGroups/readBackup(_:at:_:)`` alive.
    package var backupDownload: AnyObject?
    /// The parts of a large command that have arrived from another node.
    var upload: LargeRequest?
    /// The large replies that are being sent to another node.
    @safe @exclusivity(unchecked) var downloads: [ReplyDownload] = []
    /// The bytes of lent values that the front end has not returned, and of the ``downloads``.
    var lentBytes: Int = 0 { didSet { if isOpen { outbox.unsentBytes += lentBytes - oldValue } } }
    /// True while it is in the queue of the ``ScriptLimit``.
    var awaitsScriptTurn: Bool = false
    /// See ``Notice/inputEnded``.
    var hasEndedInput: Bool = false
    private(set) var deferred = DeferredRequests()
    private(set) var backlog = Backlog()
    /// False once the connection has ended. Its pending work then sends nothing.
    package private(set) var isOpen = true
    /// False once the connection is closing.
    private(set) var wantsEvents = true

    private let scheduler: ClientScheduler
    private var inTransit = UnacknowledgedBytes()
    /// The memory for long commands that the front end has been granted, and does not report as its own yet.
    private var grantsInTransit = UnacknowledgedBytes()
    /// The part of `inTransit` that answers batched admin requests.
    private var batchedInTransit: UnacknowledgedBytes = UnacknowledgedBytes()
    private var isScheduled = false
    private var awaitsAcknowledgement = false
    private var isPaused = false

    init(
        _ connection: ConnectionID, id: UInt64, _ outbox: ReplyOutbox, _ scheduler: ClientScheduler
    ) {
        self.connection = connection
        self.id = id
        self.outbox = outbox
        self.scheduler = scheduler
    }

    var isIdle: Bool { reads.count == 0 && writes.count == 0 && deferred.isEmpty }

    // MARK: Output

    /// The bytes of replies and events that the front end has not acknowledged.
    @inline(__always)
    var transitBytes: Int { inTransit.count(in: outbox.sequence) }

    /// An upper bound of the bytes that wait for the client to read them.
    ///
    /// Replies that wait for earlier ones do not count: those may be the ones that wait for free space.
    @inline(__always)
    var outputBytes: Int { backlog.unsentBytes + transitBytes + lentBytes }

    /// The part of ``outputBytes`` that holds the client's commands back.
    @inline(__always)
    var limitedOutputBytes: Int { outputBytes - excusedBytes }

    /// The rest of ``outputBytes``.
    @inline(__always)
    var excusedBytes: Int { backlog.excused.own + min(lentBytes, backlog.excused.lent) }

    /// The memory of its replies, including what is reserved for future ones.
    var replyBytes: Int {
        backlog.replyBytes + transitBytes + grantsInTransit.count(in: outbox.sequence)
            + reserved.expected + reserved.granted
    }

    /// - Parameter byteCount: The memory that the message takes until the front end reports it in a ``Backlog``.
    func send(_ message: consuming ReplyBatch.Message, byteCount: Int = 0) {
        guard isOpen else { return }
        if byteCount > 0 { inTransit.add(byteCount, to: outbox.sequence) }
        outbox.send(message, byteCount: byteCount)
    }

    @inline(__always)
    func send(_ reply: ShortReply, number: UInt32, byteCount: Int) {
        guard isOpen else { return }
        if byteCount > 0 { inTransit.add(byteCount, to: outbox.sequence) }
        outbox.add(.reply(connection, number: number, reply), byteCount: byteCount)
    }

    func send(_ event: ConnectionEvent, byteCount: Int = 0) {
        send(.event(connection, event), byteCount: byteCount)
    }

    /// Lets the front end allocate the given number of bytes for a long command.
    func grantInput(_ bytes: Int) {
        grantsInTransit.add(bytes, to: outbox.sequence)
        outbox.grant(bytes, to: connection)
    }

    func learn(_ backlog: Backlog) {
        outbox.unsentBytes += backlog.unsentBytes - self.backlog.unsentBytes
        self.backlog = backlog
        schedule()
    }

    /// Has the client resumed when its ``outputBytes`` may have fallen.
    func awaitOutput() {
        // Otherwise a new backlog or a returned loan will resume it.
        guard transitBytes > 0, !awaitsAcknowledgement else { return }
        awaitsAcknowledgement = true
        outbox.awaitAcknowledgement(for: self)
    }

    /// Starts a batched admin request, unless the client has `limit` bytes of output. No memory is reserved for its reply.
    ///
    /// Messages in transit do not count, because a busy subscriber always has some.
    func startBatched(limit: Int, _ start: () -> Step) -> Step {
        let transit: Int = transitBytes
        guard limitedOutputBytes - transit + batchedInTransit.count(in: outbox.sequence) < limit
        else {
            awaitOutput()
            return .wait
        }
        defer { batchedInTransit.add(transitBytes - transit, to: outbox.sequence) }
        return start()
    }

    func acknowledged() {
        awaitsAcknowledgement = false
        schedule()
    }

    // MARK: Waiting

    /// Has ``BackEnd/resumeClients()`` look at the client.
    package func schedule() {
        guard isOpen, !isScheduled else { return }
        isScheduled = true
        scheduler.add(self)
    }

    /// Call this when one of the client's commands has finished.
    @inline(__always)
    func scheduleIfWaiting() {
        if !deferred.isEmpty || !reads.held.isEmpty || reserved.granted > 0 { schedule() }
    }

    func beginResuming() { isScheduled = false }

    /// Keeps a request for later, and pauses the front end once the deferred requests have `limit` bytes.
    func deferRequest(
        _ request: Request, _ details: RequestDetails?, _ bytes: UnsafeRawBufferPointer, limit: Int
    ) {
        unsafe deferred.append(request, details, bytes)
        outbox.charge(self)
        guard !isPaused, deferred.byteCount >= limit else { return }
        isPaused = true
        send(.pause(true))
    }

    /// Offers the deferred requests to `start` in order, until one has to wait.
    func resumeDeferred(_ start: (Request, RequestDetails?, UnsafeRawBufferPointer) -> Step) {
        guard !deferred.isEmpty else { return }
        var requests = DeferredRequests()
        swap(&requests, &deferred)
        unsafe requests.drain(start)
        deferred = requests
        guard deferred.isEmpty, isPaused else { return }
        isPaused = false
        send(.pause(false))
    }

    /// Refuses the deferred requests that a user may not make; all of them if it is nil.
    func recheckDeferred(as user: User?) {
        var kept = DeferredRequests()
        unsafe resumeDeferred { request, details, bytes in
            // A large request from another node is empty until it starts.
            if let user, details?.large?.count != 0,
                unsafe details?.large?.withBytes({ unsafe request.isPermitted(for: user, $0) })
                    ?? details?.permitsBatched(user, bytes) ?? request.isPermitted(for: user, bytes)
            {
                unsafe kept.append(request, details, bytes)
            } else {
                Ticket(client: self, reply: request.reply, version: request.version).refuse(
                    ErrorText.permissionsChanged)
            }
            return .done
        }
        let limit = kept.byteCount
        unsafe kept.drain { request, details, bytes in
            unsafe deferRequest(request, details, bytes, limit: limit)
            return .done
        }
        schedule()
    }

    // MARK: Ending

    func stopEvents() { wantsEvents = false }

    /// Has the front end close the connection at once.
    func evict(_ reason: EvictionReason) {
        stopEvents()
        send(.evict(reason))
    }

    /// The connection has ended. Its deferred requests are dropped.
    func close() {
        isOpen = false
        outbox.unsentBytes -= backlog.unsentBytes + lentBytes
        deferred = DeferredRequests()
        (upload, downloads) = (nil, [])
        reads.held = []
        reads.lease = nil
        outbox.charge(self)
    }

    /// The memory that the back end holds or has reserved for the client.
    var heldBytes: Int {
        guard isOpen else { return 0 }
        return deferred.byteCount + reads.held.count * HeldRead.typicalBytes + reserved.expected
            + reserved.granted
    }
}

/// The part of the ``ClientMemory`` budget that is promised to one client.
struct ReservedMemory {
    /// Bytes for its commands in the log and their replies.
    var expected = 0
    /// Bytes that it has waited for, and may use now.
    var granted = 0
    /// True while it waits for memory for a reply.
    var isWaiting = false
    /// What was last counted for it; see ``ReplyOutbox/charge(_:)``.
    var charged = 0
}

/// The right to answer one request.
package struct Ticket {
    package let client: Client
    package let reply: UInt32
    let version: ProtocolVersion
    package var route: SlotRoute = .none

    /// The size from which a reply gets a buffer of its own.
    private static var longReplyBytes: Int { 16 << 10 }

    @inline(__always)
    package func send(_ reply: consuming Reply, byteCount: Int = 0) {
        if let options = client.outbox.downloadOptions,
            client.beginDownload(of: copy reply, number: self.reply, options)
        {
            return
        }
        client.send(.reply(client.connection, number: self.reply, reply), byteCount: byteCount)
    }

    /// Answers with the RESP that `write` appends.
    /// - Parameter byteCount: Its approximate size, if it may be long.
    @inline(__always)
    package func answer(byteCount: Int = 0, _ write: (ReplyWriter, inout [UInt8]) -> Void) {
        guard client.isOpen else { return }
        let writer = ReplyWriter(version: version)
        guard byteCount >= Self.longReplyBytes else {
            let range = client.outbox.encode { write(writer, &$0) }
            return client.send(.encoded(range), number: reply, byteCount: range.count)
        }
        var buffer: [UInt8] = []
        buffer.reserveCapacity(byteCount)
        write(writer, &buffer)
        answer(buffer)
    }

    func answer(_ buffer: [UInt8]) { send(.buffer(buffer), byteCount: buffer.count) }

    func answerOK() { client.send(.ok, number: reply, byteCount: 0) }

    /// Completes the request without a reply from the back end.
    func confirm() { client.send(.encoded(0..<0), number: reply, byteCount: 0) }

    /// Answers with the output of a log command.
    @inline(__always)
    func send(output: KVReply, byteCount: Int) {
        if case .ok = output { return client.send(.ok, number: reply, byteCount: 0) }
        if case .integer(let value) = output {
            return client.send(.integer(value), number: reply, byteCount: 0)
        }
        if output.isRedirect || output.isLocked { return turnAway(output) }
        send(.output(output), byteCount: byteCount)
    }

    /// See ``Reply/redirected(_:)``.
    package func redirect(_ bytes: [UInt8] = []) {
        client.chain.isBroken = client.chain.number != 0
        send(.redirected(bytes))
    }

    /// - Parameter reason: `KVReply.redirect` or `KVReply.locked`.
    package func turnAway(_ reason: KVReply) {
        guard reason.isLocked else { return redirect() }
        guard client.chain.number != 0 else { return turnAwayUnchained() }
        client.chain.isBroken = true
        send(.output(reason))
    }

    /// Answers a request that has met a lock and has no chain, because this node has yet to learn of an upgrade.
    ///
    /// It fails, because later commands for its slot could overtake a retry.
    func turnAwayUnchained() {
        guard route.isRouted, route.slot != SlotRoute.wholeGroup else { return redirect() }
        cover(.lockMetDuringUpgrade)
        refuse(ErrorText.locked(home: nil))
    }

    /// Why a read with this ticket must not be answered from a state; nil if it may be.
    @inline(__always)
    func obstacle(in store: borrowing KVStore, _ keys: () -> CommandKeys) -> KVReply? {
        guard route.isRouted else { return nil }
        guard !client.chain.isBroken else { return .redirect }
        if client.chain.isLocked { return store.obstacle(toLockedChain: client.chain.number) }
        return store.obstacle(
            to: route, ignoresLocks: client.reads.consistency != .linearizable, keys)
    }

    package func refuse(_ text: [UInt8]) { send(.refused(text)) }

    package func refuse(_ text: String) { refuse(Array(text.utf8)) }
}
