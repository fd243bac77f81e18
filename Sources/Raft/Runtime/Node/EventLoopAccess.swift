// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Synchronous reads of the state that belongs to a node's event loop.
///
/// Get this value from ``RaftNode/assumeOnEventLoop()``. Its properties and methods trap on any other thread, so use
/// them in one of the node's callbacks on the loop, or inside `node.eventLoop.perform`. See <doc:SharingAnEventLoop>.
public struct EventLoopAccess<Machine: StateMachine & ~Copyable> {
    @usableFromInline let node: RaftNode<Machine>

    @inlinable
    init(_ node: RaftNode<Machine>) { self.node = node }

    private var lane: NodeLane<Machine> {
        precondition(
            node.lane.loop.isCurrent,
            "a node's state was read outside its event loop; use status() or read(.stale)")
        return node.lane
    }

    /// Reads this member's local state, which may be arbitrarily stale.
    ///
    /// While no state is loaded, this method creates and shows an instance in the initial state.
    /// - Precondition: The state machine is not ``ApplyScheduling/blocking``, as a ``Durable`` one is.
    /// - Parameter body: Reads the state. It must not call the node.
    public func glance<Result>(_ body: (borrowing Machine) -> Result) -> Result {
        let lane: NodeLane<Machine> = lane
        precondition(
            !lane.isBlocking,
            "a blocking state machine cannot be read on the event loop; use read(.stale)")
        return body(lane.applier.machine)
    }

    /// Whether all disk reads by the state machine have succeeded.
    ///
    /// Check this property after you read the state machine in a callback, even if that runs on a blocking state
    /// machine's thread. If it is `false`, discard the result: the state machine may have treated unreadable data as absent.
    public var isStateSound: Bool { node.isReadSound }

    /// This member's estimate of the current cluster time, or zero if it is not serving.
    public var clusterTime: ClusterTime { lane.clusterTime }

    /// The latest configuration known to this member, or `nil` if it is not part of a group.
    public var configuration: Configuration? { lane.member.replica?.core.configuration }

    /// The machine version that is active on this member, or `nil` if it is not serving.
    public var machineVersion: MachineVersion? { lane.member.replica?.versions.active.machine }

    /// The group's progress in following another cluster as a standby, as this member has applied it.
    public var standby: StandbyState { lane.standby }

    /// Whether the leader's disk, or the disks of too many other members, are full.
    ///
    /// While this is `true`, do not propose commands that grow the data, on any member. That leaves
    /// space for commands that remove data.
    public var refusesGrowth: Bool { lane.refusesGrowth }

    /// How much more log the group can write while its disks are full.
    ///
    /// While ``refusesGrowth`` is true, every command still takes space in the log. Propose only what this value allows, so
    /// that the commands that free space always fit.
    @_documentation(visibility: internal)
    public var logSpace: LogSpace {
        let lane: NodeLane<Machine> = lane
        return lane.member.replica?.logSpace(at: lane.moment) ?? .sufficient
    }

    /// Whether there are client sessions or idempotency tokens, which a jump of cluster time would end early.
    public var hasRetryRecords: Bool { lane.hasRetryRecords }

    /// Visits the commands of other members that are in the local log, but not known to be committed.
    ///
    /// A service can use them as a hint, to propose its reaction one round trip earlier. They may never be committed.
    /// Commands are left out if there are many, or after a change of leader.
    /// - Parameters:
    ///   - index: The result of the previous call, or zero.
    ///   - body: Receives each encoded command. It must not use the node.
    /// - Returns: The index to pass to the next call.
    @_documentation(visibility: internal)
    public func visitUncommittedCommands(after index: LogIndex, _ body: (ByteReader) -> Void)
        -> LogIndex
    {
        lane.member.replica?.visitUncommittedCommands(after: index, body) ?? index
    }
}

extension RaftNode where Machine: ~Copyable {
    /// Returns synchronous access to the node's state, for code that runs on the node's event loop.
    ///
    /// Using the result on another thread traps. There, use ``status()`` or an `async` read.
    @inlinable
    public func assumeOnEventLoop() -> EventLoopAccess<Machine> { EventLoopAccess(self) }
}
