// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// Commands on lists that take effect together: one command, a script or a `MULTI` block.
struct ListRequest {
    /// Each is `RPUSH` with one element, or `LLEN`.
    let operations: [[String]]
    /// What the client sends.
    let commands: [[String]]

    /// Ends the names of the lists that are not in database 0.
    static var databaseTag: String { ".database" }

    private static var script: String {
        "local r = {} for i, k in ipairs(KEYS) do r[i] = ARGV[i] == k and redis.call('LLEN', k) or redis.call('RPUSH', k, ARGV[i]) end return r"
    }

    static func database(of key: String) -> UInt8 {
        key.hasSuffix(databaseTag) ? DatabaseRoles.shared : 0
    }

    init(_ operations: [[String]], _ random: inout SplitMix64) {
        self.operations = operations
        let keys: [String] = operations.map { $0[1] }
        let selecting: [[String]] = operations.flatMap { operation -> [[String]] in
            let database: UInt8 = Self.database(of: operation[1])
            return database == 0 ? [operation] : [.select(database), operation, .select(0)]
        }
        let others: [[String]] = random.isOne(in: 4) ? [Self.otherCommand(&random)] : []
        if selecting == operations, random.isOne(in: 4) {
            let head: [String] = ["EVAL", Self.script, "\(keys.count)"]
            commands = others + [head + keys + operations.compactMap(\.last)]
        } else {
            commands =
                others + (operations.count == 1 ? selecting : ClientCall.transaction(selecting))
        }
    }

    /// Takes its replies from the front of those of a pipeline.
    /// - Returns: One for each operation, or none if the connection has ended before them.
    func takeResults(from replies: inout ArraySlice<Value>) -> [Value] {
        defer { replies = replies.dropFirst(commands.count) }
        guard let last = replies.dropFirst(commands.lastIndex { $0[0] != "SELECT" } ?? 0).first
        else { return [] }
        return last.elements?.filter { $0 != .simpleString("OK") } ?? operations.map { _ in last }
    }

    /// A command of another kind, which changes how a pipeline is divided into batches.
    private static func otherCommand(_ random: inout SplitMix64) -> [String] {
        let keys: [String] = ShardedWorkloads.tags.shuffled(using: &random).map { "piped" + $0 }
        return random.one(of: [
            ["SET", keys[0], "x"], ["GET", keys[0]], ["DEL", keys[0]], ["DEL"] + keys,
            ["MGET"] + keys, ["PING"],
        ])
    }
}
