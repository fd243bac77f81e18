// SPDX-License-Identifier: Apache-2.0

public import Raft

extension SimulationWorkload where Machine: ~Copyable {
    /// Creates a workload whose clients are separate processes that use `RaftClient` and `ClientService`.
    ///
    /// The simulator runs the same client and service logic as production does. It compares every result with the
    /// committed log: a command takes effect at most once, its outcome and output are true, and linearizable queries
    /// see all acknowledged commands.
    /// - Parameter next: Returns a client's next call. It must depend only on its arguments.
    public static func remoteClients(_ next: @escaping Next) -> Self {
        Self(front: { RemoteClientFront<Machine>(random: $0, next: next) })
    }
}

extension Simulation where Machine: ~Copyable {
    /// Sets up clients that are separate processes and use `RaftClient` and `ClientService`.
    ///
    /// They replace the clients that call members directly. See ``SimulationWorkload/remoteClients(_:)``.
    /// - Parameters:
    ///   - count: The number of clients.
    ///   - next: Returns the next call. It must depend only on its argument.
    public mutating func remoteClients(
        _ count: Int,
        _ next: @escaping @Sendable (_ random: inout SplitMix64) -> SimulatedCall<Machine>
    ) {
        profile.clients.count = count
        workload.makeFront =
            SimulationWorkload<Machine>.remoteClients { _, random in next(&random) }.makeFront
    }
}
