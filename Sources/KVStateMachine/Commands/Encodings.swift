// SPDX-License-Identifier: Apache-2.0

enum EncodingCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .read(
            180, "object", -2, [], .generic, since: "2.2.3",
            "Get a key's idle time, or the encoding that Redis would use for it",
            syntax: """
                ENCODING key
                REFCOUNT key
                IDLETIME key
                """,
            keys: KeyPositions(first: 2, last: 2, step: 1), complexity: "O(1)", from: .collections,
            check: { call throws(KVError) in
                _ = try call.question()
                return .small
            }
        ) { keyspace, call throws(KVError) in
            let question = try call.question()
            guard let entry = keyspace.inspect(call.key()) else { return .reply(.null) }
            // Members record different times, so only the gateway can answer, by asking all of them.
            if question == .idleTime, keyspace.semantics.has(.allEvictionPolicies) {
                throw KVError(
                    limit:
                        "ERR OBJECT IDLETIME is not available in a script or after a write in a transaction; send it by itself"
                )
            }
            return switch question {
            case .encoding:
                .reply(
                    .bytes(
                        Array(
                            entry.type.descriptor.encoding(
                                entry, keyspace, keyspace.semantics(of: call)
                            ).utf8)))
            case .references: .reply(.integer(1))
            case .idleTime: .reply(.integer(0))
            }
        }
        .keyFlags(.inspect)
        .containing(
            .init("encoding", 3, "readonly", [.keyspace, .read], key: .inspect, tips: [.varies]),
            .init("idletime", 3, "readonly", [.keyspace, .read], key: .inspect, tips: [.varies]),
            .init("refcount", 3, "readonly", [.keyspace, .read], key: .inspect, tips: [.varies]),
            .init(
                "freq", 3, "readonly", [.keyspace, .read], key: .inspect, tips: [.varies],
                from: .redis8Scripting),
            .init("help", 2, "loading stale", .keyspace, from: .redis8Scripting)
        ),
        .read(
            181, "memory", -2, [], .server, since: "4.0.0",
            "Estimate the memory of a key, or describe that of this member",
            syntax: """
                USAGE key [SAMPLES count]
                STATS
                DOCTOR
                MALLOC-STATS
                PURGE
                """,
            keys: KeyPositions(first: 2, last: 2, step: 1), complexity: "O(1)",
            from: .redis7Commands,
            check: { call throws(KVError) in
                _ = try call.measuredKey()
                return .small
            }
        ) { keyspace, call throws(KVError) in
            guard let entry = keyspace.inspect(try call.measuredKey()) else {
                return .reply(.null)
            }
            let isEstimated = keyspace.semantics(of: call).has(.memoryEstimates)
            return .reply(.integer(Int64(isEstimated ? entry.estimatedBytes : entry.countedBytes)))
        }
        .keyFlags(.inspect)
        .loading(.nothing)
        .containing(
            .init("usage", -3, "readonly", .read, key: .inspect),
            .init(
                "stats", 2, "", [], tips: [.varies, .toAllShards, .specialResponse],
                from: .redis8Scripting),
            .init(
                "doctor", 2, "", [], tips: [.varies, .toAllShards, .specialResponse],
                from: .redis8Scripting),
            .init("purge", 2, "", [], tips: [.toAllShards, .allSucceed], from: .redis8Scripting),
            .init(
                "malloc-stats", 2, "", [], tips: [.varies, .toAllShards, .specialResponse],
                from: .redis8Scripting),
            .init("help", 2, "loading stale", [], from: .redis8Scripting)
        ),
    ]
}

extension CommandCall {
    fileprivate enum Question { case encoding, references, idleTime }

    fileprivate mutating func question() throws(KVError) -> Question {
        let name = self
        let question: Question? =
            take("ENCODING")
            ? .encoding : take("REFCOUNT") ? .references : take("IDLETIME") ? .idleTime : nil
        guard let question, count == 1 else {
            var name = name
            let text = name.next().text
            throw KVError(
                question == nil
                    ? "ERR unknown subcommand '\(text)'. Try OBJECT HELP."
                    : "ERR wrong number of arguments for 'object|\(text.lowercased())' command")
        }
        return question
    }
}

extension CommandCall {
    /// Takes `USAGE key [SAMPLES count]`.
    fileprivate mutating func measuredKey() throws(KVError) -> Key {
        var name = self
        guard take("USAGE") else {
            throw KVError("ERR unknown subcommand '\(name.next().text)'. Try MEMORY HELP.")
        }
        guard !isEmpty else {
            throw KVError("ERR wrong number of arguments for 'memory|usage' command")
        }
        let key = key()
        if isEmpty { return key }
        repeat {
            guard take("SAMPLES"), !isEmpty, try integer() >= 0 else { throw .syntax }
        } while !isEmpty && semantics.has(.release5Commands)
        guard isEmpty else { throw .syntax }
        return key
    }
}

extension Entry {
    /// The memory that the key typically takes.
    ///
    /// Scripts can see this figure, so it depends only on the key's contents. A change to it needs a new machine version.
    fileprivate var estimatedBytes: Int {
        // Count the header and a slot in a table that is two thirds full. A TTL adds the deadline and its heap item.
        let fixed = 20 + 24 + key.count + (hasDeadline ? 12 + 24 : 0)
        guard let tree else { return (fixed + valueLength + 7) & ~7 }
        let pageBytes: Int = type.layout.typicalPageBytes
        let pages = min(tree.count + (tree.secondary?.count ?? 0), tree.byteCount / pageBytes + 1)
        return fixed + 256 + tree.byteCount + 192 * pages
    }

    /// The reply of `MEMORY USAGE` in the log before machine version 10.
    fileprivate var countedBytes: Int { key.count + contentBytes + 64 + (hasDeadline ? 16 : 0) }

}
