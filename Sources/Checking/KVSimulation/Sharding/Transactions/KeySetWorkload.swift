// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft
internal import SwiftRaftNumerics

/// Writes and deletes sets of keys in different slots, always a whole set at once, and checks that `KEYS` lists whole sets.
final class KeySetWorkload {
    /// Every write has a new, higher value.
    private(set) var lastValue: Int = 0
    /// For each committed value, whether its keys were in several groups then. Only looked up.
    private(set) var spansGroups: [Int: Bool] = [:]
    private let violations: Violations

    static let sets: [[String]] = [["{a}", "{b}"], ["{c}", "{d}", ""]].enumerated().map {
        number, tags in
        tags.map { "watched:set\(number)\($0)" }
    }

    init(_ violations: Violations) { self.violations = violations }

    func write(_ random: inout SplitMix64) -> [String] {
        let keys: [String] = random.one(of: Self.sets).shuffled(using: &random)
        lastValue += 1
        return random.isOne(in: 3)
            ? ["DEL"] + keys : ["MSET"] + keys.flatMap { [$0, "\(lastValue)"] }
    }

    func observe(_ store: borrowing KVStore, of group: GroupNumber) {
        let owners: SlotOwners? = store.slots?.owners
        for keys in Self.sets {
            for key in keys {
                guard let value = store.query(0, ["GET", key]).text.flatMap({ Int($0) }),
                    spansGroups[value] == nil
                else { continue }
                spansGroups[value] = keys.contains {
                    owners?[KeySlot.of(Array($0.utf8))].group ?? group != group
                }
            }
        }
    }

    func check(listed: [String]) {
        for keys in Self.sets where ![0, keys.count].contains(listed.count(where: keys.contains)) {
            violations.report(
                "KEYS never shows half a transaction", found: "\(listed)",
                expected: "all or none of \(keys)")
        }
    }
}

/// Sends the writes of a ``KeySetWorkload``, and `KEYS` on another connection while they are in flight.
final class KeySetClient: FeatureClient {
    private let sets: KeySetWorkload
    private var isWriting: Bool = false

    init(_ cluster: ShardedCluster, _ sets: KeySetWorkload, random: SplitMix64) {
        self.sets = sets
        super.init(cluster, longestPause: 1000, random: random)
    }

    override func beginRound() {
        let nodes: [MemberID] = cluster.nodeIDs.filter(cluster.acceptsAnyKeys)
        guard !nodes.isEmpty else { return start() }
        isWriting = true
        send([sets.write(&random), sets.write(&random)], on: connect(to: random.one(of: nodes))) {
            [unowned self] _ in
            isWriting = false
        }
        list(times: 4, on: connect(to: random.one(of: nodes)))
    }

    override func observe(_ store: borrowing KVStore, of group: GroupNumber) {
        sets.observe(store, of: group)
    }

    private func list(times: Int, on connection: ClientConnection) {
        send([["KEYS", "watched:set*"]], on: connection) { [unowned self] result in
            sets.check(listed: result.replies.first?.texts ?? [])
            if isWriting, times > 1 { list(times: times - 1, on: connection) }
        }
    }
}
