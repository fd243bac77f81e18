// SPDX-License-Identifier: Apache-2.0

/// An event that a node reports for logging.
public enum NodeEvent: Sendable, CustomStringConvertible {
    /// The node recovered its log from the data directory, up to the given index.
    case recovered(lastIndex: LogIndex, term: Term)
    /// The node is waiting for these members in order to bootstrap the cluster.
    case waitingForMembers([MemberID])
    /// The cluster is bootstrapped from a backup that covers the entries up to the given index.
    case beginsWithBackup(through: LogIndex)
    /// The configured initial members differ from the group's actual members and are ignored.
    case initialMembersIgnored([Peer])
    /// The configuration changed at the given index.
    case membersChanged(Configuration, at: LogIndex)
    /// This member was removed from the group at the given index, and the node is about to stop.
    case removed(since: LogIndex)
    /// The node bootstrapped or rejoined the cluster.
    case joined(ClusterID)
    /// The node is ready and accepts commands and reads.
    case ready
    /// The role, term or leader changed.
    case roleChanged(RoleState)
    /// A peer connection was refused or closed for the given reason. Each reason is reported once.
    case refused(MemberID?, String)
    /// A disk operation or a snapshot failed for the given reason, but the node can continue for now.
    case diskTrouble(String)
    /// No disk sync has completed for the given time. The node cannot take part in writes until one
    /// does.
    case diskSilent(Interval)
    /// The disk responded again after a stall of the given length.
    case diskAnswers(after: Interval)
    /// The disk is nearly full, with at most the given number of bytes free.
    case diskFillsUp(Int)
    /// The disk is full. The node keeps running, but while it leads, do not propose commands that
    /// grow the data.
    case diskFull
    /// The disk has free space again.
    case diskHasRoom
    /// The node took a snapshot through the given index, with the given size in bytes.
    case snapshotTaken(through: LogIndex, Int)
    /// A snapshot was abandoned because too much of the state changed while it was being written.
    case snapshotGivenUp
    /// The member had fallen far behind and installed a snapshot from the leader.
    case snapshotInstalled(through: LogIndex)
    /// The member's stored state is damaged. It is waiting for a snapshot from the leader that
    /// covers the given index.
    case stateMissing(after: LogIndex)
    /// Members have different states after applying the same entries, which indicates a state
    /// machine bug or a hardware fault. <doc:Determinism> says what to do.
    case statesDiffer(Divergence)
    /// Cluster time was set from the wall clocks, or a clock alarm was raised or cleared.
    case clock(ClockEvent)
    /// The machine version is active after the given index. Replay after a restart reports it
    /// again.
    case machineVersionRose(MachineVersion, at: LogIndex)

    /// One line for a log: a fixed message, followed by `name=value` fields.
    public var description: String { record.description }
}
