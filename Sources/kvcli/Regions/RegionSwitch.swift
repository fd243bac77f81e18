// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import Raft
import SwiftRaftJSON
import SwiftRaftPlatform
import SwiftRaftTransfer

/// `kvcli region switch`: hands the primary's role to its standby without losing a write.
struct RegionSwitch {
    let standby: RegionLink
    let primary: RegionLink
    /// In milliseconds.
    let maximumLag: Int
    /// True to switch even if the standby cannot do all of the primary's job.
    let isForced: Bool
    let onlyChecks: Bool
    let console: RegionConsole

    func run() throws {
        let own: ClusterDescription = try standby.describe()
        if !onlyChecks, own.record.phase == .primary, own.record.promotion?.isForced == false {
            return try finish(
                own, "is already the primary. To switch back, name its standby with --endpoints.",
                stopped: nil)
        }
        let isUnderWay: Bool = try own.record.phase == .promoting || check(own)
        if onlyChecks {
            let text: String =
                isUnderWay ? "A switch is under way." : "The standby is ready for a switch."
            return try console.finish(
                text + " Nothing was changed.\n", .object([("isReady", .bool(true))]))
        }
        let start: ContinuousClock.Instant = .now
        do {
            if !isUnderWay { try primary.region(["YIELD", own.cluster] + own.addresses) }
            guard try console.wait(until: { try standby.status().text("state") == "primary" })
            else {
                throw Complaint("the standby has not taken over yet", .outcomeUnknown)
            }
        } catch let error as Complaint where error.code != .failure {
            throw Complaint(
                error.message
                    + ". The primary may have stopped taking writes. Repeat the command, or if the standby is lost, run kvcli region promote on the old primary",
                .outcomeUnknown)
        }
        let stopped: Int? = isUnderWay ? nil : Int((ContinuousClock.now - start) / .milliseconds(1))
        let pause: String =
            stopped.map { " Writes were stopped for at most \($0.grouped) ms." } ?? ""
        try finish(
            own,
            "is now the primary.\(pause) Send your clients to it. The old primary takes a new copy and becomes the standby: check it with kvcli region status.\(warning())",
            stopped: stopped)
    }

    /// Waits briefly for the old primary to reach the new one.
    private func warning() -> String {
        var problem: String = ""
        let hasBegun: Bool? = try? console.wait(atLeast: .zero) {
            let record: RegionRecord = try primary.describe().record
            problem = try primary.status().text("problem")
            return record.phase == .following || record.layout != nil
        }
        guard hasBegun == false, !problem.isEmpty else { return "" }
        return " Warning: it cannot follow yet (\(problem)). Its nodes need the --standby options."
    }

    /// - Returns: True if the primary has already yielded.
    private func check(_ own: ClusterDescription) throws -> Bool {
        guard own.record.phase != .copying else {
            throw refusal("the standby has not finished its copy: see kvcli region status")
        }
        guard own.record.phase == .following else {
            throw refusal(
                "--endpoints must name a standby that follows its primary, but this cluster's state is \(own.record.phase)"
            )
        }
        let source: ClusterDescription
        do { source = try primary.describe(expecting: own.record.peer.cluster) } catch let error
            as Complaint
        {
            throw Complaint(
                error.message
                    + ". Nothing was changed. If its CA or login differs, add --primary-cacert and --primary-password-file. If it is lost, use kvcli region promote",
                error.code)
        }
        guard let parent = own.record.parent, parent == source.history else {
            throw refusal(
                "the primary's address leads to \(source.history), but the standby follows \(own.record.parent?.description ?? "another one")"
            )
        }
        if source.record.phase == .yielding, source.record.peer.cluster == own.cluster {
            return true
        }
        guard source.record.phase == .primary else {
            throw refusal("the primary's state is \(source.record.phase)")
        }
        guard source.machineVersion == own.machineVersion else {
            throw refusal(
                "the primary runs machine version \(source.machineVersion), and the standby \(own.machineVersion): finish the upgrade first"
            )
        }
        // First, because it takes time, in which the lag can change.
        try checkReadiness(own, source)
        var problem: String = ""
        let isReady: Bool = try console.wait(atLeast: .zero) {
            let status: ReplyFields = try standby.status()
            problem = status.text("problem")
            if problem.isEmpty, status.text("state") != "following" {
                problem = "it takes a new copy"
            }
            if problem.isEmpty, let lag = status.number("lag_ms"), lag > maximumLag {
                problem = "its lag of \(lag.grouped) ms exceeds --max-lag"
            }
            return problem.isEmpty
        }
        guard isReady else { throw refusal("the standby is not ready: \(problem)") }
        return false
    }

    private func checkReadiness(_ own: ClusterDescription, _ source: ClusterDescription) throws {
        let readiness: RegionReadiness = try RegionReadiness(
            standby: standby, own, primary: primary, testsLink: true,
            time: max(console.timeout, .seconds(20)))
        var missing: [String] = readiness.missing
        let formers: [String] = source.record.formerPrimaries.compactMap(\.cluster).filter {
            $0 != own.cluster
        }
        if !formers.isEmpty, own.machineVersion < StoreFeature.release4Commands.version.rawValue {
            missing.append(
                "Former primaries: before machine version 16, the standby may forget to stop \(formers.joined(separator: ", ")). Finish the upgrade of both clusters."
            )
        }
        for text in readiness.unchecked { console.say("Warning: " + text) }
        guard !missing.isEmpty else { return }
        Console.show(
            (isForced ? "Warning: the" : "The") + " standby cannot do all of the primary's job:\n"
                + RegionReadiness.list(missing), to: .standardError)
        guard isForced else {
            throw refusal("the standby is not ready: correct this, or add --force to accept it")
        }
    }

    private func refusal(_ reason: String) -> Complaint {
        Complaint("\(reason); nothing was changed", .failure)
    }

    private func finish(_ own: ClusterDescription, _ text: String, stopped: Int?) throws {
        let stops: StopConfirmation = try StopConfirmation(of: standby)
        try console.finish(
            "Cluster \(own.cluster) \(text)\(stops.warning)".paragraph,
            .object([
                ("primary", .string(own.cluster)), ("stoppedMilliseconds", .integer(stopped)),
                stops.json,
            ]))
    }
}
