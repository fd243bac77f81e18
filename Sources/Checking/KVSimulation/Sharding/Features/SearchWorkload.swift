// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft

/// Changes indexed hashes, and checks searches in two ways: a client's against the acknowledged writes, and each group's against
/// a full scan of the same state.
final class SearchWorkload: FeatureClient {
    /// These are never deleted, and have no TTL.
    private static let stableKeys: [String] = (0..<8).map {
        "doc:s\($0)\(ShardedWorkloads.tags[$0 % 4])"
    }
    /// These expire, lose fields, and may be evicted.
    private static let volatileKeys: [String] = (0..<8).map {
        "doc:v\($0)\(ShardedWorkloads.tags[$0 % 4])"
    }
    private static let colors: [String] = ["red", "green", "blue"]

    private var isCreated: Bool = false
    /// False if a group may lack the index, because its creation was in doubt.
    private var isEverywhere: Bool = false
    private var versions: [String: PossibleValues] = [:]
    private var lastVersion: Int = 0

    override func beginRound() {
        if !isCreated, lastVersion > 8 { return create() }
        lastVersion += 1
        let (key, version): (String, String) = (random.one(of: Self.stableKeys), "\(lastVersion)")
        let set: [String] = ["HSET", key, "n", version, "color", random.one(of: Self.colors)]
        send([set] + changeVolatileKey(), on: connect()) { [unowned self] result in
            versions[key, default: PossibleValues()].record(version, result.outcome(at: 0))
            verify(on: connect(random.isOne(in: 2) ? .proxy : .client))
        }
    }

    private func create() {
        let command: String = "FT.CREATE docs PREFIX 1 doc: SCHEMA n NUMERIC color TAG"
        send([command.split(separator: " ").map(String.init)], on: connect()) {
            [unowned self] result in
            isEverywhere = result.replies.first == .simpleString("OK")
            isCreated = isEverywhere || result.replies.first == .error("ERR Index already exists")
            // An older machine version refuses the command. Writes go on meanwhile.
            if !isCreated { lastVersion += 1 }
        }
    }

    private func changeVolatileKey() -> [[String]] {
        let key: String = random.one(of: Self.volatileKeys)
        let ttl: String = "\(random.number(in: 1...600))"
        let set: [String] = [
            "HSET", key, "n", "\(-random.number(in: 1...20))", "color", random.one(of: Self.colors),
        ]
        switch random.next(below: 5) {
        case 0: return [["DEL", key]]
        case 1: return [set, ["PEXPIRE", key, ttl]]
        case 2:
            return [set, ["HPEXPIRE", key, ttl, "FIELDS", "1", random.one(of: ["n", "color"])]]
        case 3: return [["HDEL", key, random.one(of: ["n", "color"])]]
        default: return [set, ["EXPIRE", key, "3600"]]
        }
    }

    /// A search has every stable key once, with its latest value.
    override func verify(on connection: ClientConnection) {
        guard isCreated else { return }
        let expected: [String: PossibleValues] = versions
        let search: [String] = ["FT.SEARCH", "docs", "@n:[0 +inf]", "RETURN", "1", "n"]
        send([search], on: connection) { [unowned self] result in
            guard case .reply(let reply) = result.outcome, reply.errorCode == nil || isEverywhere
            else { return }
            let found: [(key: String, version: String)] = stride(
                from: 1, to: reply.elements?.count ?? 0, by: 2
            )
            .map { (reply[position: $0].outline, reply[position: $0 + 1][field: "n"].outline) }
            let isRight: Bool = Self.stableKeys.allSatisfy { key in
                let its: [String] = found.filter { $0.key == key }.map(\.version)
                return its.isEmpty
                    ? expected[key]?.acknowledged == nil
                    : its.count == 1 && expected[key]?.allows(its[0]) == true
            }
            guard !isRight || reply[position: 0].integer != Int64(found.count) else {
                return cluster.findings.exercise(.search)
            }
            cluster.violations.report(
                "a search sees the writes before it, and each key once",
                found: "\(reply.text ?? reply.outline) on node \(connection.node)",
                expected: Self.stableKeys.map { "\($0) \(expected[$0]?.acknowledged ?? "nil")" }
                    .joined(separator: ", "))
        }
    }

    override func observe(_ store: borrowing KVStore, of group: GroupNumber) {
        guard isCreated, random.isOne(in: 8), store.query(0, ["FT._LIST"]).texts == ["docs"] else {
            return
        }
        let color: String = random.one(of: Self.colors)
        let limit: Int = -random.number(in: 0...20)
        let query: String = "(@color:{\(color)} -@n:[-inf \(limit)]) | @n:[\(limit) \(limit)]"
        let found: Value = store.search([
            "docs", query, "NOCONTENT", "LIMIT", "0", "99", "DIALECT", "2",
        ])
        let scanned: [String] = (Self.stableKeys + Self.volatileKeys).filter { key in
            let fields: Value = store.query(0, ["HMGET", key, "color", "n"])
            let number: Int? = fields[position: 1].text.flatMap { Int($0) }
            return fields[position: 0].text == color && number ?? .max > limit || number == limit
        }
        guard !store.hasFailed, found.errorCode != "OOM",
            found.texts.dropFirst().sorted() != scanned.sorted()
        else { return }
        cluster.violations.report(
            "a search equals a full scan of the same state",
            found: "\(found.outline) for \(query) in group \(group)", expected: "\(scanned)")
    }
}
