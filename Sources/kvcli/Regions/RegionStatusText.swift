// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftJSON
import SwiftRaftPlatform

/// The reply to `KV.REGION STATUS`, as kvcli prints it.
struct RegionStatusText {
    /// A replaced primary that is not known to have stopped.
    struct FormerPrimary {
        let cluster: String
        let addresses: [String]

        var text: String { "\(cluster) at \(addresses.joined(separator: ", "))" }
    }

    private let status: ReplyFields

    init(_ status: ReplyFields) { self.status = status }

    var peerAddresses: [String] { status.list("peer_addresses").compactMap(\.text) }
    var replicatedTime: String? { status.number("replicated_time").map { Int64($0).timeText } }
    var copiedBytes: Int { groups.reduce(0) { $0 &+ Int($1[3]) } }

    var formerPrimaries: [FormerPrimary] {
        status.list("former_primaries").compactMap { $0.elements?.compactMap(\.text) }.map {
            FormerPrimary(cluster: $0.first ?? "", addresses: Array($0.dropFirst()))
        }
    }

    /// True if the peer is one of them.
    var awaitsPeer: Bool { formerPrimaries.contains { $0.cluster == status.text("peer_cluster") } }

    var formerPrimariesJSON: JSON {
        .array(
            formerPrimaries.map {
                .object([
                    ("cluster", .string($0.cluster)),
                    ("addresses", .array($0.addresses.map { .string($0) })),
                ])
            })
    }

    private var role: String {
        ["primary": "primary", "yielding": "stopped", "superseded": "stopped"][status.text("state")]
            ?? "standby"
    }

    private var groups: [[Int64]] {
        status.list("groups").compactMap { $0.elements?.compactMap(\.integer) }.filter {
            $0.count >= 4
        }
    }

    private func field(_ name: String) -> String? {
        status.text(name).isEmpty ? nil : status.text(name)
    }

    func text(isBoxed: Bool) -> String {
        let state: String = status.text("state")
        var fields: [(String, String?)] = [
            ("Role", role == state ? role : "\(role) (\(state))"), ("Cluster", field("cluster")),
            ("Epoch", status.number("epoch").map { "\($0)" }), ("Peer", field("peer_cluster")),
            ("Peer addresses", peerAddresses.isEmpty ? nil : peerAddresses.joined(separator: ", ")),
            ("Replicated to", replicatedTime),
            ("Lag", status.number("lag_ms").map { "\($0.grouped) ms" }),
        ]
        fields += formerPrimaries.map {
            ("Former primary", "\($0.text); not known to have stopped")
        }
        fields += [
            ("Problem", field("problem")),
            ("Next step", state == "superseded" ? "kvcli region rejoin" : nil),
        ]
        let head: String = fields.compactMap { name, value in
            value.map {
                (name + ":").padded(to: 16)
                    + $0.wrapped(to: 64).joined(separator: "\n".padded(to: 17)) + "\n"
            }
        }.joined()
        guard role == "standby", !groups.isEmpty else { return head }
        let table: Table = Table(
            header: ["GROUP", "APPLIED", "VERIFIED", "COPIED"],
            rows: groups.map {
                ["\($0[0])", "\($0[1])", "\($0[2])", $0[3] == 0 ? "-" : Int($0[3]).megabytes]
            })
        return head + "\n" + table.text(isBoxed: isBoxed)
    }

    var json: JSON {
        let rows: [JSON] = groups.map { row in
            .object(
                zip(["group", "sourceIndex", "verifiedIndex", "copiedBytes"], row).map {
                    ($0, .integer($1))
                })
        }
        return .object([
            ("role", .string(role)), ("state", .string(field("state"))),
            ("cluster", .string(field("cluster"))),
            ("epoch", .integer(status.number("epoch"))),
            ("hasData", .bool(status.number("has_data") == 1)),
            ("peerCluster", .string(field("peer_cluster"))),
            ("peerAddresses", .array(peerAddresses.map { .string($0) })),
            ("replicatedTime", .string(replicatedTime)),
            ("lagMilliseconds", .integer(status.number("lag_ms"))),
            ("problem", .string(field("problem"))), ("groups", .array(rows)),
            ("formerPrimaries", formerPrimariesJSON),
        ])
    }
}
