// SPDX-License-Identifier: Apache-2.0

/// How to find out which values a command will use, before it runs.
///
/// Most reads are simply run during a probe. A write cannot be, so its plan looks up what the write will look up. A plan that
/// misses something costs a blocking load, but never changes a result.
struct LoadPlan: Sendable {
    typealias Probe = @Sendable (CommandCall, borrowing Keyspace, ValueCache) -> Void

    /// Which keys the command uses.
    fileprivate enum Scope {
        case nothing
        /// All keys of a read that can run on placeholders.
        case trial
        /// Its keys, except those that it only overwrites.
        case sources
        /// All of its keys.
        case keys
        /// All keys of a script. The script never waits for them, because each command that it calls waits itself.
        case script
        /// The short strings among its sources, because watchers receive those values.
        case metadata
        case transaction
        /// The exports and the commands of a ``TransactionStep``.
        case step
    }

    fileprivate let scope: Scope
    /// Accesses the values that the command will use. It may change the lookup counters.
    fileprivate var probe: Probe?
    /// Returns false for a call that uses no value; nil if all calls use values.
    fileprivate var applies: (@Sendable (CommandCall) -> Bool)?

    /// For a command that uses no value, or only through commands that have their own plans.
    static var nothing: LoadPlan { LoadPlan(scope: .nothing) }
    static var trial: LoadPlan { LoadPlan(scope: .trial) }
    static var transaction: LoadPlan { LoadPlan(scope: .transaction) }
    /// For a transaction step.
    ///
    /// A `prepare` also loads what its `commit` will need, so that a lost value stops the transaction before the
    /// decision.
    static var step: LoadPlan { LoadPlan(scope: .step) }
    /// For a command that changes a key but not its value.
    static var metadata: LoadPlan { LoadPlan(scope: .metadata) }

    /// For a command that uses the whole value of every key that it reads.
    static var wholeKeys: LoadPlan {
        .sources { call, keyspace, _ in
            keyspace.visitKeys(of: call, skippingTargets: true) { $0.requireAll() }
        }
    }

    /// For a command that uses either the whole values of its keys or no values, depending on its arguments.
    static func wholeKeys(if applies: @escaping @Sendable (CommandCall) -> Bool) -> LoadPlan {
        LoadPlan(
            scope: .keys,
            probe: { call, keyspace, _ in keyspace.visitKeys(of: call) { $0.requireAll() } },
            applies: applies)
    }

    /// For a command that goes through one key from the start, slice by slice.
    static var scan: LoadPlan {
        .sources { call, keyspace, _ in keyspace.visitKeys(of: call) { $0.requireStart() } }
    }

    /// A script is likely to use its declared keys.
    static var script: LoadPlan {
        LoadPlan(
            scope: .script,
            probe: { call, keyspace, _ in
                keyspace.visitKeys(of: call) { if !$0.isTree { $0.requireAll() } }
            })
    }

    static func sources(_ probe: @escaping Probe) -> LoadPlan {
        LoadPlan(scope: .sources, probe: probe)
    }

    /// For a command that replaces a string, and needs the old one for some options.
    static func oldString(if applies: @escaping @Sendable (CommandCall) -> Bool) -> LoadPlan {
        LoadPlan(
            scope: .keys,
            probe: { call, keyspace, _ in
                keyspace.visitKeys(of: call) { if $0.isString { $0.requireAll() } }
            }, applies: applies)
    }

    /// For a command that changes a part of a collection.
    /// - Parameter probe: Called for each of its keys that has a large collection, with the arguments after the first.
    static func collection(
        _ type: DataType, _ probe: @escaping @Sendable (CollectionPlan, inout CommandCall) -> Void
    ) -> LoadPlan {
        LoadPlan(
            scope: .keys,
            probe: { call, keyspace, cache in
                CollectionPlan.probe(type, of: call, in: keyspace, cache, probe)
            })
    }

    /// True if the command itself never waits.
    var isEmpty: Bool { scope == .nothing || scope == .script }

    var isTrial: Bool { scope == .trial }

    /// Accesses a command's values during a probe, to find the cold ones. The store's counters stay unchanged.
    static func probe(_ call: CommandCall, in store: borrowing KVStore) {
        guard call.command.spec.loads.scope != .nothing, let cache = store.allocator.cache,
            call.command.spec.loads.applies?(call) ?? true
        else { return }
        let counters: Lookups.Counters = store.lookups.counters
        defer { store.lookups.counters = counters }
        switch call.command.spec.loads.scope {
        case .nothing: break
        case .trial: store.databases.read(call.command.database) { $0.tryRead(call) }
        case .metadata: visitUsedKeys(of: call, in: store) { $0.requireAll() }
        case .step:
            guard case .prepare(let step) = TransactionStep(call) else { break }
            step.visitExports(in: store.databases) { $1?.requireAll() }
            step.part.commands.withCall(at: call.now) { probe($0, in: store) }
        case .sources, .keys, .script:
            store.databases.read(call.command.database) {
                call.command.spec.loads.probe?(call, $0, cache)
            }
        case .transaction:
            var items: CommandCall = call
            let isSliced: Bool = cache.probe.hasLoadedEnough
            for _ in 0..<CollectionPlan.maximumLookups where !items.isEmpty && !isSliced {
                guard case .command(var item) = items.item() else { continue }
                item.isLogged = call.isLogged
                probe(item, in: store)
            }
            if !items.isEmpty { cache.probe.isPartial = true }
        }
    }

    /// Calls `body` with the keys whose contents a command may use.
    static func visitUsedKeys(
        of call: CommandCall, in store: borrowing KVStore, _ body: (Entry) -> Void
    ) {
        guard call.command.spec.loads.applies?(call) ?? true else { return }
        store.databases.read(call.command.database) { keyspace in
            switch call.command.spec.loads.scope {
            case .nothing: break
            case .trial, .script, .keys: keyspace.visitKeys(of: call, body)
            case .step:
                let step: TransactionStep? = TransactionStep(call)
                if case .prepare(let step) = step {
                    step.visitExports(in: store.databases) { image, entry in
                        let used: Entry? =
                            image.outline == nil
                            ? entry : image.key.read(in: store.databases) { $1.peek($0) }
                        if let used, image.outline?.kind != .other || step.predecessor != nil {
                            body(used)
                        }
                    }
                }
                step?.part?.commands.withCall(at: call.now) {
                    visitUsedKeys(of: $0, in: store, body)
                }
            case .sources: keyspace.visitKeys(of: call, skippingTargets: true, body)
            case .metadata:
                keyspace.visitKeys(of: call, skippingTargets: true) { entry in
                    if entry.isString, entry.valueLength <= Change.mostValueBytes { body(entry) }
                }
            case .transaction:
                var items: CommandCall = call
                for _ in 0..<CollectionPlan.maximumLookups where !items.isEmpty {
                    guard case .command(let item) = items.item() else { continue }
                    visitUsedKeys(of: item, in: store, body)
                }
            }
        }
    }
}

extension Keyspace {
    /// Runs a read during a probe, and also probes the elements that its answer has yet to read.
    func tryRead(_ call: CommandCall) {
        guard case .read(_, let read) = call.command.spec.action else { return }
        var trial: CommandCall = call
        require(answer(read, &trial), of: call)
    }

    /// Probes the elements that an answer has yet to read.
    func require(_ answer: KVAnswer, of call: CommandCall) {
        switch answer {
        case .value, .reply: break
        case .array(let answers): for answer in answers { require(answer, of: call) }
        case .elements(let elements): elements.require()
        case .streams(let streams): for stream in streams { stream.entries.require() }
        case .later(let rest):
            visitKeys(of: call) { rest.preparesSlices ? $0.requireAllIfFew() : $0.requireAll() }
        }
    }

    /// Calls `body` with each of a command's keys that exists.
    /// - Parameter skippingTargets: Whether to leave out the keys that the command only replaces.
    func visitKeys(of call: CommandCall, skippingTargets: Bool = false, _ body: (Entry) -> Void) {
        var rest: CommandCall = call
        rest.position = 0
        guard !rest.isEmpty else { return }
        guard !call.command.spec.hasOnlyFirstKey else { return peek(rest.key()).map(body) ?? () }
        var arguments: [ByteView] = []
        while !rest.isEmpty, arguments.count < KVStore.maximumUnslicedArguments {
            arguments.append(rest.next())
        }
        for (place, access) in call.command.keyUses(in: arguments)
        where !skippingTargets || access != .write {
            if let entry = peek(Key(arguments[place - 1])) { body(entry) }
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
