// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

/// The commands of a kept log: random changes of indexed hashes and documents, with queries in scripts between them.
enum SearchLog {
    private static let definitions = [
        "FT.CREATE j ON JSON SCHEMA $.a AS n NUMERIC $.b[*].b[0] AS g TAG $.c.a AS t TEXT",
        "FT.CREATE h SCHEMA 0 AS n NUMERIC 1 AS g TAG 2 AS t TEXT",
    ]
    private static let queries = [
        "FT.SEARCH j *", "FT.SEARCH j x|@g:{1} WITHSCORES RETURN 1 n", "FT.SEARCH h * SORTBY n",
        "FT.SEARCH h -@g:{2} NOCONTENT", "FT.SEARCH j @g:{10*} RETURN 1 $.c",
        "FT.AGGREGATE j * GROUPBY 1 @t REDUCE SUM 1 @n AS sum SORTBY 1 @sum",
        "FT.AGGREGATE h * APPLY sqrt(@n)+1 AS root",
    ]

    static func commands(seed: UInt64) throws -> [KVCommand] {
        var fuzzer = CommandFuzzer(seed: seed)
        var commands: [KVCommand] = []
        for _ in 0..<5 {
            let start = (["FLUSHALL"] + definitions).map(\.words) + CommandFuzzer.furnishing
            commands += try start.map { try KVCommand($0) }
            for query in repeatElement(queries, count: 8).joined() {
                let changes = (0..<4).map { _ in
                    fuzzer.words {
                        ["json", "hash"].contains($0.group.rawValue) && $0.kind == .write
                    }
                }
                commands += changes.compactMap { try? KVCommand($0) }
                let script = "EVAL return(redis.call(unpack(ARGV))) 0 \(query)"
                commands.append(try KVCommand(script.words))
            }
        }
        return commands
    }
}
