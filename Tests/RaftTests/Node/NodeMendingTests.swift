// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

/// Members whose data or state is not what it was get it back from the others.
@Suite(.serialized, .timeLimit(.minutes(1))) struct NodeMendingTests {
    @Test(arguments: ["wal", "snapshots"])
    func `a member whose files are damaged is sent a state, and goes on`(folder: String)
        async throws
    {
        let group = try TestGroup(members: 3)
        let running = try await group.startAll()
        for _ in 0..<3 {
            let index = try await running[2].node.propose(7).index
            running[2].node.takeSnapshot()
            try await waitUntil { await running[2].node.status().snapshotIndex >= index }
        }
        try await running[2].stop()
        let disk = POSIXFileSystem(directory: "\(group.directory.path)/\(group.peers[2].id)")
        for name in try disk.list("snapshots") { try flip("snapshots/\(name)", 60, on: disk) }
        let log = try #require(try disk.list("wal").last { $0.hasSuffix(".log") })
        if folder == "wal" { try flip("wal/\(log)", 1_540, on: disk) }
        let events = Locked<[String]>([])
        let again = try await group.start(group.peers[2]) { event in
            events.withLock { $0.append("\(event)") }
        }
        #expect(try await again.node.propose(1).output == 22)
        let told = events.withLock { $0 }
        #expect(told.contains { $0.contains("snapshots/") && $0.contains("renamed to") })
        #expect(
            told.contains { $0.contains("waiting for a snapshot from the leader") }
                == (folder == "wal"))
        for running in running[..<2] + [again] { try await running.stop() }
    }

    private func flip(_ path: String, _ offset: Int, on disk: POSIXFileSystem) throws {
        let file = try disk.open(path, .update)
        defer { disk.close(file) }
        var byte: [UInt8] = []
        _ = try disk.read(file, at: offset, count: 1, into: &byte)
        try disk.write(file, at: offset, [byte[0] ^ 1])
    }

    @Test(arguments: [true, false])
    func `who has another state than the others builds it anew, and says so`(hasHash: Bool)
        async throws
    {
        let (network, directory) = (InMemoryNetwork(), try TemporaryDirectory())
        let peers = (1...3).compactMap { MemberID($0).map { Peer(id: $0, address: "at-\($0)") } }
        let events = AsyncStream<Divergence>.makeStream()
        let nodes = try peers.map { peer in
            var configuration = NodeConfiguration(member: peer.id, initialMembers: peers)
            configuration.segmentBytes = 256 << 10
            configuration.options.stateCheckInterval = .milliseconds(hasHash ? 20 : 1)
            return try RaftNode<FaultyCounter>(
                configuration,
                environment: FaultyCounter.Environment(
                    hasHash: hasHash, faults: Locked(peer == peers[1] ? 1 : 0)),
                transport: network.makeTransport(),
                fileSystem: POSIXFileSystem(directory: "\(directory.path)/\(peer.id)")
            ) { event in
                if case .statesDiffer(let found) = event, found.isOutvoted {
                    #expect(peer == peers[1])
                    events.continuation.yield(found)
                }
            }
        }
        try await withThrowingTaskGroup { tasks in
            for node in nodes { tasks.addTask { try await node.run() } }
            let isFound = Locked(false)
            let writes = Task {
                var sum: Int64 = 0
                while !isFound.withLock({ $0 }) { sum = try await nodes[0].propose(1).output }
                return sum
            }
            var found = events.stream.makeAsyncIterator()
            #expect(await found.next()?.others.count == 2)
            isFound.withLock { $0 = true }
            let sum = try await writes.value
            try await waitUntil { (try? await nodes[1].read { $0.total }) == sum }
            for node in nodes { node.stop() }
            try await tasks.waitForAll()
        }
    }
}

/// Counts wrong once, where its environment says so: as if a bit of its memory had changed.
private struct FaultyCounter: StateMachine {
    struct Environment: Sendable {
        let hasHash: Bool
        let faults: Locked<Int>
    }

    var total: Int64 = 0
    let environment: Environment

    init(_ environment: Environment) { self.environment = environment }

    init(restoring reader: inout ByteReader, _ environment: Environment) throws(DecodingFailure) {
        total = try reader.read()
        self.environment = environment
    }

    mutating func apply(_ command: Int64, _: ApplyContext) -> Int64 {
        total += command
        let isFaulty = environment.faults.withLock { faults in
            defer { faults = max(0, faults - 1) }
            return faults > 0
        }
        if isFaulty { total += 100 }
        return total
    }

    static func write(_ capture: FaultyCounter, to writer: inout ByteWriter) {
        writer.write(capture.total)
    }

    var stateHash: UInt64? { environment.hasHash ? UInt64(bitPattern: total) : nil }
}
