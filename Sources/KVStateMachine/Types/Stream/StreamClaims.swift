// SPDX-License-Identifier: Apache-2.0

enum StreamClaimCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .longWrite(
            413, "xclaim", -6, [.fast, .expands], .stream, since: "5.0.0",
            "Transfer pending entries to another consumer",
            syntax: """
                key group consumer min-idle-milliseconds id [id ...] [IDLE milliseconds] \
                [TIME unix-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]
                """,
            complexity: "O(log(N)) for each id, where N is the number of entries.",
            from: .streams,
            check: { call throws(KVError) in .elements(try ClaimRequest(&call).ids.count) }
        ) { keyspace, call throws(KVError) in
            let request = try ClaimRequest(&call)
            keyspace.willChange(group: request.group, of: request.key)
            let group = try group(request.group, of: request.key, in: keyspace)
            var work = ClaimedEntries(
                Claim(request, of: group.number, at: call.now, keyspace.semantics), request,
                EntryRoom(for: call, keyspace.semantics))
            if keyspace.semantics.lacks(.boundedWork) { work.moveGroup(in: &keyspace) }
            return work
        }
        .keyFlags("RW update")
        .requiring { _ in .all }
        .notifyingGroupChanges
        .loading(.streamIDs())
        .withTips(.varies),
        .longWrite(
            414, "xautoclaim", -6, [.fast, .expands], .stream, since: "6.2.0",
            "Transfer idle pending entries to another consumer",
            syntax: "key group consumer min-idle-milliseconds start [COUNT count] [JUSTID]",
            complexity: "O(log(N)) for each entry looked at, where N is their number.",
            from: .streams,
            check: { call throws(KVError) in
                .elements(try ClaimRequest(&call, isAutomatic: true).count)
            }
        ) { keyspace, call throws(KVError) in
            let request = try ClaimRequest(&call, isAutomatic: true)
            keyspace.willChange(group: request.group, of: request.key)
            let group = try group(request.group, of: request.key, in: keyspace).number
            return ClaimedRange(
                Claim(request, of: group, at: call.now, keyspace.semantics),
                from: request.ids.first ?? .zero,
                request.count)
        }
        .keyFlags("RW delete")
        .requiring { _ in .all }
        .notifyingGroupChanges
        .loading(.autoClaim)
        .withTips(.varies),
    ]
}

extension StreamClaimCommands {
    fileprivate static func group(
        _ name: ByteView, of key: ByteView, in keyspace: borrowing Keyspace
    ) throws(KVError) -> StreamGroup {
        guard let group = try keyspace.elements(of: Key(key), .stream).group(name) else {
            throw .noGroup(name, of: key)
        }
        return group
    }
}

/// The arguments of `XCLAIM` and `XAUTOCLAIM`.
private struct ClaimRequest {
    let key: ByteView
    let group: ByteView
    let consumer: ByteView
    /// The minimum idle time of an entry to be claimed, in milliseconds.
    let idle: Int64
    /// For `XCLAIM`, the ids to claim. For `XAUTOCLAIM`, the single id at which the scan starts.
    private(set) var ids: [EntryID] = []
    private(set) var count = 100
    private(set) var time: Int64?
    private(set) var deliveries: Int64?
    private(set) var lastID = EntryID.zero
    private(set) var isForced = false
    private(set) var onlyIDs = false

    init(_ call: inout CommandCall, isAutomatic: Bool = false) throws(KVError) {
        (key, group, consumer) = (try call.name(), try call.name(), try call.name())
        idle = try Self.number(&call, "min-idle-time")
        if isAutomatic {
            ids = [try call.entryBound(isUpper: false)]
        } else {
            while let id = Self.id(&call) { ids.append(id) }
        }
        while !call.isEmpty {
            let option = call.next()
            if option.matches("JUSTID") {
                onlyIDs = true
            } else if isAutomatic {
                guard option.matches("COUNT"), !call.isEmpty else { throw .syntax }
                guard let number = IntegerText.parse(call.next()), 1...(.max / 16) ~= number else {
                    throw KVError("ERR COUNT must be > 0")
                }
                count = Int(number)
            } else {
                try take(option, &call)
            }
        }
    }

    /// Takes an option of `XCLAIM`.
    private mutating func take(_ option: ByteView, _ call: inout CommandCall) throws(KVError) {
        if option.matches("FORCE") {
            isForced = true
        } else if option.matches("IDLE"), !call.isEmpty {
            time = call.now &- (try Self.number(&call, "IDLE option"))
        } else if option.matches("TIME"), !call.isEmpty {
            time = try Self.number(&call, "TIME option").shifted(by: call.lead)
        } else if option.matches("RETRYCOUNT"), !call.isEmpty {
            let number = try Self.number(&call, "RETRYCOUNT option")
            deliveries = number < 0 ? nil : number
        } else if option.matches("LASTID"), !call.isEmpty {
            lastID = try call.entryID()
        } else {
            throw KVError("ERR Unrecognized XCLAIM option '\(option.text)'")
        }
    }

    private static func id(_ call: inout CommandCall) -> EntryID? {
        guard !call.isEmpty else { return nil }
        var rest = call
        guard let id = EntryID(rest.next()) else { return nil }
        call = rest
        return id
    }

    private static func number(
        _ call: inout CommandCall, _ name: String
    ) throws(KVError) -> Int64 {
        guard let number = IntegerText.parse(call.next()) else {
            let command = call.command.name.uppercased()
            throw KVError("ERR Invalid \(name) argument for \(command)")
        }
        return number
    }
}

/// Transfers pending entries to a consumer, for `XCLAIM` and `XAUTOCLAIM`.
private struct Claim {
    let key: [UInt8]
    let group: UInt64
    private let consumer: [UInt8]
    private let idle: Int64
    private let now: Int64
    /// The delivery time that claimed entries get.
    private let time: Int64
    private let deliveries: Int64?
    private let isForced: Bool
    let onlyIDs: Bool
    let semantics: Semantics
    /// The consumer's number, once it has been given an entry.
    private var number: UInt64?
    /// The remaining bytes of reply space. When they run out, `XAUTOCLAIM` stops and returns a cursor to continue from.
    private(set) var room = KVStore.maximumReplyBytes - KVStore.maximumValueBytes

    enum Outcome {
        case taken(KVReply)
        /// The entry was deleted from the stream, and has now been removed from the pending entries too.
        case gone
        case left
    }

    init(_ request: ClaimRequest, of group: UInt64, at now: Int64, _ semantics: Semantics) {
        self.semantics = semantics
        key = request.key.bytes
        self.group = group
        consumer = request.consumer.bytes
        idle = request.idle
        self.now = now
        let time = request.time ?? now
        self.time = 0...now ~= time ? time : now
        deliveries = request.deliveries
        isForced = request.isForced
        onlyIDs = request.onlyIDs
    }

    /// Returns true if an existing entry is claimed, given its delivery record, which is nil if it is not pending.
    func takes(_ old: Delivery?) -> Bool {
        guard let old else { return isForced }
        return idle <= 0 || old.isReleased || now - old.time >= idle
    }

    /// Probes the elements that claiming these entries will use.
    func probe(_ ids: some Sequence<EntryID>, _ stream: StreamProbe) {
        stream.ends(of: group)
        stream.entries(ids, of: group, owner: stream.number(ofConsumer: consumer, of: group))
    }

    mutating func take(_ id: EntryID, from tree: PackedTree, _ steps: inout Int) -> Outcome {
        steps -= 1
        let old = tree.elements.delivery(of: id, to: group)
        guard let entry = tree.elements.entry(id) else {
            return tree.removeDelivery(of: id, to: group) ? .gone : .left
        }
        guard takes(old) else { return .left }
        let reply: KVReply
        if onlyIDs {
            reply = .bytes(id.text)
        } else {
            reply = KVReply(entry.entry)
            room -= entry.bytes.count
            steps -= semantics.steps(forBytes: entry.bytes.count)
        }
        let number = number ?? noteConsumer(in: tree)
        self.number = number
        let count = old?.count ?? 1
        tree.setDelivery(
            of: id, to: group,
            Delivery(
                consumer: number, time: time, count: deliveries ?? (onlyIDs ? count : count.oneMore)
            ))
        return .taken(reply)
    }

    /// From machine version 11 on, the consumer exists and has been seen even if it has claimed nothing.
    func finish(in keyspace: inout Keyspace) {
        guard semantics.has(.consumerActivity), number == nil else { return }
        _ = keyspace.changeGroups(of: key) { noteConsumer(in: $0, isActive: false) }
    }

    private func noteConsumer(in tree: PackedTree, isActive: Bool = true) -> UInt64 {
        unsafe consumer.withUnsafeBytes {
            unsafe tree.noteConsumer(ByteView($0), of: group, at: now, isActive: isActive)
        }
    }
}

/// `XCLAIM`: refuses, before it changes anything, if the entries would not fit its reply.
private struct ClaimedEntries: LongWork {
    private var claim: Claim
    private let ids: [EntryID]
    private let group: [UInt8]
    /// The argument of `LASTID`; nil once it has been applied to the group.
    private var lastID: EntryID?
    private var room: EntryRoom
    private var measuredCount: Int
    private var next = 0
    private var taken: [KVReply] = []

    init(_ claim: Claim, _ request: ClaimRequest, _ room: EntryRoom) {
        (self.claim, self.room) = (claim, room)
        (ids, group, lastID) = (request.ids, request.group.bytes, request.lastID)
        measuredCount = claim.semantics.lacks(.boundedWork) || claim.onlyIDs ? ids.count : 0
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(changingStream: claim.key) { _, stream in
            let measured: ArraySlice<EntryID> = ids[measuredCount...].prefix(steps)
            claim.probe(measured + ids[next...].prefix(steps - measured.count), stream)
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        if measuredCount < ids.count {
            let fits = keyspace.changeAgain(claim.key, .stream) { measure($0.elements, &steps) }
            guard fits else { return .error(.replyTooLarge) }
            guard measuredCount == ids.count else { return nil }
        }
        moveGroup(in: &keyspace)
        keyspace.changeGroups(of: claim.key) { tree in
            while steps > 0, !isDone {
                if case .taken(let reply) = claim.take(ids[next], from: tree, &steps) {
                    taken.append(reply)
                }
                next += 1
            }
        }
        guard isDone else { return nil }
        claim.finish(in: &keyspace)
        return .array(taken)
    }

    /// Earlier machine versions stop when the reply is half full.
    private var isDone: Bool {
        next == ids.count || claim.semantics.lacks(.boundedWork) && claim.room <= 0
    }

    /// - Returns: Whether the entries so far fit the reply.
    private mutating func measure(_ elements: Elements, _ steps: inout Int) -> Bool {
        while steps > 0, measuredCount < ids.count {
            let id = ids[measuredCount]
            measuredCount += 1
            steps -= 1
            guard let entry = elements.entry(id),
                claim.takes(elements.delivery(of: id, to: claim.group))
            else { continue }
            steps -= claim.semantics.steps(forBytes: entry.bytes.count)
            guard room.take(entry) else { return false }
        }
        return true
    }

    /// Applies `LASTID` to the group's last delivered id. Later calls do nothing.
    mutating func moveGroup(in keyspace: inout Keyspace) {
        guard let last = lastID.take(), last > .zero else { return }
        keyspace.changeGroups(of: claim.key) { tree in
            unsafe group.withUnsafeBytes {
                let name = unsafe ByteView($0)
                guard var group = tree.elements.group(name), last > group.last else { return }
                group.last = last
                tree.setGroup(name, group)
            }
        }
    }
}

/// `XAUTOCLAIM`
private struct ClaimedRange: LongWork {
    private var claim: Claim
    /// The id at which the scan continues; nil if no pending entries are left.
    private var next: EntryID?
    private var count: Int
    private var attempts: Int
    private var taken: [KVReply] = []
    private var gone: [KVReply] = []

    init(_ claim: Claim, from first: EntryID, _ count: Int) {
        self.claim = claim
        next = first
        self.count = count
        attempts = 10 * count
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(changingStream: claim.key) { elements, stream in
            let places: Range<Int> = elements.deliveries(of: claim.group, from: next ?? .greatest)
            claim.probe(stream.ids(at: places.prefix(min(steps, attempts))), stream)
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        let isDone = keyspace.changeGroups(of: claim.key) { tree in
            while steps > 0 {
                next = firstDelivery(in: tree.elements)
                guard let id = next, attempts > 0, count > 0, claim.room > 0 else { return true }
                attempts -= 1
                next = id.next
                switch claim.take(id, from: tree, &steps) {
                case .taken(let reply): taken.append(reply)
                case .gone: gone.append(.bytes(id.text))
                case .left: continue
                }
                count -= 1
            }
            return false
        }
        guard isDone else { return nil }
        claim.finish(in: &keyspace)
        return .array([.bytes((next ?? .zero).text), .array(taken), .array(gone)])
    }

    /// Returns the id of the first pending entry at or after `next`.
    private func firstDelivery(in elements: Elements) -> EntryID? {
        guard let next else { return nil }
        let places = elements.deliveries(of: claim.group, from: next)
        return places.isEmpty ? nil : elements.element(at: places.lowerBound).entryID
    }
}
