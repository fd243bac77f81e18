// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSearch

extension CommandSpec.Group {
    package static var search: Self { Self("search", .search) }
}

/// The commands that define and query indexes.
enum SearchCommands: CommandFamily {
    static let all: [CommandSpec] = [
        define(
            640, "ft.create", -5, .denyoom, "Create an index over hashes or JSON documents",
            syntax:
                "index [ON <HASH | JSON>] [PREFIX count prefix [prefix ...]] [SCORE score] [STOPWORDS count [word ...]] SCHEMA field [AS name] <TEXT | TAG | NUMERIC | GEO | VECTOR> [option ...]",
            check: { _ = try IndexDefinition($0.words, $0.checkedRules) }
        ) { call, store in
            let definition: IndexDefinition = try IndexDefinition(
                call.words, SearchRules(store.semantics))
            try call.authorize(definition, in: store)
            try changeCatalog(of: definition.name, in: store) { try $0.add(definition) }
        },
        define(
            641, "ft.alter", -6, .denyoom, "Add fields to an index",
            syntax:
                "index SCHEMA ADD field [AS name] <TEXT | TAG | NUMERIC | GEO | VECTOR> [option ...]",
            check: { _ = try addedFields(of: $0) }
        ) { call, store in
            let fields: [[UInt8]] = try addedFields(of: call)
            let old: IndexDefinition = try call.definition(named: call.words[0], in: store)
            let rules: SearchRules = SearchRules(store.semantics)
            try changeCatalog(of: old.name, in: store) { try $0.addFields(fields, to: old, rules) }
        },
        CommandSpec.longStoreWrite(
            642, "ft.dropindex", -2, [.noscript, .dangerous], .search, since: "2.0.0",
            "Delete an index, and with DD also its keys", syntax: "index [DD]", keys: .none,
            complexity: "O(1), or with DD O(N) where N is the number of keys that exist.",
            from: .search,
            check: checking(.small) { _ = try deletesKeys($0) }
        ) { store, call throws(KVError) in
            try translatingErrors { try drop(try SearchCall(call), by: call.command, in: store) }
        }.notifying("del", as: .generic, onRemoval: .event),
        alias(643, "ft.aliasadd", "Give an index another name", mayReplace: false),
        alias(
            644, "ft.aliasupdate", "Give an index another name, even if that is in use",
            mayReplace: true),
        define(
            645, "ft.aliasdel", -2, [], "Delete an alias of an index", syntax: "alias",
            check: { try $0.expect(count: 1) }
        ) { call, store in
            let alias: [UInt8] = call.words[0]
            if store.search.catalog.isAlias(alias) {
                _ = try call.definition(named: alias, in: store)
            }
            try changeCatalog(of: nil, in: store) { try $0.removeAlias(alias) }
        },
        read(646, "ft._list", -1, "List the indexes", syntax: "", complexity: "O(1)") {
            call, _, store in
            try call.expect(count: 0)
            return .reply(.array(store.search.catalog.definitions.map { .bytes($0.name) }))
        }.inCategory([.search, .admin]),
        read(
            647, "ft.info", -2, "Get the definition, size and progress of an index",
            syntax: "index",
            complexity: "O(1)"
        ) { call, context, store in
            try call.expect(count: 1)
            let definition: IndexDefinition = try call.definition(named: call.words[0], in: store)
            return IndexRead.answer(nil, on: definition, context, in: store)
        }.routed(.readsAll),
        query(
            648, "ft.search", "Find the keys that match a query",
            syntax:
                "index query [NOCONTENT] [VERBATIM] [WITHSCORES] [RETURN count field [field ...]] [SORTBY field [ASC | DESC]] [LIMIT offset count] [PARAMS count name value [name value ...]] [DIALECT 1|2] [option ...]"
        ),
        query(
            649, "ft.aggregate", "Group, sort and transform the keys that match a query",
            syntax:
                "index query [LOAD count field [field ...]] [GROUPBY count property [property ...] [REDUCE function count [argument ...] [AS name]]] [SORTBY count property [ASC | DESC]] [APPLY expression AS name] [FILTER expression] [LIMIT offset count] [option ...]"
        ),
        query(
            700, "ft.hybrid", "Combine the rankings of a text search and a vector search",
            syntax:
                "index SEARCH query [SCORER scorer] VSIM field vector [<KNN | RANGE> count argument [argument ...]] [FILTER query] [COMBINE <RRF | LINEAR> count [argument ...]] PARAMS count name value [name value ...] [option ...]",
            arity: -11, since: "8.4.0", from: .release4Search
        ),
    ]

    // MARK: Entries

    /// Makes the spec of a command that changes the catalog.
    private static func define(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        _ summary: StaticString, syntax: StaticString,
        check: @escaping @Sendable (SearchCall) throws -> Void,
        change: @escaping @Sendable (SearchCall, borrowing KVStore) throws -> Void
    ) -> CommandSpec {
        .storeWrite(
            number, name, arity, flags.union(.noscript), .search, since: "1.0.0", summary,
            syntax: syntax,
            keys: .none, complexity: "O(1). An index is built in the background.", from: .search,
            check: checking(.small, check)
        ) { store, call throws(KVError) in
            try translatingErrors { try change(try SearchCall(call), store) }
            store.lookups.handledBytes &+= 16 * call.arguments.count
            return .ok
        }
    }

    private static func alias(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString, mayReplace: Bool
    )
        -> CommandSpec
    {
        define(
            number, name, -3, [], summary, syntax: "alias index", check: { try $0.expect(count: 2) }
        ) {
            call, store in
            if let old = try? store.search.catalog.definition(named: call.words[0]) {
                try call.authorize(old, in: store)
            }
            let index: IndexDefinition = try call.definition(named: call.words[1], in: store)
            try changeCatalog(of: nil, in: store) {
                try $0.addAlias(call.words[0], for: index, mayReplace: mayReplace)
            }
        }
    }

    private static func read(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ summary: StaticString,
        syntax: StaticString,
        since: StaticString = "1.0.0", from feature: StoreFeature = .search,
        complexity: StaticString, check: @escaping @Sendable (SearchCall) throws -> Void = { _ in },
        run: @escaping @Sendable (SearchCall, CommandCall, borrowing KVStore) throws -> KVAnswer
    ) -> CommandSpec {
        CommandSpec(
            number, name, arity, .readonly, .search, since: since, summary, syntax: syntax,
            keys: .none,
            complexity: complexity, from: feature,
            .storeRead(checking(.values, check)) { store, call in
                // The member may have reported a later machine version, but a logged read must use the rules of its
                // entry.
                if call.isLogged {
                    store.search.followRules(of: store.version, in: store.databases.first)
                }
                do {
                    return try run(try SearchCall(call), call, store)
                } catch {
                    return .reply(.error(KVError(search: error)))
                }
            })
    }

    private static func query(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString, syntax: StaticString,
        arity: Int = -3, since: StaticString = "1.0.0", from feature: StoreFeature = .search
    )
        -> CommandSpec
    {
        read(
            number, name, arity, summary, syntax: syntax, since: since, from: feature,
            complexity:
                "O(N) where N is the number of keys that match the narrowest required condition.",
            check: { _ = try $0.request($0.checkedRules) }
        ) { call, context, store in
            let request: SearchRequest =
                try store.isSharded ? call.routedRequest() : call.request(store.search.rules)
            let definition: IndexDefinition = try call.definition(named: request.index, in: store)
            return IndexRead.answer(request, on: definition, context, in: store)
        }.routed(.readsAll)
    }

    private static func checking(
        _ size: CommandSpec.AnswerSize, _ check: @escaping @Sendable (SearchCall) throws -> Void
    ) -> Check {
        { call throws(KVError) in
            try translatingErrors { try check(try SearchCall(call)) }
            return size
        }
    }

    private static func translatingErrors<Result>(_ body: () throws -> Result) throws(KVError)
        -> Result
    {
        do { return try body() } catch { throw KVError(search: error) }
    }

    // MARK: Changes

    /// See ``SearchIndexes/changeCatalog(of:in:_:)``.
    private static func changeCatalog(
        of name: [UInt8]?, in store: borrowing KVStore,
        _ change: (inout IndexCatalog) throws -> Void
    ) rethrows {
        let isCopied: Bool = store.isSharded || store.databases.first.hook.isUndoable
        try store.search.changeCatalog(of: name, in: store.databases.first, change)
        // Count the work: the directory encodes the whole catalog for the groups, and a savepoint copies it.
        store.lookups.handledBytes &+= 16 * (isCopied ? store.search.catalog.byteCount : 1024)
    }

    private static func addedFields(of call: SearchCall) throws(KVError) -> [[UInt8]] {
        guard call.words[1].withView({ $0.matches("SCHEMA") }),
            call.words[2].withView({ $0.matches("ADD") })
        else { throw KVError("ERR FT.ALTER supports only SCHEMA ADD") }
        return Array(call.words[3...])
    }

    /// redis-py sends an empty argument in place of `DD`.
    private static func deletesKeys(_ call: SearchCall) throws(KVError) -> Bool {
        guard call.words.count > 1 else { return false }
        try call.expect(count: 2)
        guard call.words[1].isEmpty || call.words[1].withView({ $0.matches("DD") }) else {
            throw .syntax
        }
        return !call.words[1].isEmpty
    }

    private static func drop(_ call: SearchCall, by command: CommandID, in store: borrowing KVStore)
        throws
        -> any StoreWork
    {
        let deletes: Bool = try deletesKeys(call)
        let definition: IndexDefinition = try call.definition(
            named: call.words[0], in: store, for: deletes ? .all : .read)
        if deletes, store.sharding?.isRunningPart == true, store.sharding?.workspace == nil {
            // The directory drops the definition once all groups have deleted their keys.
            return KeyDeletion(definition: definition, command: command)
        }
        guard !deletes || !store.isSharded else {
            if store.semantics.has(.shardedGuarantees) {
                throw KVError(
                    limit: "ERR DD is not allowed inside a transaction in a sharded cluster")
            }
            throw KVError(
                limit:
                    "ERR DD is not available in a sharded cluster: delete the keys, then drop the index"
            )
        }
        changeCatalog(of: definition.name, in: store) { $0.remove(definition) }
        return deletes
            ? KeyDeletion(definition: definition, command: command) : FinishedWork(reply: .ok)
    }
}

extension CommandID {
    /// True for `FT.DROPINDEX`, which reaches the data groups of a sharded cluster only with `DD`.
    package var dropsIndex: Bool { spec.number == 642 }
}

/// Deletes the keys that an index has covered.
private struct KeyDeletion: StoreWork {
    let definition: IndexDefinition
    let command: CommandID
    var walk: CoveredKeys = CoveredKeys()

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        while walk.place != nil {
            guard steps > 0 else { return nil }
            for name in walk.next(for: definition, &steps, in: store.databases.first) {
                steps -= 1
                name.withView { bytes in
                    store.databases.first.recordingChange(of: Key(bytes), by: Change.Cause(command))
                    {
                        $0.remove(Key(bytes))
                    }
                }
            }
        }
        return .ok
    }
}
