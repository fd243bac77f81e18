// SPDX-License-Identifier: Apache-2.0

package import KVGateway
package import KVRouting
internal import KVStateMachine
package import Raft
internal import Synchronization

/// Everything that a ``GroupServer`` needs from its node. It may be handed to another thread.
package struct GroupLaunch: Sendable {
    package let name: ReplicaName
    let options: GatewayOptions
    let switchboard: Switchboard
    let seed: UInt64
    /// The members with which a restored group bootstraps; empty for all other replicas.
    package var restoredMembers: [Peer] = []

    /// The highest machine version that the group may activate.
    ///
    /// Any node may coordinate or take part in its transactions, so it waits for the directory. Nodes use the features of
    /// version 15 only once the directory has that version.
    package var versionLimit: @Sendable () -> MachineVersion {
        { [switchboard] in
            max(
                switchboard.machineVersion.withLock { $0 },
                StoreFeature.crossGroupTransactions.version)
        }
    }

    /// Reports that the replica could not be started. Call it instead of creating a server.
    package func fail(_ error: RaftError) { switchboard.agent.add(.replicaStopped(name, error)) }
}

/// Drives the back end of one local replica of a data group. kvd and the simulator run this same driver.
///
/// It is confined to the replica's event loop, one iteration of which is:
///
/// ```swift
/// server.collect(now: now)
/// // The node works. It calls server.backEnd.applied(_:at:) after every entry.
/// server.flush()
/// // Sleep until server.nextDeadline, unless server.hasWork.
/// ```
///
/// Call ``BackEnd/startServing()`` when the node is ready, and ``BackEnd/refreshStatus()`` when its leader or members
/// change.
package final class GroupServer {
    package let backEnd: BackEnd
    private let launch: GroupLaunch
    private let service: GroupService

    /// - Parameters:
    ///   - node: The caller keeps it alive.
    ///   - wake: Makes the event loop run an iteration. It is called on any thread.
    package init(
        _ launch: GroupLaunch, node: any GroupNode, now: MonotonicTime,
        wake: @escaping @Sendable () -> Void
    ) {
        self.launch = launch
        backEnd = BackEnd(
            launch.options, node: node, frontEnds: 0, counter: ConnectionCounter(), now: now)
        backEnd.subscribers.mirror = SubscriberMirror(backEnd.subscribers.log, launch.switchboard)
        service = GroupService(
            launch.name.group, backEnd, launch.switchboard, seed: launch.seed, wake: wake)
        launch.switchboard.agent.add(.replicaChanged)
    }

    package func collect(now: MonotonicTime) {
        backEnd.beginIteration(now: now)
        service.receive()
        if backEnd.readInline() { service.sendReplies() }
        backEnd.submit(includingWrites: !backEnd.hasLongWrites)
    }

    package func flush() {
        service.resume()
        backEnd.resumeClients()
        service.sendReplies()
        backEnd.submit(includingWrites: true)
    }

    package var hasWork: Bool { backEnd.hasWork }

    package var nextDeadline: MonotonicTime? {
        guard let own = backEnd.nextDeadline else { return service.nextDeadline }
        return min(own, service.nextDeadline ?? own)
    }

    /// Ends the service after the node has stopped.
    /// - Parameter error: Why it stopped; nil if it was asked to.
    package func close(because error: RaftError?) {
        service.close()
        launch.switchboard.agent.add(.replicaStopped(launch.name, error))
    }
}
