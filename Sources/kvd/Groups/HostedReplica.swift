// SPDX-License-Identifier: Apache-2.0

import KVControl
import KVRouting
import KVStateMachine
import Raft
import SwiftRaftPlatform

/// One replica of a data group: its node and its ``GroupServer``, which are confined to the node's event loop.
final class HostedReplica: @unchecked Sendable {
    private let launch: GroupLaunch
    private let process: ReplicaWiring.Process
    private var node: RaftNode<KVStore>?
    private var group: TimedNode?
    private var server: GroupServer?
    private var turnTakers: [PhaseTaker] = []
    private var wiring: ReplicaWiring?

    init(_ launch: GroupLaunch, in process: ReplicaWiring.Process) {
        self.launch = launch
        self.process = process
    }

    /// Runs the replica until it is stopped or fails.
    /// - Parameter onEnd: Called on any thread, once the host can run another member of the group.
    /// - Returns: The node, to be stopped.
    func start(
        on host: RaftHost, _ configuration: NodeConfiguration, directory: String,
        onEnd: @escaping @Sendable () -> Void
    ) throws(RaftError) -> RaftNode<KVStore> {
        let files: POSIXFileSystem = POSIXFileSystem(directory: directory)
        let node: RaftNode<KVStore> = try host.makeNode(
            group: GroupID(UInt64(launch.name.group)), configuration, environment: (),
            fileSystem: files
        ) { [weak self] in self?.wiring?.observe($0) }
        let loop: EventLoop = node.eventLoop
        loop.perform { [self] in serve(node, files, on: loop) }
        Task.detached { [self] in
            // The error reaches the gateway through the server.
            try? await node.run { [self] error in
                onEnd()
                close(because: error, on: loop)
            }
        }
        return node
    }

    private func serve(_ node: RaftNode<KVStore>, _ files: POSIXFileSystem, on loop: EventLoop) {
        node.limitMachineVersion(launch.versionLimit)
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
        wiring = ReplicaWiring(node, server.backEnd, files, group: launch.name.group, in: process)
        loop.add(turnTakers[0], phase: .collect)
        loop.add(turnTakers[1], phase: .flush)
    }

    private func close(because error: RaftError?, on loop: EventLoop) {
        for taker in turnTakers { loop.remove(taker) }
        wiring.take()?.close()
        server?.close(because: error)
        (turnTakers, server) = ([], nil)
        (group, node) = (nil, nil)
    }

}
