// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSearch

enum DatabaseCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .storeWrite(
            31, "move", 3, .fast, .generic, since: "1.0.0", "Move a key to another database",
            syntax: "key database",
            from: .databases,
            check: { call throws(KVError) in
                _ = call.next()
                let target = try call.target()
                guard target != call.command.database else { throw .sameDatabase }
                return .small
            }
        ) { store, call throws(KVError) in
            move(call.key(), to: try call.target(), by: call.command, in: &store.databases)
        }
        .recordingOwnChanges(from: .release4Replies)
        .notifying("move_from", laterKeys: "move_to", onRemoval: .event)
        .loading(.metadata)
        .routed(.move),
        .storeWrite(
            32, "swapdb", 3, [.fast, .dangerous], .server, since: "4.0.0",
            "Swap the keys of two databases", syntax: "database database", keys: .none,
            complexity: "O(1)", from: .databases,
            check: { call throws(KVError) in
                _ = try call.swapped()
                return .small
            }
        ) { store, call throws(KVError) in
            let (one, other) = try call.swapped()
            store.databases.swap(one, other)
            return .ok
        }.routed(.swap),
        flush(27, "flushall", "Delete every key") { store, _ in
            // A sharded cluster flushes each of the other databases by itself.
            for number in store.isSharded ? 0..<1 : store.databases.visible {
                flush(number, of: &store)
            }
        }.routed(.flushes).withTips(.toAllShards, .allSucceed),
        flush(28, "flushdb", "Delete every key of the database") { store, database in
            flush(database, of: &store)
        }.routed(.flushes).withTips(.toAllShards, .allSucceed),
    ]

    /// Moves a key with its value and its deadline, unless the target database has that key.
    private static func move(
        _ key: Key, to target: UInt8, by command: CommandID, in databases: inout Databases
    ) -> KVReply {
        let isTaken: Bool = databases.change(target) { $0.find(key) != nil }
        let moved: (entry: Entry, deadline: Int64?)? = databases.change(command.database) {
            keyspace in
            guard !isTaken, let position = keyspace.find(key) else { return nil }
            defer {
                if keyspace.semantics.has(.release4Replies) {
                    keyspace.recordChange(of: key, by: Change.Cause(command))
                }
            }
            return keyspace.take(key, at: position)
        }
        guard let moved else { return .integer(0) }
        databases.change(target) { keyspace in
            keyspace.recordingChange(of: key, by: Change.Cause(command, isFirst: false)) {
                $0.adopt(moved.entry, as: key, deadline: moved.deadline)
            }
        }
        return .integer(1)
    }

    /// Flushes a database. As in Redis, its indexes are dropped too. In a sharded cluster they belong to the directory,
    /// and stay.
    private static func flush(_ database: UInt8, of store: inout KVStore) {
        if database == 0, !store.isSharded, !store.search.catalog.isEmpty {
            store.search.replaceCatalog(by: IndexCatalog(), in: store.databases.first)
        }
        store.databases.flush(database)
    }

    /// `FLUSHALL [ASYNC | SYNC]`, `FLUSHDB [ASYNC | SYNC]`
    private static func flush(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString,
        _ remove: @escaping @Sendable (inout KVStore, UInt8) -> Void
    ) -> CommandSpec {
        .storeWrite(
            number, name, -1, [.dangerous, .unlimited], .server, since: "1.0.0", summary,
            syntax: "[ASYNC | SYNC]", keys: .none,
            complexity: "O(N) where N is the number of keys that exist.",
            check: { call throws(KVError) in
                guard call.isEmpty || call.take("ASYNC") || call.take("SYNC"), call.isEmpty else {
                    throw .syntax
                }
                return .small
            }
        ) { store, call in
            remove(&store, call.command.database)
            return .ok
        }
    }
}

extension CommandCall {
    mutating func target() throws(KVError) -> UInt8 {
        var rest: CommandCall = self
        if semantics.has(.redis8Replies), Int32(exactly: try rest.integer()) == nil {
            throw .outOfRange(Int64(Int32.min)...Int64(Int32.max))
        }
        return try database(orElse: "value is not an integer or out of range")
    }

    fileprivate mutating func swapped() throws(KVError) -> (UInt8, UInt8) {
        (
            try database(orElse: "invalid first DB index"),
            try database(orElse: "invalid second DB index")
        )
    }

    /// Takes the number of a database, and returns the position of its keys, which may be copies in a ``Workspace``.
    private mutating func database(orElse text: String) throws(KVError) -> UInt8 {
        guard let number = IntegerText.parse(next()), Int32(exactly: number) != nil else {
            throw KVError("ERR " + text)
        }
        guard let database = UInt8(exactly: number), database < KVStore.databaseCount else {
            throw .noDatabase
        }
        return command.database < Databases.workspace ? database : Databases.workspace + database
    }
}
