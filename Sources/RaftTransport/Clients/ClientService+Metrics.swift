// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension ClientService where Machine: ~Copyable {
    /// Reports the service's ``metrics`` periodically, in the form that swift-metrics takes.
    ///
    /// The method returns after a last report when the node has stopped, or if you cancel its task.
    /// - Parameters:
    ///   - interval: The time between two reports. It is clamped to between 10 ms and one day.
    ///   - dimensions: Names and values to pass with every metric, for example to tell services apart.
    ///   - gauge: Receives a label, the dimensions and the current value.
    ///   - counter: Receives a label, the dimensions and the increase since the previous report.
    public func reportMetrics(
        every interval: Duration = .seconds(5), dimensions: [(String, String)] = [],
        gauge: @escaping @Sendable (String, [(String, String)], Double) -> Void,
        counter: @escaping @Sendable (String, [(String, String)], Int64) -> Void
    ) async {
        var reporter: MetricsReporter = MetricsReporter(
            dimensions: dimensions, gauge: gauge, counter: counter, timer: { _, _, _ in })
        await node.repeatUntilStopped(every: interval) { _ in
            let current: ClientServiceMetrics = metrics
            reporter.set("raft_client_connections", to: current.connections)
            reporter.set("raft_client_unsent_bytes", to: current.unsentBytes)
            reporter.count("raft_client_commands_total", total: current.commands)
            reporter.count("raft_client_queries_total", total: current.queries)
            for (reason, total) in current.refusals {  // unordered: each reason has its own counter
                reporter.count(
                    "raft_client_refusals_total", [("reason", reason.description)], total: total)
            }
        }
    }
}
