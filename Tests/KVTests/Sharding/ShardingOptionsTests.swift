// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import kvd

@Suite struct `kvd's sharding options` {
    private let node: String = "--id 1 --data-dir d --initial-cluster 1=127.0.0.1:1,2=127.0.0.1:2"

    private func parse(_ line: String) throws(OptionsError) -> Invocation {
        try Invocation(line.split(separator: " ").map(String.init), environment: [:])
    }

    @Test func `are off by default, and read from flags`() throws {
        let flags: String = "--groups 4 --replicas 1 --zone eu-1a --group-threads 3"
        guard case .serve(let plain) = try parse(node),
            case .serve(let sharded) = try parse("\(node) \(flags)")
        else { throw OptionsError("not a server") }
        #expect(plain.sharding == ShardingOptions())
        #expect(
            sharded.sharding
                == ShardingOptions(groupCount: 4, replicaCount: 1, zone: "eu-1a", threadCount: 3))
    }

    @Test(arguments: [
        ("--groups 257", "from 1 to 256"), ("--groups 2 --replicas 3", "3 replicas need 3 nodes"),
        ("--replicas 1", "also set --groups"), ("--zone a/b", "invalid zone"),
        ("--group-threads 1", "--group-threads"),
        ("--proxy-address 0.0.0.0:6479", "without authentication"),
    ])
    func `are refused with a reason`(flags: String, reason: String) {
        let error: OptionsError? = #expect(throws: OptionsError.self) {
            try parse("\(node) \(flags)")
        }
        #expect(error?.message.contains(reason) == true)
    }

    @Test(arguments: [
        ("", "--groups 1"), ("--groups 4", "--groups 4 --proxy-address 127.0.0.1:6480"),
        (
            "--groups 2 --replicas 1 --proxy-port 9000",
            "--groups 2 --replicas 1 --proxy-address 127.0.0.1:9001"
        ),
    ])
    func `reach the nodes of a local cluster`(flags: String, expected: String) throws {
        guard case .localCluster(let cluster) = try parse("local-cluster \(flags)") else {
            throw OptionsError("not a local cluster")
        }
        #expect(cluster.shardingFlags(ofNode: 2).joined(separator: " ") == expected)
    }

    @Test func `are all in the help`() {
        for name in ShardingOptions.names + ["proxy-port"] {
            #expect(Help.text.contains("--\(name) "), "\(name)")
        }
    }
}
