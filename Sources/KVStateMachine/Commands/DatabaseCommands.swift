// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension CommandSpec {
    static let databases: [CommandSpec] = [
        .write(
            31, "move", 3, .fast, .generic, since: "1.0.0", "Move a key to another database",
            syntax: "key database",
            from: 2,
            check: { call throws(KVError) in
                _ = call.next()
                let target = try call.target()
                guard target != call.command.database else { throw .sameDatabase }
                return .small
            }
        ) { store, call throws(KVError) in
            store.move(call.key(), to: try call.target(), by: call.command)
        }.spanning,
        .write(
            32, "swapdb", 3, [.fast, .dangerous], .server, since: "4.0.0",
            "Swap the keys of two databases", syntax: "database database", keys: .none,
            complexity: "O(1)", from: 2,
            check: { call throws(KVError) in
                _ = try call.swapped()
                return .small
            }
        ) { store, call throws(KVError) in
            let (one, other) = try call.swapped()
            store.swapDatabases(one, other)
            return .ok
        }.spanning,
        flush(27, "flushall", "Delete every key") { store, _ in
            for number in store.visibleDatabases { store.removeAll(in: number) }
        },
        flush(28, "flushdb", "Delete every key of the database") { store, database in
            store.removeAll(in: database)
        },
    ]

    /// `FLUSHALL [ASYNC | SYNC]`, `FLUSHDB [ASYNC | SYNC]`
    private static func flush(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString,
        _ remove: @escaping @Sendable (inout KVStore, UInt8) -> Void
    ) -> CommandSpec {
        .write(
            number, name, -1, .dangerous, .server, since: "1.0.0", summary,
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
        }.spanning
    }
}

extension CommandCall {
    mutating func target() throws(KVError) -> UInt8 {
        var rest: CommandCall = self
        if isRedis8, Int32(exactly: try rest.integer()) == nil {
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

    /// Takes the number of a database.
    private mutating func database(orElse text: String) throws(KVError) -> UInt8 {
        guard let number = IntegerText.parse(next()), Int32(exactly: number) != nil else {
            throw KVError("ERR " + text)
        }
        guard let database = UInt8(exactly: number), database < KVStore.databaseCount else {
            throw .noDatabase
        }
        return database
    }
}
