// SPDX-License-Identifier: Apache-2.0

enum StreamDeletionCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .longWrite(
            490, "xdelex", -5, .fast, .stream, since: "8.2.0",
            "Delete entries of a stream, with a policy for their consumer groups",
            syntax: "key [KEEPREF|DELREF|ACKED] IDS numids id [id ...]", complexity: cost,
            from: .redis8Commands,
            check: { call throws(KVError) in
                _ = call.next()
                return .elements(try DeletionRequest(&call).ids.count)
            }
        ) { keyspace, call throws(KVError) in
            let (key, request) = (call.next(), try DeletionRequest(&call))
            guard try !keyspace.elements(of: Key(key), .stream).isEmpty else {
                return request.noneFound
            }
            return DeletedEntries(key, request, acknowledgingIn: nil)
        }.keyFlags("RW delete").notifying("xdel").loading(.streamIDs())
            .notifying(variants: [.keptEntries: []]),
        .longWrite(
            491, "xackdel", -6, .fast, .stream, since: "8.2.0",
            "Acknowledge entries of a consumer group and delete them",
            syntax: "key group [KEEPREF|DELREF|ACKED] IDS numids id [id ...]", complexity: cost,
            from: .redis8Commands,
            check: { call throws(KVError) in
                (_, _) = (call.next(), try call.name())
                return .elements(try DeletionRequest(&call).ids.count)
            }
        ) { keyspace, call throws(KVError) in
            let (key, name, request) = (call.next(), call.next(), try DeletionRequest(&call))
            guard let group = try keyspace.elements(of: Key(key), .stream).group(name) else {
                return request.noneFound
            }
            return DeletedEntries(key, request, acknowledgingIn: group.number)
        }.keyFlags("RW update delete").notifying("xdel").loading(.streamIDs())
            .notifying(variants: [.keptEntries: []]),
    ]

    private static let cost: StaticString =
        "O(log(N)) for each id, where N is the number of entries. With DELREF or ACKED, that for each group."
}

/// `[KEEPREF | DELREF | ACKED] IDS numids id [id ...]`, in either order.
private struct DeletionRequest {
    let policy: ReferencePolicy
    let ids: [EntryID]

    init(_ call: inout CommandCall) throws(KVError) {
        var policy: ReferencePolicy?
        var list: EntryIDList?
        while !call.isEmpty {
            if policy == nil, let named = ReferencePolicy(&call) {
                policy = named
                continue
            }
            guard call.take("IDS"), !call.isEmpty else { throw .syntax }
            list = try EntryIDList(
                &call, badCount: "ERR Number of IDs must be a positive integer",
                tooFew: "ERR The `numids` parameter must match the number of arguments")
        }
        guard let list else { throw KVError("ERR IDS option is required") }
        self.policy = policy ?? .keep
        ids = try list.parse()
    }

    /// The reply if the stream or the group does not exist.
    var noneFound: FinishedWork {
        FinishedWork(reply: .array(ids.map { _ in DeletedEntries.notFound }))
    }
}

/// `numids id [id ...]`. As in Redis, the ids are parsed only after all options.
struct EntryIDList {
    private let first: CommandCall
    private let count: Int

    /// Takes the arguments. The other parameters are error messages.
    init(_ call: inout CommandCall, badCount: String, tooFew: String) throws(KVError) {
        guard let number = IntegerText.parse(call.next()), number > 0 else {
            throw KVError(badCount)
        }
        (first, count) = (call, Int(number))
        for _ in 0..<count {
            guard !call.isEmpty else { throw KVError(tooFew) }
            _ = call.next()
        }
    }

    func parse() throws(KVError) -> [EntryID] {
        var call: CommandCall = first
        var ids: [EntryID] = []
        while ids.count < count { ids.append(try call.entryID()) }
        return ids
    }
}

/// `XDELEX` and `XACKDEL`
private struct DeletedEntries: LongWork {
    static let notFound: KVReply = .integer(-1)
    private static let deleted: KVReply = .integer(1)
    private static let stillReferenced: KVReply = .integer(2)

    private let key: [UInt8]
    private let ids: [EntryID]
    private let group: UInt64?
    private var references: GroupReferences
    /// One reply for each id that has been processed.
    private var replies: [KVReply] = []
    /// True if the current id has been acknowledged, and the work has paused since.
    private var isAcknowledged: Bool = false
    private var hasDeleted: Bool = false

    init(_ key: ByteView, _ request: DeletionRequest, acknowledgingIn group: UInt64?) {
        self.key = key.bytes
        self.group = group
        ids = request.ids
        references = GroupReferences(request.policy)
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(changingStream: key) { elements, stream in
            let next: ArraySlice<EntryID> = ids.dropFirst(replies.count).prefix(steps)
            for id in next {
                _ = elements.entry(id)
                if let group { stream.delivery(of: id, to: group) }
            }
            references.probeSurvey(elements, steps).probe(next, stream, steps)
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        keyspace.changeAgain(key, .stream) { tree in
            guard references.survey(tree.elements, &steps) else { return }
            while steps > 0, replies.count < ids.count {
                guard let reply = delete(ids[replies.count], from: tree, &steps) else { return }
                replies.append(reply)
                isAcknowledged = false
                steps -= 1
            }
        }
        keyspace.news.hint.variant = hasDeleted ? .standard : .keptEntries
        return replies.count == ids.count ? .array(replies) : nil
    }

    /// - Returns: nil if the call has to be repeated with more steps.
    private mutating func delete(_ id: EntryID, from tree: PackedTree, _ steps: inout Int)
        -> KVReply?
    {
        if let group, !isAcknowledged {
            guard tree.removeDelivery(of: id, to: group) else { return Self.notFound }
            isAcknowledged = true
        }
        guard let isDeletable = references.prepareToDelete(id, in: tree, &steps) else { return nil }
        guard isDeletable else { return Self.stillReferenced }
        steps -= Semantics.current.steps(forBytes: tree.elements.entry(id)?.bytes.count ?? 0)
        guard tree.delete([id]) > 0 else { return isAcknowledged ? Self.deleted : Self.notFound }
        hasDeleted = true
        return Self.deleted
    }
}
