// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport

// The members and the client that `remote_client_speed.py` measures.
//
//     member SECRET-FILE DIRECTORY NUMBER PEER-ADDRESSES CLIENT-ADDRESSES
//     client SECRET-FILE CLIENT-ADDRESSES TASKS BATCH MILLISECONDS

struct Counter: StateMachine, Codable {
    var total = 0
    init(_: Void) {}
    mutating func apply(_ command: Int, _: ApplyContext) -> Int {
        total &+= command
        return total
    }
}

@main struct Benchmark {
    static let total = RaftQuery("total") { (counter: Counter) in counter.total }

    static func main() async throws {
        let words = CommandLine.arguments
        func list(_ position: Int) -> [String] {
            words[position].split(separator: ",").map(String.init)
        }
        func number(_ position: Int) -> Int { Int(words[position]) ?? 0 }
        let secret = try ClientSecret(file: words[2])
        if words[1] == "member" {
            try await serve(number(4), in: words[3], peers: list(5), clients: list(6), secret)
        } else {
            let client = try RaftClient<Counter>(list(3), secret: secret)
            try await measure(
                client, tasks: number(4), batch: number(5), for: .milliseconds(number(6)))
        }
    }

    static func serve(
        _ number: Int, in directory: String, peers: [String], clients: [String],
        _ secret: ClientSecret
    ) async throws {
        try await RaftNode<Counter>.with(
            NodeConfiguration(member: number, of: peers),
            transport: TCPTransport(listen: peers[number - 1]),
            fileSystem: POSIXFileSystem(directory: directory)
        ) { node in
            var options = ClientServiceOptions()
            options.clientAddress = { clients[Int($0.id.rawValue) - 1] }
            try await ClientService(
                node, listen: clients[number - 1], secret: secret, queries: [total],
                options: options
            ).run()
        }
    }

    /// Prints the acknowledged commands, the growth of the counter, and the seconds taken.
    static func measure(_ client: RaftClient<Counter>, tasks: Int, batch: Int, for time: Duration)
        async throws
    {
        let before = try await client.propose(0).output
        let commands = [Int](repeating: 1, count: batch)
        let start = ContinuousClock.now
        let count = try await withThrowingTaskGroup(of: Int.self) { group in
            for _ in 0..<tasks {
                group.addTask {
                    var count = 0
                    while ContinuousClock.now < start + time {
                        if batch == 1 {
                            try await client.propose(1)
                        } else {
                            for result in await client.propose(batch: commands) {
                                _ = try result.get()
                            }
                        }
                        count += batch
                    }
                    return count
                }
            }
            return try await group.reduce(0, +)
        }
        let seconds = (ContinuousClock.now - start) / .seconds(1)
        print(count, try await client.query(total) - before, seconds)
    }
}
