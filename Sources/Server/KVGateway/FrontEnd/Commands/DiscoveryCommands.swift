// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import SwiftRaftNumerics

/// Validates the commands by which Sentinel and Cluster clients find a member. It owns nothing.
package enum DiscoveryCommands {
    /// `SENTINEL MASTERS | MASTER | GET-MASTER-ADDR-BY-NAME | REPLICAS | SLAVES | SENTINELS | MYID`
    static func sentinel(_ arguments: RequestArguments, on connection: Connection) -> Step {
        connection.info.view.noteSentinelCommand()
        let question: LeaderQuestion
        switch (arguments.keyword(at: 1), arguments.count) {
        case ("myid", 2): return connection.batch(.nodeID, arguments)
        case ("masters", 2): return ask(.masters, arguments, on: connection)
        case ("get-master-addr-by-name", 3): question = .masterAddress
        case ("master", 3): question = .master
        case ("replicas", 3), ("slaves", 3): question = .replicas
        case ("sentinels", 3): question = .sentinels
        case _: return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "SENTINEL"))
        }
        if arguments.string(at: 2) == Topology.masterName {
            return ask(question, arguments, on: connection)
        }
        if question == .masterAddress { return connection.answer { $0.nullArray(to: &$1) } }
        return connection.refuse("ERR No such master with that name")
    }

    /// `CLUSTER INFO | SLOTS | SHARDS | NODES | MYID | KEYSLOT key`
    static func cluster(_ arguments: RequestArguments, on connection: Connection) -> Step {
        if let step = connection.routing?.cluster(arguments) { return step }
        switch (arguments.keyword(at: 1), arguments.count) {
        case ("keyslot", 3):
            let slot = KeySlot.of(arguments.bytes(at: 2))
            return connection.answer { $0.integer(Int64(slot), to: &$1) }
        case ("slots", 2): return ask(.slots, arguments, on: connection)
        case ("shards", 2): return ask(.shards, arguments, on: connection)
        case ("nodes", 2):
            // StackExchange.Redis sends this to every server. If it gets an answer, it may switch to cluster mode, where it
            // refuses other databases and commands on keys of different slots.
            if isStackExchange(connection.info) {
                return connection.refuse("ERR This instance has cluster support disabled")
            }
            return ask(.nodes, arguments, on: connection)
        case ("info", 2): return connection.batch(.clusterInfo, arguments)
        case ("myid", 2): return connection.batch(.nodeID, arguments)
        case _: return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "CLUSTER"))
        }
    }

    private static func ask(
        _ question: LeaderQuestion, _ arguments: RequestArguments, on connection: Connection
    ) -> Step {
        Redirection.answer(question, on: connection)
            ?? connection.inquire(.leader(question, connection.info.view), arguments)
    }

    /// Its default connection name has the form `host(SE.Redis-v2.6.66)`.
    package static func isStackExchange(_ client: ClientInfo) -> Bool {
        client.libraryName.hasPrefix("SE.Redis")
            || client.name.split(separator: "(").last?.hasPrefix("SE.Redis-v") ?? false
    }
}
