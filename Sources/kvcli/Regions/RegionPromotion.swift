// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import Raft
import SwiftRaftJSON
import SwiftRaftPlatform
import SwiftRaftTransfer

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
        let source: ClusterDescription? = try? primary.describe(expecting: own.record.peer.cluster)
        let isReachable: Bool = source != nil && source?.cluster == own.record.peer.cluster
        warnOfMissing(own, primary: isReachable ? primary : nil)
        if own.record.phase == .superseded {
            console.say(
                "Another cluster has replaced this one. A promotion lacks all of its writes, and stops it only when this cluster reaches it. To follow it instead, use kvcli region rejoin."
            )
        } else if isReachable, source?.record.phase == .primary {
            console.say(
                "The primary is reachable, and a promotion tells it to stop. To lose nothing, use kvcli region switch."
            )
        }
        guard !isConfirmed else { return }
        try StandardInput.confirm("Promote this cluster?", orAddYes: "to promote this cluster")
    }

    /// A promotion is urgent, so the check is brief, and never prevents it.
    private func warnOfMissing(_ own: ClusterDescription, primary: RegionLink?) {
        func check(against primary: RegionLink?) -> RegionReadiness? {
            try? RegionReadiness(
                standby: standby, own, primary: primary, testsLink: false, time: .seconds(2))
        }
        guard let readiness = primary.flatMap(check) ?? check(against: nil) else {
            return console.say("Warning: the archive and the logins could not be checked.")
        }
        let findings: [String] = readiness.missing + readiness.unchecked
        guard !findings.isEmpty else { return }
        Console.show(
            "Warning: this cluster may not do all of the primary's job:\n"
                + RegionReadiness.list(findings), to: .standardError)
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
        let stops: StopConfirmation = try StopConfirmation(of: standby)
        text += stops.warning
        let table: Table = Table(
            header: ["GROUP", "LAST SHIPPED ENTRY"],
            rows: positions.map { ["\($0.group)", "\($0.index)"] })
        let rows: [JSON] = positions.map {
            .object([("group", .integer($0.group)), ("sourceIndex", .integer($0.index.rawValue))])
        }
        try console.finish(
            text.paragraph
                + (positions.isEmpty ? "" : "\n" + table.text(isBoxed: console.format == .table)),
            .object([
                ("primary", .string(own.cluster)), ("epoch", .integer(own.record.epoch)),
                ("replicatedTime", .string(time)), ("groups", .array(rows)), stops.json,
            ]))
    }
}
