// SPDX-License-Identifier: Apache-2.0

package import RESP

/// Owns the replies of one connection: those that are owed, in request order, and those that are not sent yet.
///
/// The next reply is written straight into the output. One that arrives early waits as bytes, so a pipeline of local
/// commands behind a write costs no allocation per reply.
package struct ReplyQueue {
    /// The kind of request that a reply is owed to.
    package enum Kind {
        /// A read that bypasses the log.
        case read
        /// A read that may go through the log.
        case logRead
        case write
        /// An admin request that runs alone.
        case admin
        /// An admin request that others may follow; see ``Connection/batch(_:_:)``.
        case batched

        var isAdmin: Bool { self == .admin || self == .batched }

        var mayUseLog: Bool { self == .logRead || self == .write }
    }

    /// An owed reply.
    package struct Slot {
        let version: ProtocolVersion
        let kind: Kind
        /// True if the client does not want the reply (`CLIENT REPLY`).
        fileprivate(set) var isDiscarded = false
        fileprivate var isReady = false
        /// The position of the request in the ``RequestHistory``.
        private(set) var requestPosition: UInt32 = 0
        private(set) var stamp = CallStamp.none
        fileprivate var offset = 0
        fileprivate var length = 0

        /// The length of the request. Until the reply is ready, it takes the place of the reply's length.
        var requestBytes: Int { length }

        init(version: ProtocolVersion, kind: Kind = .read) {
            self.version = version
            self.kind = kind
        }

        @inline(__always)
        package init(
            version: ProtocolVersion, kind: Kind, _ stamp: CallStamp, position: UInt32, count: Int
        ) {
            self.init(version: version, kind: kind)
            (self.stamp, requestPosition, length) = (stamp, position, count)
        }
    }

    /// The replies that can be sent.
    package private(set) var output = ReplyOutput()
    /// The number of owed replies to commands that may be in the log. A read has to stay behind those.
    private(set) var logCommandCount = 0
    /// The number of awaited replies to admin requests, and how many of those are batched.
    private(set) var adminCounts: (all: Int32, batched: Int32) = (0, 0)

    /// A ring: the slot of reply n is at n modulo the count, which is a power of two.
    private var slots: [Slot] = []
    /// The number of the oldest owed reply.
    private var first: UInt32 = 0
    /// The number of the next reply.
    private var next: UInt32 = 0
    /// The replies that arrived early, back to back.
    private var early: [UInt8] = []
    private var earlyCount = 0
    private var earlyExternal: [UInt32: ExternalReply] = [:]
    /// The sum of their ``ExternalReply/heldBytes``.
    private var earlyHeldBytes: Int = 0

    private static let initialSlots = 8
    private static let keptSlots = 64
    private static let keptBytes = 16 << 10

    var owedCount: Int { Int(next &- first) }

    /// The number of the reply that was last added.
    package var lastNumber: UInt32 { next &- 1 }

    /// True if no reply is owed.
    package var isSettled: Bool { next == first }

    var owesAdminReply: Bool { adminCounts.all > 0 }

    /// True if every request other than the batched ones has its reply.
    var awaitsOnlyBatched: Bool { owedCount - earlyCount == adminCounts.batched }

    /// The bytes that wait to be sent or for earlier replies.
    var pendingBytes: Int { output.count + earlyBytes }

    /// The same without lent values and files.
    var ownBytes: Int { output.ownCount - output.spooledBytes + earlyBytes }

    /// The bytes of the replies that wait for earlier ones.
    package var earlyBytes: Int { early.count &+ earlyHeldBytes }

    /// The memory that the queue has allocated.
    var heldBytes: Int {
        output.heldBytes + earlyBytes + slots.count * MemoryLayout<Slot>.stride
    }

    /// The bytes that can be sent.
    var outputBytes: Int { output.count }

    var hasOutput: Bool { !output.isEmpty }

    /// True if nothing is owed and everything has been sent.
    var isEmpty: Bool { isSettled && !hasOutput }

    /// The end of the queue, before a command adds its reply.
    package struct Mark {
        /// The number that the reply gets if it is owed.
        package let number: UInt32
        fileprivate let outputBytes: Int
    }

    package var mark: Mark { Mark(number: next, outputBytes: output.bytes.count) }

    /// True if the reply is not in the output yet.
    func isOwed(_ number: UInt32) -> Bool { number &- first < next &- first }

    /// True if the reply is owed and has not been provided.
    package func isAwaited(_ number: UInt32) -> Bool {
        isOwed(number) && !slots[index(number)].isReady
    }

    /// Drops the reply of the command that has just been started, now or when it arrives.
    package mutating func discardReplies(since mark: Mark) {
        output.bytes.removeSubrange(mark.outputBytes...)
        for offset in 0..<next &- mark.number {
            slots[index(mark.number &+ offset)].isDiscarded = true
            slots[index(mark.number &+ offset)].length = 0
        }
    }

    /// Adds an owed reply and returns its number.
    @inline(__always)
    package mutating func owe(_ slot: Slot) -> UInt32 {
        if owedCount == slots.count { grow() }
        let number = next
        slots[index(number)] = slot
        next = number &+ 1
        if slot.kind.mayUseLog { logCommandCount += 1 }
        if slot.kind.isAdmin { count(slot.kind, 1) }
        return number
    }

    @inline(__always)
    func slot(_ number: UInt32) -> Slot {
        precondition(
            number &- first < next &- first, "reply \(number) is not owed: \(first) ..< \(next)")
        return slots[index(number)]
    }

    /// Provides an owed reply, which `body` appends to the given bytes.
    @inline(__always)
    mutating func complete(_ number: UInt32, _ body: (inout [UInt8]) -> Void) {
        let slot = slot(number)
        let kind = slot.kind
        if kind.mayUseLog { logCommandCount -= 1 }
        if kind.isAdmin { count(kind, -1) }
        if slot.isDiscarded { return discard(number, body) }
        guard number == first else { return completeEarly(number, body) }
        body(&output.bytes)
        first = number &+ 1
        if earlyCount > 0 { sendEarly() }
        if first == next { forgetSlots() }
    }

    /// Provides an owed reply as a buffer, which becomes the output if that is empty.
    mutating func complete(_ number: UInt32, adopting buffer: [UInt8]) {
        complete(number) { if $0.isEmpty { $0 = buffer } else { $0 += buffer } }
    }

    /// Provides an owed reply that is not copied into the output.
    mutating func complete(_ number: UInt32, _ reply: ExternalReply) {
        if number == first {
            output.append(reply)
        } else {
            earlyExternal[number] = reply
            earlyHeldBytes += reply.heldBytes
        }
        complete(number) { _ in }
    }

    /// Sends something that answers no command, before all replies that are still owed.
    package mutating func push(_ body: (inout [UInt8]) -> Void) { body(&output.bytes) }

    /// Adds a reply that is known at once.
    @inline(__always)
    mutating func answer(version: ProtocolVersion, _ body: (inout [UInt8]) -> Void) {
        if isSettled {
            body(&output.bytes)
        } else {
            completeEarly(owe(Slot(version: version)), body)
        }
    }

    /// See ``ReplyOutput/send(_:)``.
    mutating func send(_ body: (UnsafeRawBufferPointer) -> Int?) -> Int? {
        unsafe output.send(body)
    }

    /// Returns the ids of the lent values that have been sent since the last call.
    mutating func takeReturnedLoans() -> [UInt64] { output.takeReturnedLoans() }

    /// True if the queue has no output buffer.
    var needsMemory: Bool { output.bytes.capacity == 0 }

    mutating func lend(_ buffer: consuming [UInt8]) { output.bytes = buffer }

    /// Takes the output buffer back if all of it has been sent.
    mutating func takeMemory() -> [UInt8]? {
        guard output.isEmpty, !needsMemory else { return nil }
        defer { output.bytes = [] }
        return output.bytes
    }

    @inline(never)
    private mutating func count(_ kind: Kind, _ change: Int32) {
        adminCounts.all += change
        if kind == .batched { adminCounts.batched += change }
    }

    @inline(never)
    private mutating func discard(_ number: UInt32, _ body: (inout [UInt8]) -> Void) {
        // Writing a reply also counts errors.
        var unsent: [UInt8] = []
        body(&unsent)
        completeEarly(number) { _ in }
        sendEarly()
        if first == next { forgetSlots() }
    }

    private mutating func completeEarly(_ number: UInt32, _ body: (inout [UInt8]) -> Void) {
        let at = index(number)
        precondition(!slots[at].isReady, "reply \(number) was provided twice")
        let start = early.count
        body(&early)
        slots[at].offset = start
        slots[at].length = early.count - start
        slots[at].isReady = true
        earlyCount += 1
    }

    /// Moves the early replies that are next to the output.
    private mutating func sendEarly() {
        while first != next {
            let slot = slots[index(first)]
            guard slot.isReady else { break }
            if slot.length == 0, let reply = earlyExternal.removeValue(forKey: first) {
                earlyHeldBytes -= reply.heldBytes
                output.append(reply)
            }
            output.bytes.append(contentsOf: early[slot.offset..<slot.offset + slot.length])
            slots[index(first)].isReady = false
            first = first &+ 1
            earlyCount -= 1
        }
        if earlyCount == 0 {
            early.removeAll(keepingCapacity: early.capacity <= Self.keptBytes)
        }
    }

    private mutating func forgetSlots() {
        if slots.count > Self.keptSlots { slots = [] }
        if early.capacity > 0 { early = [] }
    }

    private mutating func grow() {
        let count = max(Self.initialSlots, slots.count * 2)
        var larger = Array(repeating: Slot(version: .resp2), count: count)
        for offset in 0..<UInt32(owedCount) {
            let number = first &+ offset
            larger[Int(number) & (count - 1)] = slots[index(number)]
        }
        slots = larger
    }

    @inline(__always)
    private func index(_ number: UInt32) -> Int { Int(number) & (slots.count - 1) }
}
