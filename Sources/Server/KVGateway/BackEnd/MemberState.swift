// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// Owns what the back end knows about its member, and sends the front ends their ``MemberView`` of it.
package final class MemberState {
    package let options: GatewayOptions
    package unowned let node: any GroupNode
    package var statistics = GatewayStatistics()
    var tracking = TrackingStatistics()
    package let diagnostics: Diagnostics
    package let indexes: IndexWatch = IndexWatch()
    /// The last entry whose changes and messages have been processed.
    package var appliedIndex = LogIndex.zero
    package var locate: (() -> [MemberPlace])?
    /// Both are set in the directory's back end, if the cluster can be sharded.
    package weak var groups: (any NodeGroups)?
    package weak var control: (any NodeControl)?
    /// True while the group follows another cluster, or has stopped taking writes in order to.
    package var isStandby: Bool = false
    /// On a standby, its ``GroupNote/clockLead`` as of the latest status.
    var sourceLead: Int64?
    /// On a standby's leader, the time of the wall clocks if the log has to move forward to it.
    package var wantedLogTime: Int64?
    /// The ``KVStore/era`` that ``MemberView/usersVersion`` belongs to.
    package private(set) var usersEra: UInt64 = 0

    /// The latest status of the node; nil before the first.
    package private(set) var status: NodeStatus?
    /// The member's node id for Sentinel and Cluster clients; nil before the first status.
    private(set) var nodeName: String?
    package private(set) var view: MemberView
    /// The start of the current iteration.
    private(set) var time: MonotonicTime { didSet { now = time.nanoseconds / 1_000_000 } }
    /// ``time`` in milliseconds. It is stored, so that other modules read it without a call in every iteration.
    package private(set) var now: UInt64
    /// The time of the log at that moment, in milliseconds.
    package private(set) var logTime: Int64 = 0
    /// The store's time at that moment, in which it keeps deadlines.
    package private(set) var clusterTime: Int64 = 0
    /// The store's setting, and its time when that was applied.
    package private(set) var clock: ClockSetting = ClockSetting()
    private var clockSetAt: Int64 = 0
    /// The latest reply to `TIME` in microseconds, until it is logged before the member's next script.
    var unloggedReading: Int64?
    /// True while the disks have no free space for more data.
    package private(set) var refusesGrowth = false
    /// This machine's wall clock at the start of the iteration, in milliseconds.
    package private(set) var wallTime: Int64 = .max
    /// True if a majority says that this machine's wall clock is wrong.
    package var isWallClockOutvoted: Bool = false
    /// How far a majority of wall clocks are ahead of ``clientTime``; nil if they disagree. A data group has the directory's value.
    package var majorityOffset: Int64?
    /// True while a data group waits for its leader to compare its clock with the directory's. See `GroupClock`.
    package var awaitsAlignment: Bool = false {
        didSet { if awaitsAlignment { restrictsWrites = true } }
    }
    /// True while ``WriteRestrictions`` apply.
    private(set) var restrictsWrites: Bool = false
    /// Whether this is the only member, and has a value that is damaged for good.
    private(set) var hasLostValues: Bool = false
    /// Milliseconds on the monotonic clock.
    let startedAt: UInt64

    private var sentinelEvents = SentinelEvents()
    private let clients: ClientTable
    private let counter: ConnectionCounter

    init(
        _ options: GatewayOptions, node: any GroupNode, clients: ClientTable,
        counter: ConnectionCounter, now: MonotonicTime
    ) {
        self.options = options
        self.node = node
        self.clients = clients
        self.counter = counter
        time = now
        self.now = now.nanoseconds / 1_000_000
        startedAt = now.nanoseconds / 1_000_000
        diagnostics = Diagnostics(at: now.nanoseconds / 1_000_000)
        view = MemberView(
            password: options.password, passwordAlias: options.passwordAlias,
            maximumClients: options.maximumClients, machineVersion: options.machineVersion)
    }

    package var isHalted: Bool { view.haltError != nil }
    /// True for a healthy follower. It watches no other member of its group, and an election refreshes its status at once.
    var isPassive: Bool {
        !view.isLeader && status?.leader != nil && !restrictsWrites && !isHalted && !isStandby
    }

    var isDegraded: Bool {
        status?.health.degradedMembers.contains { $0.member == status?.member } ?? false
    }

    var connectionCount: Int { counter.count }
    var frontEnds: [FrontEndCounters] { counter.frontEnds }

    /// The time that clients see, in milliseconds.
    package var clientTime: Int64 { isStandby ? logTime : clusterTime &- clock.lead }

    /// How far the log is ahead of ``clientTime``. A standby's store has the setting of its source, which does not apply to its own log.
    var logLead: Int64 { isStandby ? 0 : clock.logLead }

    var isWallClockBehind: Bool { wallTime < clientTime &- ClientClock.tolerance }

    /// True if this machine's wall clock differs from ``clientTime``, and no majority has confirmed that time.
    package var questionsTime: Bool {
        (isWallClockBehind || wallTime < .max && wallTime > clientTime &+ ClientClock.tolerance)
            && !isWallClockOutvoted
    }

    /// True while ``clientTime`` is likely to be corrected within seconds.
    var awaitsCorrection: Bool { awaitsAlignment || questionsTime && isDoubtRecent }

    /// True if ``clientTime`` may be ahead of the real time.
    var doubtsTime: Bool { isWallClockBehind && !isWallClockOutvoted }

    /// False once ``questionsTime`` has been true for some seconds.
    var isDoubtRecent: Bool = true

    func beginIteration(now: MonotonicTime) {
        // Each use of an unowned reference retains it.
        let node: any GroupNode = node
        time = now
        logTime = node.clusterTime.milliseconds
        clusterTime = max(clockSetAt, logTime &- clock.skipped)
        if isStandby, let sourceLead { clusterTime = logTime &- sourceLead }
        refusesGrowth = node.refusesGrowth
        wallTime = node.wallTime
        let isTimeRight: Bool = (wallTime &- clientTime).magnitude <= ClientClock.tolerance
        restrictsWrites =
            refusesGrowth || awaitsAlignment || !isTimeRight && (doubtsTime || awaitsCorrection)
        if options.process.residentMemory != nil {
            hasLostValues = node.inspect { $0.hasLostValues }
        }
    }

    func learn(_ setting: ClockSetting, at storeTime: Int64) {
        // After a skip, the store's time stands still until the log has caught up.
        (clock, clockSetAt) = (setting, setting.skipped == 0 ? 0 : storeTime)
        clusterTime = max(clockSetAt, logTime &- setting.skipped)
        if setting.lead != view.clockLead { changeView { $0.clockLead = setting.lead } }
    }

    package func advanceTime(to now: MonotonicTime) { time = max(time, now) }

    package func changeView(_ change: (inout MemberView) -> Void) {
        change(&view)
        clients.broadcast(.view(view))
    }

    @inline(__always)
    func learn(_ users: UserTable) {
        if users !== view.users { changeView { $0.users = users } }
    }

    /// In a sharded cluster, the users go back to a lower version only when another cluster's history replaces this one.
    ///
    /// That happens on a standby. A member that skips the standby period through a snapshot sees a higher era, or
    /// is corrected by `UserFallback`.
    @inline(__always)
    func learnUsers(of store: borrowing KVStore) {
        let (users, version): (UserTable, UInt64) = (store.users, store.definitionsVersion)
        let mayGoBack: Bool = isStandby || store.era > usersEra
        if mayGoBack { usersEra = store.era }
        if version == view.usersVersion {
            learn(users)
        } else if version > view.usersVersion || mayGoBack {
            replaceUsers(users, version: version)
        }
    }

    package func replaceUsers(_ users: UserTable, version: UInt64) {
        changeView { ($0.users, $0.usersVersion) = (users, version) }
    }

    func learn(_ health: GroupHealth) { status?.health = health }

    /// ``KVStore/hasUnloggedWork`` as of the last read or status.
    var hasUnloggedWork: Bool = false

    func reviewIndexes() { node.withStore { indexes.review($0, at: now) } }

    package func learn(_ status: NodeStatus) {
        if status.member != self.status?.member || status.cluster != self.status?.cluster {
            nodeName = Topology.name(of: status.member, in: status.cluster)
        }
        self.status = status
        reviewIndexes()
        let version = max(status.machineVersion ?? .first, options.machineVersion)
        node.withStore {
            $0.report(activeVersion: version)
            $0.saltReads(member: UInt64(status.member.rawValue), startedAt: startedAt)
            hasUnloggedWork = $0.hasUnloggedWork
        }
        let isLeader = status.role == .leader
        // Once the member serves, this no longer matters, and would change all the time.
        let hasReplayed =
            view.isServing
            || status.machineVersion != nil && status.appliedIndex >= status.commitIndex
        let changed = (version, isLeader, hasReplayed)
        guard changed != (view.machineVersion, view.isLeader, view.hasReplayedLog) else { return }
        changeView { ($0.machineVersion, $0.isLeader, $0.hasReplayedLog) = changed }
    }

    /// A halted member has not caught up, but serves its status, stale reads and stale backups.
    func setHaltError(_ error: String?, hasServed: Bool) {
        guard error != view.haltError else { return }
        changeView {
            $0.haltError = error
            $0.isServing = (hasServed || error != nil) && $0.diversion == nil
        }
    }

    /// The events that lead from the previous status to the latest.
    package func takeSentinelEvents() -> [SentinelEvents.Event] {
        sentinelEvents.update(to: view.successor?.sentinel ?? topology(ledBy: status?.leader))
    }

    /// The members with their addresses and health.
    /// - Parameter leader: The member to name as master; nil if there is no leader.
    package func topology(ledBy leader: MemberID?) -> Topology {
        let places: [MemberPlace] = locate?() ?? []
        return Topology(
            known: view.isSharded ? places.compactMap(\.atSentinelPort) : places,
            leader: leader, status: status,
            downAfter: options.process.downAfter)
    }

    /// The role that a connection sees.
    func replicationRole(for client: ClientView) -> ReplicationRole {
        let offset = appliedIndex.rawValue
        // A health check for the master must fail in this region.
        if isStandby { return .replica(offset: offset, master: nil, isConnected: false) }
        if let shards = view.shards, !client.isOnSentinelPort {
            return client.isClusterClient
                ? shards.role(offset: offset)
                : .master(offset: offset, replicas: [])
        }
        if let status, status.role == .leader {
            let others = topology(ledBy: status.member).members.filter { $0.id != status.member }
            let replicas = others.filter { !$0.isDown }.map { replica in
                let follower: FollowerStatus? = status.followers.first { $0.member == replica.id }
                return ReplicationRole.Replica(
                    address: replica.replicaAddress,
                    offset: min(offset, follower?.matchIndex.rawValue ?? 0),
                    lagSeconds: (follower?.silence.nanoseconds ?? 0) / 1_000_000_000)
            }
            return .master(offset: offset, replicas: replicas)
        }
        if client.seesMaster(onLeader: false) { return .master(offset: offset, replicas: []) }
        let leader = topology(ledBy: status?.leader).leader
        return .replica(
            offset: offset, master: (leader ?? sentinelEvents.master)?.clientAddress,
            isConnected: leader?.isDown == false)
    }
}
