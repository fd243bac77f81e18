// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform
import Testing

private protocol Scheduling: Sendable { static var value: ApplyScheduling { get } }
private enum Stepped: Scheduling { static let value: ApplyScheduling = .stepped }
private enum Timed: Scheduling { static let value: ApplyScheduling = .timed }
private enum Blocking: Scheduling { static let value: ApplyScheduling = .blocking }

/// A counter that calls its environment while it restores a snapshot.
private struct RestoreReporter<Mode: Scheduling>: StateMachine {
    typealias Hook = @Sendable () -> Void

    static var applyScheduling: ApplyScheduling { Mode.value }
    var total: Int64 = 0

    init(_: @escaping Hook) {}

    init(restoring reader: inout ByteReader, _ onRestore: @escaping Hook) throws(DecodingFailure) {
        onRestore()
        total = try reader.read()
    }

    mutating func apply(_ command: Int64, _: ApplyContext) -> Int64 {
        total += command
        return total
    }

    static func write(_ capture: Self, to writer: inout ByteWriter) { writer.write(capture.total) }
}

@Suite(.timeLimit(.minutes(1))) struct `A host on which four groups restore snapshots` {
    @Test(arguments: [ApplyScheduling.stepped, .timed, .blocking])
    func `starts, restores and backs up its other groups`(scheduling: ApplyScheduling) async throws
    {
        switch scheduling {
        case .stepped: try await check(Stepped.self)
        case .timed: try await check(Timed.self)
        case .blocking: try await check(Blocking.self)
        }
    }

    private func check<Mode: Scheduling>(_: Mode.Type) async throws {
        typealias Node = RaftNode<RestoreReporter<Mode>>
        let hosts = try TestHosts(1)
        let (gate, restoring) = (Gate(), Locked(0))
        defer { gate.open() }
        func start(_ group: UInt64, onRestore: @escaping @Sendable () -> Void = {}) throws
            -> (node: Node, task: Task<Void, any Error>)
        {
            let node: Node = try hosts.hosts[0].makeNode(
                group: GroupID(group), NodeConfiguration(member: 1, of: ["1"]),
                environment: onRestore, fileSystem: hosts.files("\(group)"))
            return (node, Task { try await node.run() })
        }
        for group in UInt64(1)...5 {
            let (node, task) = try start(group)
            try await node.ready()
            _ = try await node.propose(7)
            try await node.snapshot()
            node.stop()
            try await task.value
        }

        let slow = try (UInt64(1)...4).map { group in
            try start(group) {
                restoring.withLock { $0 += 1 }
                gate.wait()
            }
        }
        try await waitUntil { restoring.withLock { $0 >= 4 } }
        let (restored, fresh) = (try start(5), try start(6))
        try await restored.node.ready()
        try await fresh.node.ready()
        #expect(try await restored.node.propose(1).output == 8)
        try await restored.node.backup(to: "\(hosts.directory.path)/backup")

        gate.open()
        for (node, task) in slow + [restored, fresh] {
            try await node.ready()
            node.stop()
            try await task.value
        }
        await hosts.stop()
    }
}
