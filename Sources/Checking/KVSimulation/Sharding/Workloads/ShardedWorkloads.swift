// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation
internal import SwiftRaftNumerics

/// Owns the clients of a sharded run, and chooses their calls. They prefer the hash tags whose slots are moving.
final class ShardedWorkloads {
    /// What clients do, and what they may expect.
    enum Phase {
        case running
        /// Every call has to succeed.
        case healed
        case stopped
    }

    static let tags: [String] = ["{a}", "{b}", "{c}", "{d}"]
    static let tagSlots: [UInt16] = tags.map { KeySlot.of(Array($0.utf8)) }

    private(set) var phase: Phase = .stopped
    /// True in a run without faults, in which every call gets a reply.
    let isCalm: Bool
    let keySets: KeySetWorkload
    var answeredCount: Int = 0

    private unowned let cluster: ShardedCluster
    private let transactions: [TransactionWorkload]
    private let retries: [RetryWorkload]
    private let crossGroupTransactions: TransactionWorkload
    private let crossGroupRetries: [RetryWorkload]
    private let hasSingleSlotCalls: Bool
    private let metadata: [KeyMetadataWorkload]
    private let lists: ListWorkload
    private let scans: ScanWorkload
    private let databases: DatabaseWorkloads?
    private var users: [ShardedUser] = []
    private var watchers: [ChangeWatcher] = []
    private var blocked: [BlockedClient] = []
    /// The indexes of the tags in the latest move, its database, and until when clients prefer them.
    private var hot: (tags: [Int], database: UInt8, until: MonotonicTime) = ([], 0, .zero)

    init(_ cluster: ShardedCluster, isCalm: Bool, random: SplitMix64) {
        self.cluster = cluster
        self.isCalm = isCalm
        let violations: Violations = cluster.violations
        let userCount: Int = cluster.profile.clients.count
        transactions = Self.tags.map {
            TransactionWorkload(violations, database: 0, hashTags: [$0])
        }
        retries = (0..<userCount).map { RetryWorkload(user: $0, violations) }
        crossGroupTransactions = TransactionWorkload(
            violations, database: 0, hashTags: (Self.tags + [""]).map { ".any" + $0 })
        crossGroupRetries = (0..<userCount).map { RetryWorkload(user: userCount + $0, violations) }
        hasSingleSlotCalls = cluster.profile.has(.singleSlotCalls)
        keySets = KeySetWorkload(violations)
        metadata = (0..<userCount).map { KeyMetadataWorkload(user: $0, cluster) }
        lists = ListWorkload(violations)
        scans = ScanWorkload(violations)
        databases =
            cluster.profile.has(.databases)
            ? DatabaseWorkloads(in: DatabaseRoles.shared, userCount: userCount, cluster) : nil
        users = (0..<userCount).map {
            ShardedUser($0, cluster, self, random: random.split("user", UInt64($0)))
        }
        watchers = (0..<2).map {
            ChangeWatcher(in: 0, cluster, self, random: random.split("watcher", $0))
        }
        blocked = Self.tags.prefix(hasSingleSlotCalls ? 4 : 1).map {
            BlockedClient(key: "blocked" + $0, cluster, self, random: random.split($0))
        }
        guard let database = databases?.database else { return }
        watchers.append(
            ChangeWatcher(in: database, cluster, self, random: random.split("watcher", 2)))
        blocked.append(
            BlockedClient(
                key: "blocked", in: database, cluster, self, random: random.split("blocked")))
    }

    /// The nodes that clients connect to. A healed cluster has told them which nodes have left.
    var servingNodes: [MemberID] {
        guard phase != .running, let map = cluster.groups.map else { return cluster.nodeIDs }
        // The first map has no nodes until they register.
        return map.nodes.isEmpty ? cluster.nodeIDs : map.nodes.map(\.id)
    }

    var timeout: Interval { .seconds(isCalm || phase == .healed ? 8 : 1) }

    /// The nodes on which proxy clients wait for replies.
    var coordinators: [MemberID] { users.compactMap(\.coordinator) }

    /// The clients that use several connections at once.
    func makeClients(_ random: SplitMix64) -> [FeatureClient] {
        let hasTimeouts: Bool = cluster.profile.has(.earlyTimeouts)
        return [
            PipelineWorkload(cluster, lists, random: random.split("pipelines")),
            KeySetClient(cluster, keySets, random: random.split("sets")),
            WorkerWorkload(
                cluster, longestPause: hasTimeouts ? 500 : 1500, random: random.split("workers")),
            BatchWorkload(
                cluster, longestPause: hasTimeouts ? 400 : 2000, random: random.split("batches")),
            SwiftClientWorkload(
                cluster, longestPause: hasTimeouts ? 500 : 3000,
                random: random.split("swift client")),
            RelayWorkload(cluster, longestPause: 1000, random: random.split("relay")),
        ]
    }

    /// Stores the initial data, and starts the clients.
    func start() {
        let setup: [[String]] = hasSingleSlotCalls ? ScanWorkload.setup : [["SET", "started", "1"]]
        // The tiniest send queues carry two messages per second, so the retries of one long pipeline would pile up.
        let isThrottled: Bool = cluster.profile.network.controlQueueBytes < 128
        let count: Int = isThrottled ? 4 : setup.count
        for first in stride(from: 0, to: setup.count, by: count) {
            cluster.callUntilServed(Array(setup[first...].prefix(count)))
        }
        phase = .running
        for user in users { user.start() }
        for watcher in watchers { watcher.connect() }
        for client in blocked { client.block() }
    }

    /// Lets the calls in flight end.
    func stop() {
        phase = .stopped
        cluster.scheduler.run(for: .seconds(20)) { !users.contains(where: \.isRunning) }
    }

    /// Has one watcher of each database reconnect. The other stays connected for as long as it can.
    func interruptWatcher() {
        for watcher in watchers where watcher !== watchers[1] { watcher.disconnect() }
    }

    /// Makes clients hurry to the slots of a move for a moment.
    func prefer(_ slots: SlotRange) {
        hot = (
            Self.tags.indices.filter { slots.contains(Self.tagSlots[$0]) }, slots.database,
            cluster.scheduler.now + .milliseconds(hasSingleSlotCalls ? 40 : 15)
        )
    }

    func pause(_ random: inout SplitMix64) -> Interval {
        guard !isHot, !isDatabaseHot else {
            return Interval(nanoseconds: random.next(below: 2_000_000))
        }
        guard !hasSingleSlotCalls else {
            return Interval(nanoseconds: random.next(below: 80_000_000))
        }
        // All clients call at nearly the same times, so that few transactions have many conflicts.
        let period: UInt64 = 150_000_000
        return Interval(
            nanoseconds: period - cluster.scheduler.now.nanoseconds % period
                + random.next(below: 6_000_000))
    }

    /// - Parameter node: The node that gets the call, unless a cluster client knows another one for the tag.
    func call(of user: Int, on node: MemberID?, isProxy: Bool, _ random: inout SplitMix64) -> (
        tag: String, call: ClientCall
    ) {
        let context: CallContext = CallContext(user: user, now: cluster.scheduler.now)
        if let databases, node.map(cluster.acceptsDatabases) == true,
            isDatabaseHot || !isHot && random.isOne(in: 4)
        {
            return ("", databases.call(context, &random))
        }
        if isProxy, node.map(cluster.acceptsAnyKeys) == true,
            !hasSingleSlotCalls || random.isOne(in: 4)
        {
            return ("", crossGroupCall(context, &random))
        }
        guard hasSingleSlotCalls, !random.isOne(in: 16) else {
            return crossGroupTransactions.callWithOneKey(context, &random)
        }
        let index: Int = random.one(of: isHot ? hot.tags : Array(Self.tags.indices))
        let tag: String = Self.tags[index]
        switch random.next(below: 16) {
        case 0..<3: return retries[user].call(tags: [tag], &random)
        case 3..<6: return (tag, lists.pipeline(tag: tag, &random))
        case 6: return (tag, lists.queue(tag: tag, &random))
        case 7, 15: return (tag, metadata[user].expiry(tag: tag, &random))
        case 8: return (tag, metadata[user].revision(tag: tag))
        // A cursor from before the cluster was sharded is not valid afterwards.
        case 9..<12 where user == 0 && cluster.groups.map != nil: return (tag, scans.scan())
        case 9 where isProxy: return (tag, scans.list())
        case 10..<13 where isProxy:
            return (tag, ClientCall(commands: [ChangeWatcher.write(&random)]))
        case _: return (tag, transactions[index].call(context, &random))
        }
    }

    private func crossGroupCall(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall {
        switch random.next(below: 16) {
        case 0..<4:
            let tags: [String] = Array(
                Self.tags.shuffled(using: &random).prefix(random.number(in: 2...3)))
            return crossGroupRetries[context.user].call(tags: tags, &random).call
        case 4..<7: return lists.linkedQueues(&random)
        case 7: return ClientCall(commands: [keySets.write(&random)])
        case 8: return crossGroupTransactions.callWithOneKey(context, &random).call
        case 9, 10: return crossGroupTransactions.callWithRegisters(context, &random)
        case _: return crossGroupTransactions.call(context, &random)
        }
    }

    /// Checks that a settled cluster serves all clients, and then checks its data against what they have seen.
    func finish() {
        let (scheduler, checker) = (cluster.scheduler, cluster.settlement)
        phase = .healed
        for user in users { user.start() }
        scheduler.run(for: .milliseconds(400))
        stop()
        // A run can end before its upgrade does.
        let hasDatabases: Bool = servingNodes.allSatisfy(cluster.acceptsDatabases)
        let blocked: [BlockedClient] = blocked.filter { hasDatabases || $0.database == 0 }
        let watchers: [ChangeWatcher] = watchers.filter { hasDatabases || $0.database == 0 }
        for client in blocked {
            cluster.callUntilServed(
                [["RPUSH", client.key, "x"]], in: client.database, through: servingNodes[0])
        }
        var waiting: String?
        for _ in 0..<100 {
            scheduler.run(for: .milliseconds(50))
            waiting =
                blocked.first { !$0.isServed }.map { "a client is still blocked on \($0.key)" }
                ?? watchers.compactMap { $0.difference(checker) }.first
            if waiting == nil { break }
        }
        if let waiting {
            cluster.violations.report(
                "watchers and blocked clients miss nothing", found: waiting,
                expected: "delivery within 5 s")
        }
        guard checker.settle() else { return }
        for workload in transactions + [crossGroupTransactions] {
            workload.inspect(called: scheduler.now, now: scheduler.now + .milliseconds(1)) {
                checker.query($1)
            }
            workload.check()
        }
        for workload in retries + crossGroupRetries { workload.check(checker.query) }
        lists.check { checker.query($0, in: ListRequest.database(of: $0[1])) }
        databases?.inspect(checker)
        databases?.checkHistory()
        checker.checkKeys()
    }

    /// Checks what the clients have seen so far, in a run that has to end early.
    func checkHistories() {
        for user in users { user.disconnect() }
        databases?.checkHistory()
        for workload in transactions + [crossGroupTransactions] { workload.check() }
    }

    private var isDatabaseHot: Bool {
        cluster.scheduler.now < hot.until && hot.database == databases?.database
    }

    private var isHot: Bool { cluster.scheduler.now < hot.until && !hot.tags.isEmpty }
}
