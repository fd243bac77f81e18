// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON
internal import SwiftRaftPlatform

/// Runs `kvd-operator --statefulset NAME`: the disruption budget and the rollouts of one StatefulSet.
///
/// It needs no lease. Kubernetes runs one such pod, and each request names the version or UID that was read.
package struct MaintenanceController {
    private let name: String
    private let writer: APIWriter
    private var steps: StepRunner = StepRunner()
    private var lastLogged: String?

    /// The readiness probe looks for this file, which makes `helm --wait` wait for the rollout.
    private static let readyFile: String = "/tmp/rolled-out"
    /// The milliseconds between runs.
    private static let intervals: (busy: Int, waiting: Int, idle: Int) = (100, 1000, 2000)

    /// Runs until the process gets SIGTERM or SIGINT. Call it before any other thread starts.
    package static func run(_ name: String, _ options: OperatorOptions) throws {
        Signals.ignoreBrokenPipe()
        let signals: FileDescriptor = try Signals.signalFD(for: [.terminate, .interrupt])
        let leadership: Leadership = Leadership()
        leadership.hold(until: .max)
        var controller: MaintenanceController = MaintenanceController(
            name: name,
            writer: APIWriter(
                api: try APIClient(options, timeout: 10_000), leadership: leadership,
                namespace: options.ownNamespace))
        Log.info("started", ["statefulset": name])
        while try signals.wait(for: .read, timeoutMilliseconds: controller.run()).isEmpty {}
        Log.info("stopped")
    }

    /// Removes the settings that the API server has added to a rolling update by default.
    ///
    /// They are invalid with `OnDelete`, and a server-side apply cannot remove fields that it has not set.
    package static func prepare(_ name: String, _ options: OperatorOptions) throws {
        try APIClient(options, timeout: 10_000).send(
            "PATCH", Kind.statefulSet.path(in: options.ownNamespace, name),
            ["spec": ["updateStrategy": ["rollingUpdate": .null]]])
    }

    /// Returns the milliseconds until the next run.
    private mutating func run() -> Int {
        do { return try reconcile() } catch {
            if (error as? RequestFailure)?.cause != .conflict { log("will retry", "\(error)") }
            return Self.intervals.waiting
        }
    }

    private mutating func reconcile() throws -> Int {
        let set: JSON = try writer.api.get(Kind.statefulSet.path(in: writer.namespace, name))
        guard set.isPresent else {
            try setReady(false)
            log("waiting", "StatefulSet \(name) does not exist")
            return Self.intervals.waiting
        }
        guard set.controller["kind"] != .string(Kind.cluster.rawValue) else {
            log("retiring", "a KvdCluster has adopted StatefulSet \(name)")
            try writer.api.send(
                "DELETE", Kind.deployment.path(in: writer.namespace, "\(name)-maintenance"))
            return Self.intervals.idle
        }
        var seen: Observation = try Observer(api: writer.api).observe(statefulSet: set)
        seen.survey = try NodeClient(seen, Credentials.mounted()).survey()
        let plan: MaintenancePlan = MaintenancePlan(seen)
        try setReady(plan.isRolledOut)
        var differences: [Progress] = plan.differences
        if let step = try steps.advance(&differences, writer, nil) {
            writer.record(step, on: seen.cluster)
            return Self.intervals.busy
        }
        guard let obstacle = differences.first else {
            log("idle", "all pods are up to date, and each of them may stop")
            return Self.intervals.idle
        }
        log("waiting", obstacle.message)
        return Self.intervals.waiting
    }

    private func setReady(_ isReady: Bool) throws {
        guard isReady != Files.exists(Self.readyFile) else { return }
        if isReady {
            try Files.open(Self.readyFile, [.write, .create]).close()
        } else {
            try Files.unlink(Self.readyFile)
        }
    }

    /// Logs a state once, however long it lasts.
    private mutating func log(_ state: String, _ detail: String) {
        if detail != lastLogged { Log.info(state, ["detail": detail]) }
        lastLogged = detail
    }
}
