// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// Passes some keys, the coins, between three databases on several connections at once. Each coin is always in exactly one.
final class CoinWorkload: FeatureClient {
    private static let coins: [String] = ShardedWorkloads.tags.map { "coin" + $0 }
    private static let databases: [UInt8] = DatabaseRoles.ofCoins + [0]

    private var hasCoins: Bool = false

    override func beginRound() {
        let nodes: [MemberID] = cluster.nodeIDs.filter(cluster.acceptsDatabases)
        guard !nodes.isEmpty else { return start() }
        guard hasCoins else {
            let creation: [String] =
                ["KV.IDEM", "coins", "PX", "3600000", "MSET"] + Self.coins.flatMap { [$0, $0] }
            return send([creation], in: Self.databases[0], on: connect(to: random.one(of: nodes))) {
                [unowned self] in
                hasCoins = $0.replies.first?.text == "OK"
            }
        }
        for _ in 0..<2 { pass(on: connect(to: random.one(of: nodes))) }
        count(on: connect(to: random.one(of: nodes)))
    }

    override func verify(on connection: ClientConnection) {
        guard hasCoins else { return }
        check(
            Self.databases.map { database in
                .array(Self.coins.map { cluster.settlement.query(["GET", $0], in: database) })
            })
    }

    private func pass(on connection: ClientConnection) {
        let order: [UInt8] = Self.databases.shuffled(using: &random)
        let coin: String = random.one(of: Self.coins)
        let swap: [String] =
            ["SWAPDB"] + DatabaseRoles.ofCoins.shuffled(using: &random).map { "\($0)" }
        let move: [String] = ["MOVE", coin, "\(order[1])"]
        let commands: [[String]] = random.one(of: [
            [move], [swap],
            ClientCall.transaction([["COPY", coin, coin, "DB", "\(order[1])"], ["DEL", coin]]),
            ClientCall.transaction([move, .select(order[2]), move]),
            ClientCall.transaction([move, swap, move]),
        ])
        send(commands, in: order[0], on: connection) { [unowned self] in
            expectOnlyRefusals(in: $0, of: commands)
        }
    }

    private func count(on connection: ClientConnection) {
        let reads: [[String]] = Self.databases.shuffled(using: &random).flatMap {
            database -> [[String]] in
            [.select(database), random.isOne(in: 4) ? ["KEYS", "coin*"] : ["MGET"] + Self.coins]
        }
        send(ClientCall.transaction(reads), on: connection) { [unowned self] result in
            expectOnlyRefusals(in: result, of: reads)
            guard case .reply(let reply) = result.outcome else { return }
            check(reply.elements ?? [])
            cluster.findings.reach(.coinsCounted)
        }
    }

    private func check(_ lists: [Value]) {
        guard lists.flatMap({ $0.elements ?? [] }).compactMap(\.text).sorted() != Self.coins else {
            return
        }
        cluster.violations.report(
            "a transaction across databases is atomic", found: Value.array(lists).outline,
            expected: "each of \(Self.coins) once")
    }
}
