// SPDX-License-Identifier: Apache-2.0

import KVRejoin
import KVShipping
import KVStateMachine
import Raft
import SwiftRaftJSON
import SwiftRaftPlatform

/// `kvcli region promote`: makes a standby the primary without the old one's consent.
struct RegionPromotion {
    let standby: RegionLink
    let primary: RegionLink
    let isConfirmed: Bool
    let console: RegionConsole

    private static let losses: [String] = [
        "- Writes that were not shipped are missing, although they were acknowledged.",
        "- Counters, and the fencing tokens made from them, can repeat.",
        "- Retries of unshipped writes run again.",
        "- An unreachable primary may still take writes and grant locks.",
    ]

    func run() throws {
        let own: ClusterDescription = try standby.describe()
        guard own.record.hasData else {
            throw Complaint(
                "the standby's first copy is not complete, so it has no data to serve; nothing was changed",
                .failure)
        }
        guard own.record.phase != .primary else { return try finish(isNew: false, time: nil) }
        if own.record.phase != .promoting { try confirm(own) }
        let time: String? = RegionStatusText(try standby.status()).replicatedTime
        try standby.region(["PROMOTE"])
        guard try console.wait(until: { try standby.status().text("state") == "primary" }) else {
            throw Complaint(
                "the promotion is recorded, but not complete. See: kvcli region status",
                .outcomeUnknown)
        }
        try finish(isNew: true, time: time)
    }

    private func confirm(_ own: ClusterDescription) throws {
        Console.show(
            "Warning: a promotion cannot keep every guarantee:\n"
                + PlanStatus.text(of: Self.losses), to: .standardError)
        if let time = RegionStatusText(try standby.status()).replicatedTime {
            console.say("The standby has all writes before \(time).")
        }
        if own.record.phase == .superseded {
            console.say(
                "Another cluster has replaced this one. A promotion stops that cluster, and lacks all of its writes. To follow it instead, use kvcli region rejoin."
            )
        } else if let source = try? primary.describe(), source.cluster == own.record.peer.cluster,
            source.record.phase == .primary
        {
            console.say(
                "The primary is reachable, and a promotion stops it. To lose nothing, use kvcli region switch."
            )
        }
        guard !isConfirmed else { return }
        guard FileDescriptor.standardInput.isTerminal else {
            throw Complaint("nothing was changed: add --yes to promote this cluster", .failure)
        }
        try StandardInput.confirm("Promote this cluster?")
    }

    private func finish(isNew: Bool, time: String?) throws {
        let own: ClusterDescription = try standby.describe()
        let positions: [(group: GroupNumber, index: LogIndex)] = own.layout.groups.compactMap {
            group in
            (try? standby.header(of: group, in: own.cluster))?.fork?.sourceIndex.map { (group, $0) }
        }
        var text: String =
            "Cluster \(own.cluster) is \(isNew ? "now" : "already") the primary, in epoch \(own.record.epoch)."
        if let time { text += " It has all writes before \(time)." }
        if isNew { text += " Send your clients to it." }
        if isNew, own.record.parent != nil {
            text += " When the old primary returns, run kvcli region rejoin on that cluster."
        }
        let table: Table = Table(
            header: ["GROUP", "LAST SHIPPED ENTRY"],
            rows: positions.map { ["\($0.group)", "\($0.index)"] })
        let rows: [JSON] = positions.map {
            .object([("group", .integer($0.group)), ("sourceIndex", .integer($0.index.rawValue))])
        }
        try console.finish(
            RegionConsole.paragraph(text)
                + (positions.isEmpty ? "" : "\n" + table.text(isBoxed: console.format == .table)),
            .object([
                ("primary", .string(own.cluster)), ("epoch", .integer(own.record.epoch)),
                ("replicatedTime", .string(time)), ("groups", .array(rows)),
            ]))
    }
}
