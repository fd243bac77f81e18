// SPDX-License-Identifier: Apache-2.0

// swift-format-ignore-file

import KVClient
import Raft
import RaftSimulation

// The README's other examples as they stand there: `readme.py` compares them line by line and runs them.

struct Counter: StateMachine, Codable {
    var total = 0
    init(_: Void) {}
    mutating func apply(_ command: Int, _: ApplyContext) -> Int { total &+= command; return total }
}

@main struct Readme {
    static func main() async throws {
        if CommandLine.arguments.contains("--client") { return try await callKVD() }
        simulate()
    }

    static func simulate() {
        var simulation = Simulation<Counter>(seed: 7, members: 5)
        simulation.clients(4) { random in Bool.random(using: &random) ? .propose(1) : .read { $0.total } }
        print(simulation.run(for: .seconds(60)))
    }

    static func callKVD() async throws {
        let client = try KVClient(endpoints: ["127.0.0.1:6379", "127.0.0.1:6380", "127.0.0.1:6381"])
        let visits = try await client.incr("visits")
        let isMine = try await client.set("lock", to: "me", expires: .after(.seconds(10)), .ifAbsent)
        let hello = try await client.get("greeting", as: String.self)
        await client.close()

        print("visits=\(visits) isMine=\(isMine) hello=\(hello ?? "-")")
    }
}
