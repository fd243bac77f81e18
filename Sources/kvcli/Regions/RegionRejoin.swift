// SPDX-License-Identifier: Apache-2.0

import KVShipping
import SwiftRaftJSON
import SwiftRaftPlatform
import SwiftRaftTransfer

/// `kvcli region rejoin`: stops an old primary, saves and merges its changes, and makes it the standby.
struct RegionRejoin {
    let old: RegionLink
    let new: RegionLink
    let options: Rejoin.Options
    /// The cluster that the addresses of ``new`` should lead to; nil if the operator has given them.
    let newCluster: String?
    let waits: Bool
    /// The old primary's id, if the operator vouches that the new primary replaces it.
    let oldCluster: String?
    let console: RegionConsole

    func run() throws {
        _ = try new.describe(expecting: newCluster)
        let primary: Rejoin.Side = try Rejoin.Side(new)
        var own: Rejoin.Side = try Rejoin.Side(old)
        try check(own.description, primary.description)
        if !options.isDryRun, !isStandby(own.description) {
            try Files.makeDurableDirectory(options.output)
            try stop(own.description, for: primary.description)
            own = try Rejoin.Side(old)
        }
        guard !isStandby(own.description) else {
            console.say("This cluster is already a standby, so there is nothing to save or merge.")
            return try finish(nil)
        }
        console.say("Downloading and comparing both clusters.")
        let summary: Rejoin.Summary = try Rejoin.reconcile(
            old: own, new: primary, options, saved: show)
        guard !options.isDryRun else { return try finish(summary) }
        if options.merges {
            let refused: String =
                " The new primary has refused \(summary.refusedCount.counting("key")): see merge.txt."
            console.say(
                "Merged \(summary.mergedCount.counting("key"))."
                    + (summary.refusedCount > 0 ? refused : ""))
        }
        let current: ClusterDescription = try new.describe()
        guard try old.describe().record == own.description.record,
            current.history == primary.description.history, current.record.phase == .primary
        else {
            throw Complaint(
                "a cluster has changed its role during the rejoin. See: kvcli region status",
                .failure)
        }
        try old.region(["FOLLOW", current.cluster] + current.addresses)
        try finish(summary)
    }

    private func isStandby(_ own: ClusterDescription) -> Bool {
        own.record.phase == .copying || own.record.phase == .following
    }

    private func check(_ own: ClusterDescription, _ primary: ClusterDescription) throws {
        let isKnown: Bool = own.record.peer.cluster == primary.cluster
        let isReplaced: Bool =
            primary.record.peer.cluster == own.cluster
            || primary.record.lineage.predecessors.contains(own.cluster)
        let reason: String? =
            if own.cluster == primary.cluster {
                "--endpoints and --primary name the same cluster"
            } else if primary.record.phase != .primary {
                "cluster \(primary.cluster) is not a primary: its state is \(primary.record.phase). A rejoin follows a promotion: --endpoints names the old primary, and --primary the promoted cluster"
            } else if isStandby(own) {
                isKnown ? nil : "this cluster is the standby of another primary"
            } else if let oldCluster, oldCluster != own.cluster {
                "--old-cluster is not the id of the cluster at --endpoints, which is \(own.cluster)"
            } else if oldCluster == nil, !isKnown, !isReplaced {
                "cluster \(primary.cluster) was not promoted from cluster \(own.cluster): check --primary. If it does replace that cluster, add --old-cluster with that id"
            } else if oldCluster == nil, primary.record.epoch <= own.record.epoch {
                "\(primary.history) is not newer than \(own.history). A rejoin follows a promotion: --endpoints names the old primary, and --primary the promoted cluster"
            } else if primary.machineVersion > own.machineVersion, !options.isDryRun {
                "the new primary runs machine version \(primary.machineVersion): upgrade the old primary first"
            } else { nil }
        if let reason { throw Complaint("\(reason); nothing was changed", .failure) }
    }

    private func stop(_ own: ClusterDescription, for primary: ClusterDescription) throws {
        if oldCluster == nil {
            try old.ship(
                .promoted(
                    PromotionNotice(
                        oldCluster: own.cluster, from: primary.cluster, primary.record,
                        addresses: primary.addresses)))
        } else if own.record.phase == .primary {
            try old.region(["YIELD", primary.cluster] + primary.addresses)
        }
        // The directory has stopped now, so its list of groups is final.
        for group in try old.describe().layout.groups {
            guard
                try console.wait(until: { try old.header(of: group, in: own.cluster).hash == nil })
            else {
                throw Complaint(
                    "group \(group) of the old primary has not stopped yet: repeat the command",
                    .noLeader)
            }
        }
    }

    private func show(_ summary: Rejoin.Summary) {
        for warning in summary.warnings { console.say("Warning: " + warning) }
        let rows: [[String]] = Decision.allCases.compactMap { decision in
            summary.counts[decision].map { [$0.grouped, decision.rawValue, decision.meaning] }
        }
        let table: Table = Table(header: ["CHANGES", "DECISION", "MEANING"], rows: rows)
        Console.show(
            rows.isEmpty
                ? "The old primary has no unshipped changes.\n" : table.text(isBoxed: false),
            to: .standardError)
        Console.show("Saved in \(summary.folder)\n", to: .standardError)
    }

    private func finish(_ summary: Rejoin.Summary?) throws {
        if waits, !options.isDryRun { try awaitCopy() }
        let state: String = try old.status().text("state")
        let text: String =
            options.isDryRun
            ? "Dry run: neither cluster was changed."
            : state == "following"
                ? "The old primary is now the standby."
                : "The old primary is taking a new copy. See: kvcli region status"
        let counts: JSON = .object(
            Decision.allCases.map { ($0.rawValue, .integer(summary?.counts[$0] ?? 0)) })
        try console.finish(
            text + "\n",
            .object([
                ("state", .string(state)), ("folder", .string(summary?.folder)),
                ("decisions", counts),
                ("merged", .integer(summary?.mergedCount ?? 0)),
                ("refused", .integer(summary?.refusedCount ?? 0)),
                ("warnings", .array((summary?.warnings ?? []).map { .string($0) })),
            ]))
    }

    /// Waits for as long as the copy has no lasting problem.
    private func awaitCopy() throws {
        var (lastHealthy, lastNote): (ContinuousClock.Instant, ContinuousClock.Instant) = (
            .now, .now
        )
        while !Task.isCancelled {
            var problem: String
            do {
                let status: ReplyFields = try old.status()
                problem = status.text("problem")
                if status.text("state") != "copying" { return }
                if .now - lastNote > .seconds(5) {
                    Console.note("Copied \(RegionStatusText(status).copiedBytes.megabytes)")
                    lastNote = .now
                }
            } catch let error as Complaint {
                problem = error.message
            }
            if problem.isEmpty { lastHealthy = .now }
            guard .now - lastHealthy < max(console.timeout, .seconds(15)) else {
                throw Complaint(
                    "the old primary has rejoined, but has no new copy yet: \(problem). It keeps trying. See: kvcli region status",
                    .failure)
            }
            Thread.pause(milliseconds: 100)
        }
    }
}
