// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension CommandSpec {
    static let encodings: [CommandSpec] = [
        .read(
            180, "object", -2, [], .generic, since: "2.2.3",
            "Get the encoding that Redis would use for a key",
            syntax: """
                ENCODING key
                REFCOUNT key
                IDLETIME key
                """,
            keys: KeyPositions(first: 2, last: 2, step: 1), complexity: "O(1)", from: 3,
            check: { call throws(KVError) in
                _ = try call.question()
                return .small
            }
        ) { store, call throws(KVError) in
            let question = try call.question()
            guard let entry = store.entry(of: call.key()) else { return .reply(.null) }
            if question == .encoding, entry.type == .hash, store.semantics(of: call).isRedis8 {
                return .reply(.bytes(Array(entry.fields(at: store.now).encoding.utf8)))
            }
            return switch question {
            case .encoding: .reply(.bytes(Array(entry.encoding.utf8)))
            case .references: .reply(.integer(1))
            case .idleTime: .reply(.integer(0))
            }
        },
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
            keys: KeyPositions(first: 2, last: 2, step: 1), complexity: "O(1)", from: 4,
            check: { call throws(KVError) in
                _ = try call.measuredKey()
                return .small
            }
        ) { store, call throws(KVError) in
            guard let entry = store.entry(of: try call.measuredKey()) else { return .reply(.null) }
            let isEstimated = !call.isLogged || store.version >= KVStore.memoryUsageVersion
            return .reply(.integer(Int64(isEstimated ? entry.estimatedBytes : entry.countedBytes)))
        },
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
        guard take("SAMPLES"), !isEmpty else { throw .syntax }
        guard try integer() >= 0, isEmpty else { throw .syntax }
        return key
    }
}

extension Entry {
    /// The memory that the key typically takes.
    ///
    /// Scripts can see this figure, so it depends only on the key's contents. A change to it needs a new machine version.
    fileprivate var estimatedBytes: Int {
        // The header and a slot in a table that is two thirds full; the deadline and its item in the heap.
        let fixed = 20 + 24 + key.count + (hasDeadline ? 12 + 24 : 0)
        guard let tree else { return (fixed + valueLength + 7) & ~7 }
        // Lists and streams fill their pages. The others split pages at random, which leaves them 70 % full.
        let pageBytes =
            type == .list ? 2000 : type == .stream ? 980 : type == .sortedSet ? 850 : 1050
        let pages = min(tree.count + (tree.secondary?.count ?? 0), tree.byteCount / pageBytes + 1)
        return fixed + 256 + tree.byteCount + 192 * pages
    }

    /// The reply of `MEMORY USAGE` in the log before machine version 10.
    fileprivate var countedBytes: Int { key.count + contentBytes + 64 + (hasDeadline ? 16 : 0) }

    /// What Redis 7.0 calls the way in which it would keep such a value, had it never been larger.
    fileprivate var encoding: String {
        switch type {
        case .none: return "none"
        case .string:
            if IntegerText.parse(value) != nil { return "int" }
            return valueLength <= 44 ? "embstr" : "raw"
        case .list: return "quicklist"
        case .stream: return "stream"
        case .hash: return isListpack ? "listpack" : "hashtable"
        case .sortedSet: return isListpack ? "listpack" : "skiplist"
        case .set:
            var isIntset = true
            var count = 0
            elements.visit { element in
                count += 1
                isIntset = count <= 512 && IntegerText.parse(element.name) != nil
                return isIntset
            }
            return isIntset ? "intset" : "hashtable"
        }
    }

    private var isListpack: Bool {
        var count = 0
        var isSmall = true
        elements.visit { element in
            count += 1
            isSmall = count <= 128 && element.name.count <= 64 && element.value.count <= 64
            return isSmall
        }
        return isSmall
    }
}
