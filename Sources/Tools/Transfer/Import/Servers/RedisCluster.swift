// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftNumerics

/// The primaries of a Redis Cluster and their hash slots.
struct RedisCluster {
    struct Shard {
        let server: ServerLink.Server
        var slots: [ClosedRange<Int>]

        func owns(_ key: [UInt8]) -> Bool {
            let slot: Int = Int(KeySlot.of(key))
            return slots.contains { $0.contains(slot) }
        }
    }

    /// In the order of their first slots.
    let shards: [Shard]
    /// The node that the user named.
    private let node: ServerLink.Server

    /// A key that moves is deleted by one primary and created by another, and kvcli cannot order these two writes.
    static let resharding: Complaint = Complaint(
        "the Redis Cluster is moving slots or has changed a primary, so keys could be missed. Wait until the cluster is stable",
        .failure)

    /// Asks one node for all primaries. Returns nil if the node refuses `CLUSTER SLOTS`.
    init?(askingNode node: ServerLink.Server) throws {
        let reply: Value = try ServerLink(node, timeout: .seconds(10)).call(
            ["CLUSTER".word, "SLOTS".word])
        if reply.isPassingError { throw ServerLink.Broken(reason: reply.text ?? "") }
        guard let rows = reply.elements else { return nil }
        let ranges: [(slots: ClosedRange<Int>, place: String)] = try rows.map {
            try Self.range(in: $0, from: node)
        }
        var shards: [Shard] = []
        for (slots, place) in ranges.sorted(by: { $0.slots.lowerBound < $1.slots.lowerBound }) {
            if let index = shards.firstIndex(where: { $0.server.place == place }) {
                shards[index].slots.append(slots)
            } else {
                shards.append(Shard(server: node.at(place), slots: [slots]))
            }
        }
        guard !shards.isEmpty else {
            throw Complaint("the Redis Cluster at \(node.place) has no slots assigned", .failure)
        }
        self.shards = shards
        self.node = node
    }

    /// Throws if a slot is being migrated, or has another primary than when the cluster was first asked.
    func requireStable() throws {
        let current: [Shard] = try RedisCluster(askingNode: node)?.shards ?? []
        guard current.map(\.slots) == shards.map(\.slots),
            current.map(\.server.place) == shards.map(\.server.place)
        else { throw Self.resharding }
        for shard in shards {
            // A node lists only its own migrations, as `[slot->-node]` or `[slot-<-node]`.
            let link: ServerLink = try ServerLink(shard.server, timeout: .seconds(10))
            let reply: Value = try link.call(["CLUSTER".word, "NODES".word])
            if let text = reply.errorText {
                throw Complaint(
                    "\(shard.server.place) replied to CLUSTER NODES with \"\(text)\". Name a user who may run it",
                    .failure)
            }
            let words: [Substring] = (reply.text ?? "").split(whereSeparator: \.isWhitespace)
            if words.contains(where: { $0.hasPrefix("[") && $0.hasSuffix("]") }) {
                throw Self.resharding
            }
        }
    }

    /// Reads one row of `CLUSTER SLOTS`: the first slot, the last slot, and the primary's host and port.
    private static func range(in row: Value, from node: ServerLink.Server) throws -> (
        ClosedRange<Int>, String
    ) {
        guard let parts = row.elements, parts.count > 2, let first = parts[0].integer,
            let last = parts[1].integer, first <= last, let primary = parts[2].elements,
            primary.count > 1, let port = primary[1].integer, primary[0].text != "?"
        else {
            throw Complaint(
                "\(node.place) gave no address for a primary in its reply to CLUSTER SLOTS. Check its cluster-announce settings",
                .failure)
        }
        // No host means the host that was asked.
        let named: String = (primary[0].text ?? "").word.printable(atMost: 255)
        let asked: Substring = node.place[..<(node.place.lastIndex(of: ":") ?? node.place.endIndex)]
        let host: String =
            named.isEmpty ? String(asked) : named.contains(":") ? "[\(named)]" : named
        return (Int(first)...Int(last), "\(host):\(port)")
    }
}
