// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Brings one `KvdCluster` closer to its spec: observe, plan, take one step, report.
///
/// It keeps only caches and delays between runs, so the process can be killed at any point.
final class Reconciler {
    private let namespace: String
    private let name: String
    private let options: OperatorOptions
    private let leadership: Leadership
    private var api: APIClient?
    private var applier: ManifestApplier = ManifestApplier()
    private var steps: StepRunner = StepRunner()
    private var backoff: Backoff = Backoff()
    /// Changes of objects do not start a run before this time.
    private var earliestRun: Int = 0

    /// The milliseconds between runs. Kubernetes does not report changes inside kvd.
    private static let intervals: (busy: Int, waiting: Int, idle: Int) = (100, 1000, 5000)

    init(namespace: String, name: String, _ options: OperatorOptions, _ leadership: Leadership) {
        (self.namespace, self.name) = (namespace, name)
        (self.options, self.leadership) = (options, leadership)
    }

    /// Returns the time of the next run, or nil if the resource does not exist.
    func run() -> Int? {
        guard leadership.isHeld else { return Clock.now + Self.intervals.idle }
        guard Clock.now >= earliestRun else { return earliestRun }
        defer { earliestRun = max(earliestRun, Clock.now + Self.intervals.busy) }
        do {
            let api: APIClient = try api ?? APIClient(options, timeout: 10_000)
            self.api = api
            let object: JSON = try api.get(Kind.cluster.path(in: namespace, name))
            guard object.isPresent else { return nil }
            let writer: APIWriter = APIWriter(
                api: api, leadership: leadership, namespace: namespace)
            let interval: Int = try reconcile(KvdCluster(object: object), writer)
            backoff = Backoff()
            return Clock.now + interval
        } catch {
            let failure: RequestFailure? = error as? RequestFailure
            if failure?.cause != .conflict {
                Log.warning("will retry", ["cluster": "\(namespace)/\(name)", "error": "\(error)"])
            }
            earliestRun = Clock.now + (failure?.retryAfter ?? 0)
            return Clock.now + backoff.next()
        }
    }

    /// Returns the milliseconds until the next run.
    private func reconcile(_ cluster: KvdCluster, _ writer: APIWriter) throws -> Int {
        var seen: Observation = try Observer(api: writer.api).observe(cluster)
        guard !cluster.object.isBeingDeleted else {
            var differences: [Progress] = Plan(seen).differences
            guard let step = try steps.advance(&differences, writer, nil) else {
                return Self.intervals.idle
            }
            writer.record(step, on: cluster)
            return Self.intervals.busy
        }
        var differences: [Progress] = []
        var taken: Progress?
        do {
            let nodes: NodeClient = try NodeClient(
                seen, SecretReader(writer: writer, seen: seen).credentials())
            seen.survey = nodes.survey()
            let plan: Plan = Plan(seen)
            if let manifests = plan.manifests, try applier.apply(manifests, seen, writer) {
                let update: Progress = .waiting(
                    .configuring, "updated the StatefulSet, with \(manifests.podCount) pods")
                (taken, differences) = (update, [update])
            } else {
                differences = plan.differences
                if let manifests = plan.manifests {
                    differences += try applier.applyPodMonitor(manifests, seen, writer)
                }
                taken = try steps.advance(&differences, writer, nodes)
            }
        } catch let obstacle as Progress {
            differences = [obstacle]
        } catch let failure as RequestFailure where [.refused, .temporary].contains(failure.cause) {
            let reason: Reason = differences.first { $0.action != nil }?.reason ?? .configuring
            let outcome: Progress =
                failure.cause == .refused
                ? .stalled(.refused, failure.description) : .waiting(reason, failure.description)
            let stalls: [Progress] = differences.filter { $0.response == .stall }
            try report([outcome] + stalls, after: nil, seen, writer)
            throw failure
        }
        if let taken { writer.record(taken, on: cluster) }
        try report(differences, after: taken, seen, writer)
        guard taken == nil else { return Self.intervals.busy }
        let isWaiting: Bool = differences.contains { $0.response == .wait && $0.reason != .paused }
        return isWaiting ? Self.intervals.waiting : Self.intervals.idle
    }

    /// Writes the status if it has changed.
    private func report(
        _ differences: [Progress], after step: Progress?, _ seen: Observation, _ writer: APIWriter
    ) throws(RequestFailure) {
        let cluster: KvdCluster = seen.cluster
        var status: JSON = ClusterStatus(seen: seen, differences: differences, time: Clock.time)
            .json
        if case .rebalance(let layout, _) = step?.action { status["balancedLayout"] = "\(layout)" }
        guard status.normalized != cluster.status.normalized else { return }
        try writer.update(
            .cluster, cluster.object.merging(["status": status]), subresource: "/status")
        let (old, new): (JSON, JSON) = (cluster.status["conditions"], status["conditions"])
        func hasChanged(_ type: String, _ field: String) -> Bool {
            old.element(where: "type", is: type)[field]
                != new.element(where: "type", is: type)[field]
        }
        for risk in RiskConditions(seen: seen, members: try? Membership(seen)).all
        where risk.holds == false && hasChanged(risk.type, "reason") {
            writer.record(reason: risk.reason, risk.message, isWarning: true, on: cluster)
        }
        if let stall = differences.first(where: { $0.response == .stall }) {
            if hasChanged("Stalled", "message") { writer.record(stall, on: cluster) }
        } else if differences.isEmpty, hasChanged("Ready", "status") {
            writer.record(.waiting(.ready, "the cluster matches its spec"), on: cluster)
        }
    }
}
