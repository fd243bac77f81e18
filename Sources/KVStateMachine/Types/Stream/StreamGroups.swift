// SPDX-License-Identifier: Apache-2.0

enum StreamGroupCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .longWrite(
            CommandID.xgroupNumber, "xgroup", -2, .denyoom, .stream, since: "5.0.0",
            "Manage the consumer groups of a stream",
            syntax: """
                CREATE key group id|$ [MKSTREAM] [ENTRIESREAD count]
                SETID key group id|$ [ENTRIESREAD count]
                DESTROY key group
                CREATECONSUMER key group consumer
                DELCONSUMER key group consumer
                """,
            keys: KeyPositions(first: 2, last: 2, step: 1),
            complexity:
                "O(log(N)), for DELCONSUMER for each of the entries that the consumer has.",
            from: .streams,
            check: { call throws(KVError) in
                _ = try GroupChange(&call)
                return .small
            }
        ) { keyspace, call throws(KVError) in
            let change = try GroupChange(&call)
            keyspace.news.hint.variant = change.eventVariant
            keyspace.willChange(group: change.name, of: change.key)
            if case .removeConsumer(let name) = change.action {
                let elements = try keyspace.elements(of: Key(change.key), .stream)
                let group = try change.group(in: elements)
                guard let consumer = elements.consumer(name, of: group.number) else {
                    return FinishedWork(reply: .integer(0))
                }
                return RemovedConsumer(change.key, group.number, name, consumer.number)
            }
            let semantics = keyspace.semantics
            let reply: KVReply = try keyspace.change(Key(change.key), .stream) {
                tree throws(KVError) in
                try change.carryOut(on: tree, at: call.now, semantics)
            }
            if case .move = change.action { keyspace.news.hint.isUnconditional = true }
            return FinishedWork(reply: reply)
        }
        .using(.at(2, "RW update"))
        .notifyingGroupChanges
        .loading(.streamGroup)
        .containing(
            .init("create", -5, "write denyoom", [.stream, .write], key: "RW insert"),
            .init("setid", -5, "write", [.stream, .write], key: "RW update"),
            .init("destroy", 4, "write", [.stream, .write], key: "RW delete"),
            .init("createconsumer", 5, "write denyoom", [.stream, .write], key: "RW insert"),
            .init("delconsumer", 5, "write", [.stream, .write], key: "RW delete"),
            .init("help", 2, "loading stale", .stream, from: .redis8Scripting)
        ),
        .write(
            410, "xack", -4, [.fast, .unlimited], .stream, since: "5.0.0",
            "Acknowledge entries of a consumer group", syntax: "key group id [id ...]",
            keys: .elements(of: 1, behind: 1), from: .streams,
            check: afterKey { call throws(KVError) in
                _ = call.next()
                _ = try call.entryIDs()
            }
        ) { keyspace, call throws(KVError) in
            let (key, name, ids) = (call.key(), call.next(), try call.entryIDs())
            keyspace.willChange(group: name, of: key.bytes)
            return try keyspace.change(key, .stream) { tree throws(KVError) in
                guard let group = tree.elements.group(name)?.number else { return .integer(0) }
                var count: Int64 = 0
                var editor: PendingEntryEditor = PendingEntryEditor(tree, group: group)
                for id in ids { count += editor.remove(id) ? 1 : 0 }
                return .integer(count)
            }
        }
        .keyFlags("RW update")
        .withoutNotifications
        .loading(.streamIDs(usesEntries: false, hasSlices: false)),
        .read(
            411, "xpending", -3, [], .stream, since: "5.0.0",
            "Get the unacknowledged entries of a consumer group",
            syntax: "key group [[IDLE milliseconds] start end count [consumer]]",
            complexity: "O(N) where N is the number of consumers, or of entries looked at.",
            from: .streams,
            check: { call throws(KVError) in
                (_, _) = (call.next(), call.next())
                return .elements(call.isEmpty ? 100 : try PendingRange(&call).count)
            }
        ) { keyspace, call throws(KVError) in
            let (key, name) = (call.next(), call.next())
            let range = call.isEmpty ? nil : try PendingRange(&call)
            let elements = try keyspace.elements(of: Key(key), .stream)
            guard let group = elements.group(name)?.number else { throw .noGroup(name, of: key) }
            let semantics = keyspace.semantics(of: call)
            return range?.answer(of: elements, group, at: call.now, in: keyspace, semantics)
                ?? summary(of: elements, group, semantics, in: keyspace)
        }.withTips(.varies),
        .read(
            412, "xinfo", -2, [], .stream, since: "5.0.0",
            "Describe a stream, its groups or their consumers",
            syntax: """
                STREAM key [FULL [COUNT count]]
                GROUPS key
                CONSUMERS key group
                """,
            keys: KeyPositions(first: 2, last: 2, step: 1),
            complexity: "O(N) where N is the number of things told of.",
            from: .streams,
            check: { call throws(KVError) in
                _ = try StreamQuestion(&call)
                return .elements(100)
            }
        ) { keyspace, call throws(KVError) in
            let question = try StreamQuestion(&call)
            guard keyspace.entry(of: Key(question.key)) != nil else { throw .noKey }
            let elements = try keyspace.elements(of: Key(question.key), .stream)
            return try question.answer(
                of: elements, at: call.now, in: keyspace, keyspace.semantics(of: call))
        }
        .using(.at(2, .read))
        .containing(
            .init("stream", -3, "readonly", [.stream, .read], key: .read),
            .init("groups", 3, "readonly", [.stream, .read], key: .read),
            .init("consumers", 4, "readonly", [.stream, .read], key: .read, tips: [.varies]),
            .init("help", 2, "loading stale", .stream, from: .redis8Scripting)
        ),
    ]
}

// MARK: - XGROUP

private struct GroupChange {
    enum Action {
        /// A nil id stands for `$`, the last id of the stream.
        case create(after: EntryID?, makesStream: Bool)
        case move(to: EntryID?)
        case remove
        case addConsumer(ByteView)
        case removeConsumer(ByteView)
    }

    private enum Subcommand: String {
        case create, setid, destroy, createconsumer, delconsumer

        init(_ call: inout CommandCall) throws(KVError) {
            self =
                if call.take("CREATE") {
                    .create
                } else if call.take("SETID") {
                    .setid
                } else if call.take("DESTROY") {
                    .destroy
                } else if call.take("CREATECONSUMER") {
                    .createconsumer
                } else if call.take("DELCONSUMER") {
                    .delconsumer
                } else {
                    throw KVError("ERR unknown subcommand '\(call.next().text)'. Try XGROUP HELP.")
                }
        }
    }

    let key: ByteView
    let name: ByteView
    let action: Action
    private var read: Int64?

    init(_ call: inout CommandCall) throws(KVError) {
        let subcommand: Subcommand = try Subcommand(&call)
        let isRight: Bool =
            switch subcommand {
            case .create, .setid: call.count >= 3
            case .destroy: call.count == 2
            case .createconsumer, .delconsumer: call.count == 3
            }
        guard isRight else {
            throw KVError(
                "ERR wrong number of arguments for 'xgroup|\(subcommand.rawValue)' command")
        }
        (key, name) = (try call.name(), try call.name())
        switch subcommand {
        case .destroy: action = .remove
        case .createconsumer: action = .addConsumer(try call.name())
        case .delconsumer: action = .removeConsumer(try call.name())
        case .create, .setid:
            let isStart = subcommand == .setid && call.take("-")
            let isEnd: Bool =
                subcommand == .setid && !isStart && call.semantics.has(.boundaryFixes)
                && call.take("+")
            let id: EntryID? =
                isStart ? .zero : isEnd ? .greatest : call.take("$") ? nil : try call.entryID()
            var makesStream = false
            while !call.isEmpty {
                if subcommand == .create, call.take("MKSTREAM") {
                    makesStream = true
                } else if call.take("ENTRIESREAD"), !call.isEmpty {
                    let number = try call.integer()
                    guard number >= -1 else {
                        throw KVError("ERR value for ENTRIESREAD must be positive or -1")
                    }
                    read = number < 0 ? nil : number
                } else {
                    throw .syntax
                }
            }
            action =
                subcommand == .create
                ? .create(after: id, makesStream: makesStream) : .move(to: id)
        }
    }

    var eventVariant: EventVariant {
        switch action {
        case .create: .createdGroup
        case .move: .movedGroup
        case .remove: .destroyedGroup
        case .addConsumer: .createdConsumer
        case .removeConsumer: .deletedConsumer
        }
    }

    /// The group that is to be changed.
    func group(in elements: Elements) throws(KVError) -> StreamGroup {
        guard !elements.isEmpty else { throw Self.noStream }
        guard let group = elements.group(name) else {
            throw .noGroup(name, ofStream: key)
        }
        return group
    }

    func carryOut(
        on tree: PackedTree, at now: Int64, _ semantics: Semantics
    ) throws(KVError) -> KVReply {
        // A stored view would retain the root, so that the change would copy its path.
        var elements: Elements { tree.elements }
        // A group cannot have read more entries than were ever added.
        let read =
            semantics.lacks(.streamCounterFixes)
            ? read : read.map { min($0, elements.stream.added) }
        switch action {
        case .create(let id, let makesStream):
            guard makesStream || !tree.isEmpty else { throw Self.noStream }
            guard elements.group(name) == nil else {
                throw KVError("BUSYGROUP Consumer Group name already exists")
            }
            tree.addGroup(name, after: id ?? elements.stream.last, read: read)
            return .ok
        case .move(let id):
            var group = try group(in: elements)
            group.last = id ?? elements.stream.last
            group.read = read
            tree.setGroup(name, group)
            return .ok
        case .remove:
            guard !tree.isEmpty else { throw Self.noStream }
            guard let number = elements.group(name)?.number else { return .integer(0) }
            tree.removeGroup(name, number)
            return .integer(1)
        case .addConsumer(let consumer):
            let number = try group(in: elements).number
            guard elements.consumer(consumer, of: number) == nil else { return .integer(0) }
            tree.noteConsumer(
                consumer, of: number, at: now, isActive: semantics.lacks(.consumerActivity))
            return .integer(1)
        case .removeConsumer: preconditionFailure("a consumer is removed in parts")
        }
    }

    private static let noStream = KVError(
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically."
    )
}

/// `XGROUP DELCONSUMER`
private struct RemovedConsumer: LongWork {
    private let key: [UInt8]
    private let group: UInt64
    private let name: [UInt8]
    private let number: UInt64
    /// The number of the consumer's pending entries that have been removed so far.
    private var count: Int64 = 0

    init(_ key: ByteView, _ group: UInt64, _ name: ByteView, _ number: UInt64) {
        self.key = key.bytes
        self.group = group
        self.name = name.bytes
        self.number = number
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(changingStream: key) { elements, stream in
            stream.ends(of: group)
            for id in stream.ids(at: elements.pending(of: number, in: group).prefix(steps)) {
                stream.delivery(of: id, to: group)
            }
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        guard steps > 0 else { return nil }
        let most = steps
        let removed = keyspace.changeAgain(key, .stream) { tree in
            let removed = tree.removeDeliveries(to: number, of: group, most: most)
            guard removed < most else { return removed }
            unsafe name.withUnsafeBytes {
                unsafe tree.removeConsumer(ByteView($0), number, of: group)
            }
            return removed
        }
        steps -= removed + 1
        count += Int64(removed)
        return removed < most ? .integer(count) : nil
    }
}

// MARK: - XPENDING

extension StreamGroupCommands {
    /// Returns the summary form of `XPENDING`: the total count, the id range, and the count per consumer.
    fileprivate static func summary(
        of elements: Elements, _ group: UInt64, _ semantics: Semantics,
        in keyspace: borrowing Keyspace
    )
        -> KVAnswer
    {
        let all = elements.deliveries(of: group)
        guard !all.isEmpty else {
            return .reply(.array([.integer(0), .null, .null, .noArray]))
        }
        let edges = [all.lowerBound, all.upperBound - 1].map {
            KVReply.bytes(elements.element(at: $0).entryID.text)
        }
        return .list(elements, elements.consumers(of: group), in: keyspace, semantics) {
            .array([.integer(Int64(all.count))] + edges + [.array($0)])
        } _: { element in
            let count = elements.pending(of: element.consumer.number, in: group).count
            guard count > 0 else { return nil }
            return .array([.bytes(element.name(after: 9).bytes), .bytes(Array("\(count)".utf8))])
        }
    }
}

/// `[IDLE milliseconds] start end count [consumer]`
private struct PendingRange {
    private var idle: Int64 = 0
    private let first: EntryID
    private let last: EntryID
    let count: Int
    private var consumer: ByteView?

    init(_ call: inout CommandCall) throws(KVError) {
        if call.take("IDLE"), !call.isEmpty { idle = try call.integer() }
        guard 3...4 ~= call.count else { throw .syntax }
        first = try call.entryBound(isUpper: false)
        last = try call.entryBound(isUpper: true)
        count = Int(max(0, try call.integer()))
        if !call.isEmpty { consumer = call.next() }
    }

    func answer(
        of elements: Elements, _ group: UInt64, at now: Int64, in keyspace: borrowing Keyspace,
        _ semantics: Semantics
    ) -> KVAnswer {
        var places = elements.deliveries(of: group, from: first, through: last)
        if let consumer {
            guard let number = elements.consumer(consumer, of: group)?.number else {
                return .reply(.array([]))
            }
            places = elements.pending(of: number, in: group, from: first, through: last)
        }
        let (idle, areDeliveries) = (idle, consumer == nil)
        return .list(elements, places, most: count, in: keyspace, semantics) { element in
            let id = element.entryID
            guard let its = areDeliveries ? element.delivery : elements.delivery(of: id, to: group)
            else { return nil }
            let elapsed = its.isReleased ? -1 : max(0, now - its.time)
            guard its.isReleased || elapsed >= idle else { return nil }
            return .array([
                .bytes(id.text), .bytes(elements.name(ofConsumer: its.consumer, of: group).bytes),
                .integer(elapsed), .integer(its.count),
            ])
        }
    }
}
