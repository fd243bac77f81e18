// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import RESP
internal import Raft
internal import RaftSimulation

/// One unsharded member without faults, in a virtual time of its own.
final class ReferenceStore {
    /// The database in which the steps run, unless they name another.
    let database: UInt8
    private let cluster: ShardedCluster
    private let connection: ClientConnection

    init(database: UInt8) {
        self.database = database
        var profile: SimulationProfile = SimulationProfile()
        (profile.members, profile.member.applySteps) = (1, 1 << 20)
        cluster = ShardedCluster(ClusterSettings(), profile)
        cluster.directory.start()
        cluster.callUntilServed([["SET", "started", "1"]])
        connection = cluster.connect(to: cluster.nodeIDs[0])
    }

    var failure: SimulationFailure? { cluster.directory.failure }

    @discardableResult
    func call(_ commands: [[String]], in other: UInt8? = nil) -> [Value] {
        cluster.call(commands, in: other ?? database, on: connection)
    }

    /// Reads the state directly, which costs less than a call.
    func query(_ command: [String], in other: UInt8? = nil) -> Value {
        cluster.settlement.query(command, in: other ?? database)
    }

    func type(of key: String, in other: UInt8? = nil) -> String {
        query(["TYPE", key], in: other).outline
    }

    /// - Returns: The subscriber's connection.
    func subscribe(_ commands: [[String]], _ receive: @escaping (Value) -> Void) -> ClientConnection
    {
        let subscriber: ClientConnection = cluster.connect(to: connection.node)
        subscriber.onEvent = receive
        cluster.call(commands, on: subscriber)
        return subscriber
    }

    /// Lets the last messages arrive.
    func drain() { cluster.scheduler.run(for: .milliseconds(100)) }
}
