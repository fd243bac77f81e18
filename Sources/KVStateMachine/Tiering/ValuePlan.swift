// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// How to find out which values a command will use, before it runs.
///
/// Most reads are simply run during a probe. A write cannot be, so its plan looks up what the write will look up. A plan that
/// misses something costs a blocking load, but never changes a result.
struct ValuePlan {
    enum Rule {
        /// It uses no value, or only through commands that have their own plans.
        case nothing
        /// It reads, and can run on placeholders.
        case trial
        /// It uses all of every key that it reads.
        case wholeKeys
        /// It takes one string after the other, which it can load slice by slice.
        case strings
        /// It goes through one key from the start, slice by slice.
        case scan
        /// The same, and it uses the keys that its patterns name.
        case sort
        /// It stores the members of a sorted set that are in an area.
        case search
        /// It combines sets or sorted sets, which it can load slice by slice.
        case combination
        /// It changes a key but not its value. Watchers are sent short strings.
        case metadata
        /// `SET`, whose options may need the old value.
        case set
        /// Its declared keys are likely to be used.
        case script
        case transaction
        /// It changes a part of a collection.
        case collection(CollectionPlan.Rule)
    }

    private let rule: Rule

    /// By the command's place. It is never freed, so that a lookup needs no reference counting.
    @safe nonisolated(unsafe) private static let all: UnsafeMutableBufferPointer<ValuePlan> = {
        let plans: UnsafeMutableBufferPointer<ValuePlan> = .allocate(capacity: CommandID.all.count)
        _ = unsafe plans.initialize(fromContentsOf: CommandID.all.map { ValuePlan(rule(of: $0)) })
        return unsafe plans
    }()

    private static func rule(of command: CommandID) -> Rule {
        if command.isScript { return .script }
        switch command.name {
        case "exec": return .transaction
        case "set": return .set
        case "sort", "sort_ro": return .sort
        case "del", "unlink", "setnx", "setex", "psetex", "mset", "msetnx", "msetex", "restore",
            "exists", "type", "touch", "ttl", "pttl", "expiretime", "pexpiretime", "strlen",
            "memory",
            "keys", "scan", "dbsize", "randomkey":
            return .nothing
        case "expire", "pexpire", "expireat", "pexpireat", "persist", "rename", "renamenx", "copy",
            "move":
            return .metadata
        case "lcs", "bitcount", "bitpos", "digest": return .wholeKeys
        case "bitop", "pfcount", "pfmerge": return .strings
        case "dump": return .scan
        case "geosearchstore": return .search
        case "sinter", "sunion", "sdiff", "sintercard", "sinterstore", "sunionstore", "sdiffstore",
            "zinter", "zunion", "zdiff", "zintercard", "zinterstore", "zunionstore", "zdiffstore":
            return .combination
        case _:
            if command.kind == .read { return .trial }
            if let rule = CollectionPlan.Rule(of: command) { return .collection(rule) }
            return KeyUse.hasKeys(command) ? .wholeKeys : .nothing
        }
    }

    private init(_ rule: Rule) { self.rule = rule }

    init(of command: CommandID) { self = Self.all[Int(command.place)] }

    /// True if the command itself never waits.
    var isEmpty: Bool {
        switch rule {
        case .nothing, .script: true
        case .trial, .wholeKeys, .strings, .scan, .sort, .search, .combination, .metadata, .set,
            .transaction, .collection:
            false
        }
    }

    var isTrial: Bool { if case .trial = rule { true } else { false } }

    /// Reaches for the command's values during a probe. It leaves no trace in the store's counters.
    /// - Parameter store: Database 0.
    func probe(_ call: CommandCall, in store: borrowing KVStore) {
        switch rule {
        case .nothing: break
        case .trial: Self.tryRead(call, in: store)
        case .combination:
            Self.visitKeys(of: call, in: store, skippingTargets: true) { $0.requireAllIfFew() }
            // A read cannot pause before its first slice.
            guard call.command.kind == .read, let cache = store.allocator.cache,
                cache.probe.isPartial, cache.probe.missCount == 0
            else { return }
            Self.tryRead(call, in: store)
        case .wholeKeys:
            Self.visitKeys(of: call, in: store, skippingTargets: true) { $0.requireAll() }
        case .strings: Self.requireFirstStrings(of: call, in: store)
        case .scan: Self.visitKeys(of: call, in: store) { $0.requireStart() }
        case .sort:
            Self.visitKeys(of: call, in: store, skippingTargets: true) { $0.requireStart() }
            guard store.allocator.cache?.probe.missCount == 0 else { return }
            Self.lookUp(for: call, in: store) { $0.probePatterns(ofSort: call) }
        case .search:
            Self.visitKeys(of: call, in: store, skippingTargets: true) { $0.requireAllIfFew() }
            Self.lookUp(for: call, in: store) { $0.probeArea(ofSearch: call) }
        case .metadata: visitUsedKeys(of: call, in: store) { $0.requireAll() }
        case .set:
            guard Self.readsOldValue(call) else { return }
            Self.visitKeys(of: call, in: store) { if $0.isString { $0.requireAll() } }
        case .script: Self.visitKeys(of: call, in: store) { if !$0.isTree { $0.requireAll() } }
        case .transaction:
            var items: CommandCall = call
            let isSliced: Bool = store.allocator.cache?.probe.hasLoadedEnough ?? false
            for _ in 0..<CollectionPlan.maximumLookups where !items.isEmpty && !isSliced {
                guard case .command(var item) = items.item() else { continue }
                item.isLogged = call.isLogged
                ValuePlan(of: item.command).probe(item, in: store)
            }
            if !items.isEmpty { store.allocator.cache?.probe.isPartial = true }
        case .collection(let rule):
            Self.visitKeys(of: call, in: store) { entry in
                guard entry.type == rule.type else { return }
                guard let tree = entry.tree else { return entry.requireAll() }
                CollectionPlan(rule, call, key: entry.key, tree).probe(in: store)
            }
        }
    }

    /// Calls `body` with the keys whose contents the command may use.
    func visitUsedKeys(of call: CommandCall, in store: borrowing KVStore, _ body: (Entry) -> Void) {
        switch rule {
        case .nothing: break
        case .set: if Self.readsOldValue(call) { Self.visitKeys(of: call, in: store, body) }
        case .transaction:
            var items: CommandCall = call
            for _ in 0..<CollectionPlan.maximumLookups where !items.isEmpty {
                guard case .command(let item) = items.item() else { continue }
                ValuePlan(of: item.command).visitUsedKeys(of: item, in: store, body)
            }
        case .wholeKeys, .strings, .scan, .sort, .search, .combination:
            Self.visitKeys(of: call, in: store, skippingTargets: true, body)
        case .metadata:
            Self.visitKeys(of: call, in: store, skippingTargets: true) { entry in
                if entry.isString, entry.valueLength <= Change.mostValueBytes { body(entry) }
            }
        case .trial, .script, .collection: Self.visitKeys(of: call, in: store, body)
        }
    }

    private static func requireFirstStrings(of call: CommandCall, in store: borrowing KVStore) {
        guard let cache = store.allocator.cache else { return }
        // A logged read cannot pause before its first slice, which takes a few HyperLogLogs.
        var left: Int = max(cache.probe.optionalBytes, 128 << 10)
        visitKeys(of: call, in: store, skippingTargets: true) { entry in
            guard entry.isString else { return }
            if left > 0 { entry.requireAll() } else { cache.probe.isPartial = true }
            left -= entry.valueLength
        }
        cache.probe.optionalBytes = min(cache.probe.optionalBytes, max(0, left))
    }

    /// Calls `body` with the command's database, and undoes what it has added to the counters.
    private static func lookUp(
        for call: CommandCall, in store: borrowing KVStore, _ body: (borrowing KVStore) -> Void
    ) {
        store.withDatabase(call.command.database) { store in
            let counters: KVStore.Lookups.Counters = store.lookups.counters
            body(store)
            store.lookups.counters = counters
        }
    }

    /// Whether a `SET` has an option that needs the old value.
    private static func readsOldValue(_ call: CommandCall) -> Bool {
        var options: CommandCall = call
        (_, _) = (options.next(), options.next())
        while !options.isEmpty {
            let word: ByteView = options.next()
            if word.matches("GET") || word.count >= 4 && word[0..<2].matches("IF") { return true }
        }
        return false
    }

    private static func tryRead(_ call: CommandCall, in store: borrowing KVStore) {
        let counters: KVStore.Lookups.Counters = store.lookups.counters
        var trial: CommandCall = call
        require(store.answer(&trial), of: call, in: store)
        store.lookups.counters = counters
    }

    /// Reaches for what an answer has left to read.
    static func require(_ answer: KVAnswer, of call: CommandCall, in store: borrowing KVStore) {
        switch answer {
        case .value, .reply: break
        case .array(let answers): for answer in answers { require(answer, of: call, in: store) }
        case .elements(let elements): elements.require()
        case .streams(let streams): for stream in streams { stream.entries.require() }
        case .later(let rest):
            visitKeys(of: call, in: store) {
                rest.preparesSlices ? $0.requireAllIfFew() : $0.requireAll()
            }
        }
    }

    /// Calls `body` with each of a command's keys that exists.
    /// - Parameter skippingTargets: Whether to leave out the keys that the command only replaces.
    private static func visitKeys(
        of call: CommandCall, in store: borrowing KVStore, skippingTargets: Bool = false,
        _ body: (Entry) -> Void
    ) {
        var rest: CommandCall = call
        rest.position = 0
        func visit(_ name: ByteView) {
            let key: Key = Key(name)
            let entry: Entry? = store.withDatabase(call.command.database) {
                $0.peek(key, at: store.now)
            }
            if let entry { body(entry) }
        }
        guard !rest.isEmpty else { return }
        guard !KeyUse.isFirstArgumentOnly(call.command) else { return visit(rest.next()) }
        var arguments: [ByteView] = []
        while !rest.isEmpty, arguments.count < KVStore.maximumUnslicedArguments {
            arguments.append(rest.next())
        }
        for (place, access) in KeyUse.all(of: call.command, arguments)
        where !skippingTargets || access != .write {
            visit(arguments[place - 1])
        }
    }
}

extension Entry {
    /// Tells a probe that the whole value will be needed.
    func requireAll() {
        if isEvictable { _ = value } else { tree?.elements.requireAll() }
    }

    /// Tells a probe that the value will be read from its start, and that a large one can be loaded slice by slice.
    func requireStart() {
        requireAllIfFew()
        guard let elements = tree?.elements, let cache = tree?.allocator.cache else { return }
        guard contentBytes > cache.wholeCollectionBytes else { return requireAll() }
        // A logged read cannot pause before its first slice.
        elements.require(0..<1024, from: .first, steps: cache.commandBytes / Semantics.bytesPerStep)
    }

    /// See ``Elements/requireIfFew(_:)``.
    func requireAllIfFew() {
        if isEvictable { _ = value } else { tree?.elements.requireAllIfFew() }
    }
}
