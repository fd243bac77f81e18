// SPDX-License-Identifier: Apache-2.0

import Glibc
import Raft
import RaftTransport

// The program of unruly_machines.py. Its arguments are a mode, a directory, and six addresses.

protocol Sleeper: StateMachine, Codable
where Command == UInt32, Output == Int, Environment == Void {}

extension Sleeper {
    func apply(_ microseconds: UInt32, _: ApplyContext) -> Int {
        usleep(microseconds)  // workload: a command that blocks
        return 100 / Int(microseconds)
    }
}

struct Ordinary: Sleeper { init(_: Void) {} }

struct Blocking: Sleeper {
    static var applyScheduling: ApplyScheduling { .blocking }
    init(_: Void) {}
}

let (mode, directory) = (CommandLine.arguments[1], CommandLine.arguments[2])
let (peers, clients) = (Array(CommandLine.arguments[3..<6]), Array(CommandLine.arguments[6...]))
let divide = RaftQuery("divide") { (_: Ordinary, divisor: Int) in 100 / divisor }

func makeNode<Machine: Sleeper>(_: Machine.Type, _ number: Int) throws -> RaftNode<Machine> {
    try RaftNode(
        NodeConfiguration(member: number, of: peers),
        transport: TCPTransport(listen: peers[number - 1]),
        fileSystem: POSIXFileSystem(directory: "\(directory)/\(number)"))
}

/// Prints the number of elections during slow commands.
func countElections<Machine: Sleeper>(_ machine: Machine.Type) async throws {
    let nodes = try (1...3).map { try makeNode(machine, $0) }
    for node in nodes { Task { try await node.run() } }
    for node in nodes { try await node.ready() }
    let before = await nodes[0].status().term.rawValue
    for (callers, calls, microseconds) in [(1, 1, 2_000_000), (1000, 5, 1000), (3, 1, 2_000_000)] {
        try await withThrowingDiscardingTaskGroup { tasks in
            for caller in 0..<callers {
                tasks.addTask {
                    for _ in 0..<calls {
                        _ = try await nodes[caller % 3].propose(UInt32(microseconds))
                    }
                }
            }
        }
        for node in nodes { _ = try await node.propose(1) }
    }
    print(await nodes[0].status().term.rawValue - before)
}

if mode == "ordinary" {
    try await countElections(Ordinary.self)
} else if mode == "blocking" {
    try await countElections(Blocking.self)
} else if mode == "restart" {
    for number in 1...2 { Task { try await makeNode(Ordinary.self, number).run() } }
    for _ in 0..<100 {
        let node = try makeNode(Ordinary.self, 3)
        Task {
            try await node.ready()
            node.stop()
        }
        try await node.run()
    }
} else if let number = Int(mode) {
    let node = try makeNode(Ordinary.self, number)
    Task {
        try await ClientService(node, listen: clients[number - 1], secret: nil, queries: [divide])
            .run()
    }
    try await node.run()
} else {
    let client = try RaftClient<Ordinary>(clients)
    for divisor in [1, 0, 2] {
        do {
            print(
                mode == "query"
                    ? try await client.query(divide, divisor)
                    : try await client.propose(UInt32(divisor), timeout: .seconds(60)).output)
        } catch { print(error) }
    }
}
