// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns what the connections of one front end share: settings, the time, the member's state and the outgoing queues.
package final class FrontEndContext {
    package let options: GatewayOptions
    /// The number of the I/O thread from 1 on; 0 if there are no I/O threads.
    let threadNumber: Int
    let commands = CommandTable()
    package let meter = CommandMeter()
    let counters: FrontEndCounters = FrontEndCounters()
    package var outbox: RequestOutbox
    /// nil if the cluster cannot become sharded.
    package var links: (any FrontEndLinks)?
    /// The front end's connections. The front end owns both, and each connection refers to this context.
    unowned var connections: ConnectionTable?
    var flushQueue = FlushQueue()
    var logins: LoginIndex = LoginIndex()
    /// The connections whose redirected invalidations wait for a reply.
    var redirecting: [ConnectionID] = []
    var heldInvalidations: HeldInvalidations = HeldInvalidations()
    package var view: MemberView { didSet { requestLimits = view.requestLimits(options) } }
    /// The limits for authenticated clients.
    @safe @exclusivity(unchecked) private(set) var requestLimits: RequestLimits
    private(set) var load = MemberLoad()
    /// Milliseconds on the monotonic clock.
    package var now: UInt64 = 0
    /// Cluster time minus ``now``, as of the last reply batch.
    private var clusterOffset: Int64 = 0

    init(number: Int, _ options: GatewayOptions, view: MemberView) {
        self.options = options
        self.view = view
        requestLimits = view.requestLimits(options)
        threadNumber = options.process.ioThreads == 0 ? 0 : number + 1
        outbox = RequestOutbox(frontEnd: number)
        meter.slowMicroseconds = view.observation.slowMicroseconds
    }

    /// An estimate of cluster time in milliseconds, good enough to check that an expiry time does not overflow.
    package var clusterTime: Int64 { Int64(now) &+ clusterOffset }

    func receive(headerOf batch: ReplyBatch) {
        outbox.receive(batch.header)
        load = batch.load
        clusterOffset = batch.clusterTime &- Int64(now)
        for slot in outbox.takeWaitingSlots() { flushQueue.add(slot) }
    }

    func countError(_ text: [UInt8]) {
        outbox.count { $0.errorReplies += 1 }
        meter.count(error: text)
    }

    /// True if the given number of additional bytes fit within ``GatewayOptions/maximumCollectedBytes``.
    func canCollect(_ bytes: Int) -> Bool {
        outbox.usage.collectedBytes + load.collectedElsewhere + bytes <= options.collectedLimit
    }
}

/// Owns the list of connections that need attention in the next flush, and the output buffers that they borrow.
struct FlushQueue {
    /// A slot may appear more than once.
    private var slots: [UInt32] = []
    private var position = 0
    private var spareBuffers: [[UInt8]] = []

    /// The capacity of the largest buffer that is kept.
    static var keptBytes: Int { 64 << 10 }
    private static var keptBuffers: Int { 256 }

    var hasWork: Bool { !slots.isEmpty }

    mutating func add(_ slot: UInt32) { slots.append(slot) }

    /// Returns the slots in order, including those that are added meanwhile.
    mutating func next() -> UInt32? {
        guard position < slots.count else {
            if position > 0 { slots.removeAll(keepingCapacity: true) }
            position = 0
            return nil
        }
        position += 1
        return slots[position - 1]
    }

    mutating func takeBuffer() -> [UInt8]? { spareBuffers.popLast() }

    mutating func keep(_ buffer: consuming [UInt8]) {
        guard buffer.capacity <= Self.keptBytes, spareBuffers.count < Self.keptBuffers else {
            return
        }
        spareBuffers.append(buffer)
    }
}
