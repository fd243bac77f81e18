// SPDX-License-Identifier: Apache-2.0

import KVServer
import KVStateMachine
import Raft
import SwiftRaftPlatform

/// One replica of a data group: its node and its ``GroupServer``, which are confined to the node's event loop.
final class HostedReplica: @unchecked Sendable {
    private let launch: GroupLaunch
    private let log: Log
    private var node: RaftNode<KVStore>?
    private var group: TimedNode?
    private var server: GroupServer?
    private var turnTakers: [PhaseTaker] = []
    private var leader: MemberID?

    init(_ launch: GroupLaunch, log: Log) {
        self.launch = launch
        self.log = log
    }

    /// Runs the replica until it is stopped or fails.
    /// - Parameter onEnd: Called on any thread, once the host can run another member of the group.
    /// - Returns: The node, to be stopped.
    func start(
        on host: RaftHost, _ configuration: NodeConfiguration, directory: String,
        onEnd: @escaping @Sendable () -> Void
    ) throws(RaftError) -> RaftNode<KVStore> {
        let node: RaftNode<KVStore> = try host.makeNode(
            group: GroupID(UInt64(launch.name.group)), configuration, environment: (),
            fileSystem: POSIXFileSystem(directory: directory)
        ) { [weak self] in self?.observe($0) }
        node.observeContainment { [weak self] event in
            self?.observe(event)
        }
        let loop: EventLoop = node.eventLoop
        loop.perform { [self] in serve(node, on: loop) }
        Task.detached { [self] in
            // The error reaches the gateway through the server.
            try? await node.run { [self] error in
                onEnd()
                close(because: error, on: loop)
            }
        }
        return node
    }

    private func serve(_ node: RaftNode<KVStore>, on loop: EventLoop) {
        let group: TimedNode = TimedNode(node)
        let server = GroupServer(launch, node: group, now: MonotonicTime(nanoseconds: loop.now)) {
            loop.wake()
        }
        (self.node, self.group, self.server) = (node, group, server)
        turnTakers = [
            PhaseTaker { now in
                server.collect(now: MonotonicTime(nanoseconds: now))
                return .idle
            },
            PhaseTaker { _ in
                server.flush()
                return Turn(deadline: server.nextDeadline?.nanoseconds, again: server.hasWork)
            },
        ]
        node.watch { [weak self] store, context in
            self?.server?.backEnd.applied(store, at: context.appliedIndex)
        }
        loop.add(turnTakers[0], phase: .collect)
        loop.add(turnTakers[1], phase: .flush)
    }

    private func close(because error: RaftError?, on loop: EventLoop) {
        for taker in turnTakers { loop.remove(taker) }
        server?.close(because: error)
        (turnTakers, server) = ([], nil)
        (group, node) = (nil, nil)
    }

    private func observe(_ event: ContainmentEvent) {
        server?.backEnd.refreshStatus()
        guard case .halted(let halt) = event.kind else {
            return write(event.level, LogRecord(event))
        }
        node?.status { [weak self] status in
            let amongNodes: Halt = halt.mapMembers { status.node(of: $0) ?? $0 }
            self?.write(event.level, LogRecord(ContainmentEvent(kind: .halted(amongNodes))))
        }
    }

    private func write(_ level: Log.Level, _ record: LogRecord) {
        let group: LogRecord.Field = LogRecord.Field(
            name: "group", value: "\(launch.name.group)", isNumber: true)
        log.write(level, LogRecord(record.message, formatted: [group] + record.fields))
    }

    private func observe(_ event: NodeEvent) {
        // With many groups, only trouble and new leaders are worth a line by default.
        var level: Log.Level = event.level == .info ? .debug : event.level
        if case .roleChanged(let state) = event {
            if state.role == .leader, leader != state.leader { level = .info }
            leader = state.leader
        }
        write(level, LogRecord(event))
        if case .ready = event {
            server?.backEnd.startServing()
        } else {
            server?.backEnd.refreshStatus()
        }
    }
}
