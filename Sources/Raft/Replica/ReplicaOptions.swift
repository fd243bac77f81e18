// SPDX-License-Identifier: Apache-2.0

/// Tuning options for a member.
public struct ReplicaOptions: Sendable, Hashable {
    /// The group that the member belongs to.
    public var group = GroupID.first
    /// The options of the consensus algorithm.
    public var core = CoreOptions()
    /// How long a command that is definitely not in the log waits for a leader before it is
    /// rejected.
    public var leaderWait: Interval = .seconds(2)
    /// How long to wait for a command that may be in the log before reporting an unknown outcome.
    public var proposalTimeout: Interval = .milliseconds(2900)
    /// How long a read waits before it fails as unavailable.
    ///
    /// While a member that has a leader applies one long entry, a read waits up to 20 times as long.
    public var readTimeout: Interval = .milliseconds(2900)
    /// The maximum bytes of recent entries to keep in memory.
    public var windowBytes = 64 << 20
    /// The maximum bytes of pending commands on this member.
    public var outboxBytes = 128 << 20
    /// The maximum bytes of forwarded commands in flight to the leader.
    public var forwardBytes = 8 << 20
    /// The maximum bytes of commands per entry, unless a single command is larger.
    public var entryBytes = 256 << 10
    /// The maximum bytes of entries that a leader may have appended but not yet applied.
    public var unappliedBytes = 64 << 20
    /// The maximum number of batches of log writes in flight. Further writes are combined until one completes.
    public var logJobsUnderWay = 64
    /// The log growth, in bytes, that triggers a snapshot.
    ///
    /// The log must also have grown by the size of the previous snapshot. The threshold is lower on
    /// a small file system.
    public var snapshotLogBytes = 32 << 20
    /// The log growth, in bytes, up to which a snapshot may be postponed. The default, 0, never postpones one.
    ///
    /// A snapshot waits only while the log is less than three times the previous snapshot and a 64th
    /// of the free disk space, and took less than a second to apply. This saves up to two thirds of
    /// the snapshots when large values are overwritten. With value files, the limits
    /// are twelve times the manifest and a third of the data instead of three times the snapshot.
    public var extendedLogBytes: Int = 0
    /// The interval at which members compare state checksums, in cluster time.
    ///
    /// Use the same value on all members. A state machine without a ``StateMachine/stateHash`` must
    /// be serialized for the comparison, so it is checked only every thirtieth interval.
    public var stateCheckInterval: Interval = .seconds(10)
    /// The size of each part of a snapshot transfer, in bytes. Up to four parts are in flight.
    public var snapshotPartBytes = 256 << 10
    /// The maximum size of a command in bytes, including its idempotency token or session stamp.
    ///
    /// An entry holds at most 64 MiB, including all headers.
    public var commandBytes = 63 << 20 + 1 << 10
    /// The maximum size of a command that exceeds ``commandBytes``, up to 1 GiB. The default, 0, rejects all of those.
    ///
    /// Such a command travels as many small entries, and takes effect once, whole or not at all. It must be alone in its
    /// batch, and commands that are proposed later may take effect before it. Set this option only when all members run
    /// release 0.5.0 or later. See <doc:LargeCommands>.
    public var largeCommandBytes: Int = 0
    /// The minimum interval between the empty entries (ticks) that a leader appends to fire state machine timers.
    public var tickInterval: Interval = .milliseconds(10)
    /// The minimum interval between ticks while no read waits for a timer, if it is longer than ``tickInterval``.
    ///
    /// Every member syncs each tick. A longer interval lets many timers share one, and fires them up to that much later.
    /// It does not delay work that the state machine has spread over several entries.
    public var idleTickInterval: Interval = .milliseconds(0)
    /// How far wall clocks may move cluster time ahead of the log when the whole cluster starts.
    ///
    /// If you set this limit, a longer jump is always refused. If you leave it unset, a jump of
    /// more than seven days is accepted when the wall clocks of a majority of the voters agree to
    /// within an hour.
    public var clockJumpLimit: Interval = .seconds(7 * 86_400) {
        didSet { isClockJumpLimitExplicit = true }
    }
    /// True once ``clockJumpLimit`` has been set.
    package var isClockJumpLimitExplicit = false
    /// Whether the leader moves cluster time forward when it is behind the wall clocks of a majority.
    ///
    /// The leader does so only while the state has no timer, session or idempotency token, because
    /// the jump would end those early.
    ///
    /// Turn it off if several groups must keep the same time, and call ``RaftNode/correctClock()`` on all of them.
    public var correctsClock: Bool = true
    /// How long a restarted member that hears from no leader waits for you to call ``RaftNode/limitClockStart(to:)``,
    /// before it starts an election.
    ///
    /// If this is not zero, cluster time resumes no later than the last log timestamp until you call that method.
    public var clockStartTimeout: Interval = .seconds(0)
    /// How far this machine's wall clock may be from cluster time before an alarm is raised.
    public var clockAlarmOffset: Interval = .seconds(10)

    /// Creates the default options.
    public init() {}
}
