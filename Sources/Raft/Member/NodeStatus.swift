// SPDX-License-Identifier: Apache-2.0

/// A summary of a node's current status.
public struct NodeStatus: Sendable, Hashable {
    /// This node's member id.
    public var member: MemberID
    /// The cluster id, or `nil` until the node belongs to a cluster.
    public var cluster: ClusterID?
    /// The member's role.
    public var role: Role
    /// Whether the member is a learner, which receives the log but does not vote.
    public var isLearner: Bool
    /// The member's current term.
    public var term: Term
    /// The leader of the term, if known.
    public var leader: MemberID?
    /// The highest index that this member knows to be committed.
    public var commitIndex: LogIndex
    /// The index of the last entry that the state machine has applied.
    public var appliedIndex: LogIndex
    /// A hash of the replicated state at the applied index, including sessions and idempotency tokens.
    ///
    /// The value is `nil` if no hash is currently available from the state machine.
    public var stateHash: UInt64?
    /// The time since the state was last confirmed to be up to date.
    ///
    /// The value is `nil` if no read has requested a confirmation since the member started.
    public var stateAge: Interval?
    /// The index of the last entry in the member's log.
    public var lastIndex: LogIndex
    /// The last index that the latest snapshot covers, or zero if there is no snapshot.
    public var snapshotIndex: LogIndex
    /// Whether a snapshot is in progress or pending.
    public var isTakingSnapshot: Bool
    /// The total size of the entries in the log, in bytes.
    public var logBytes: Int
    /// The ids of the voters.
    public var voters: [MemberID]
    /// The ids of the learners.
    public var learners: [MemberID]
    /// How long the member has been waiting for its disk, or `nil` if it is not waiting.
    public var diskSilence: Interval?
    /// Whether the disk is full or nearly full.
    public var isDiskFull = false
    /// This member's estimate of the current cluster time.
    public var clusterTime: ClusterTime
    /// How far the local wall clock is ahead of cluster time, in milliseconds, or `nil` if unknown.
    public var wallClockOffsetMilliseconds: Int64?
    /// The active clock alarm, if any.
    public var clockAlarm: ClockAlarm?
    /// The machine version active at ``appliedIndex``, or `nil` if the node is not serving.
    public var machineVersion: MachineVersion?
    /// The machine versions that this program supports.
    public var machineVersions: ClosedRange<MachineVersion> = .first ... .first
    /// The latest configuration known to this member, or `nil` while the node is starting or
    /// waiting for a lost state, and after it has stopped.
    public var configuration: Configuration?
    /// The index of the entry that established the configuration.
    public var configuredAt = LogIndex.zero
    /// The leader's view of the other members. It is empty unless this member is the leader.
    public var followers: [FollowerStatus] = []
    /// The total size in bytes of the commands that await their outputs on this member.
    public var waitingBytes = 0
    /// The latency from proposal to output on this member, sampled one proposal at a time.
    public var proposalTimes = DurationHistogram()
    /// The latency of each log write, including its sync.
    public var logWriteTimes = DurationHistogram()
    /// The time for which the node occupied its event loop in each iteration, delaying other work.
    public var turnTimes = DurationHistogram()
    /// The index of the last entry that this member has synced to its disk.
    public var durableIndex = LogIndex.zero
    /// The command that this member does not apply because it keeps crashing there, if any.
    public var halt: Halt?
    /// How many commands this member has skipped by the group's decision since it last loaded its state.
    public var skippedCommands: Int = 0
    /// The term of the last entry in the member's log.
    public var lastTerm: Term = .zero
    /// The last index that the snapshot in progress covers, or else ``snapshotIndex``.
    public var pendingSnapshotIndex: LogIndex = .zero
    /// True while the member reads its files after a start.
    public var isLoading: Bool = false
    /// What the member has verified, found and repaired in its files.
    public var disk: DiskHealth = DiskHealth()
    /// The slow members, broken links and lost committed entries that this member knows of.
    public var health: GroupHealth = GroupHealth()
    /// How far the wall clocks of a majority are ahead of cluster time, in milliseconds, or `nil` if no majority agrees.
    public var agreedClockOffsetMilliseconds: Int64?
    /// A member of another cluster that has recently connected to this member, taking it for one of its own peers.
    ///
    /// Both clusters may be serving the same clients. Only `TCPTransport` reports this.
    public var foreignCaller: Introduction?
    /// The address that this member gives to its peers, if it was started with one.
    ///
    /// The peers refuse the member while their logs have another address for it. See ``MembershipChange/move(_:to:)``.
    public var advertisedAddress: String?
    /// Whether leases are turned on for this member.
    public var usesLeases: Bool = false
    /// Whether this member leads and currently holds a lease.
    public var holdsLease: Bool = false
    /// The holds that receivers of shipped log entries, such as a standby cluster, have placed on this member's log,
    /// and what the member keeps on disk because of them.
    public var retention: LogRetentionStatus = LogRetentionStatus()
    /// The first entry that this member must not apply yet, because of a crash or an unsettled decision to skip a command.
    var applyBarrier: LogIndex?
}
