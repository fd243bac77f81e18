// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import RESP
internal import Raft
internal import RaftSimulation

/// Owns a client's copy of the keys with one prefix, which it keeps with `KV.WATCH` and resumes after a disconnection.
final class ChangeWatcher {
    let database: UInt8
    private unowned let cluster: ShardedCluster
    private unowned let workloads: ShardedWorkloads
    private var random: SplitMix64
    private var connection: ClientConnection?
    private var copy: [String: String] = [:]
    /// The revision to resume from; nil during an initial sync.
    private var revision: String?
    /// The last write of the ``KeySetWorkload`` that had been sent when the revision arrived.
    private var lastValueAtRevision: Int = 0
    /// nil during an initial sync.
    private var transactions: WatchedTransactions?

    /// Clients only increment the first of these keys, and set and delete the others.
    private static let counters: [String] = (0..<6).map { "watched:counter\($0)" }
    private static let registers: [String] = (0..<6).map { "watched:register\($0)" }

    init(
        in database: UInt8, _ cluster: ShardedCluster, _ workloads: ShardedWorkloads,
        random: SplitMix64
    ) {
        self.database = database
        self.cluster = cluster
        self.workloads = workloads
        self.random = random
    }

    /// A write of one of the watched keys.
    static func write(_ random: inout SplitMix64) -> [String] {
        switch random.next(below: 4) {
        case 0: ["DEL", random.one(of: registers)]
        case 1: ["SET", random.one(of: registers), "\(random.next(below: 1000))"]
        case _: ["INCR", random.one(of: counters)]
        }
    }

    func connect() {
        let connection: ClientConnection = cluster.connect(
            to: random.one(of: workloads.servingNodes))
        self.connection = connection
        expectWholeTransactions()
        connection.onEvent = { [weak self] in self?.receive($0) }
        connection.onClose = { [weak self] in
            guard let self else { return }
            cluster.scheduler.after(.milliseconds(20 + random.next(below: 200))) { [weak self] in
                self?.connect()
            }
        }
        connection.call(
            [
                ["KV.WATCH", "PREFIX", "watched:"] + (revision.map { ["SINCE", $0] } ?? [])
            ], in: database
        ) { [unowned connection] in
            if $0.replies.first?.text != "OK" { connection.close() }
        }
    }

    func disconnect() { connection?.close() }

    /// The first key in which the copy differs from the cluster; nil if there is none.
    func difference(_ checker: SettlementChecker) -> String? {
        let query: ([String]) -> Value = { [database] in checker.query($0, in: database) }
        guard revision != nil else { return "the initial sync has not ended" }
        return (Self.counters + Self.registers + KeySetWorkload.sets.joined()).lazy.map {
            ($0, self.copy[$0])
        }
        .first { query(["GET", $0]).text != $1 }
        .map {
            "\($0) is \($1 ?? "missing") in the copy, and \(query(["GET", $0]).outline) in the cluster"
        }
    }

    private func expectWholeTransactions() {
        transactions = revision.map { _ in
            WatchedTransactions(after: lastValueAtRevision, cluster.violations)
        }
    }

    private func receive(_ event: Value) {
        cluster.scheduler.log("watcher of database \(database) gets \(event.outline)")
        let (name, key, value) = (
            event[position: 1].text, event[position: 3].text ?? "", event[position: 4].text
        )
        if name == "begin" { (copy, revision) = ([:], nil) }
        revision = event[position: 2].text ?? revision
        lastValueAtRevision = workloads.keySets.lastValue
        guard name != "begin", name != "ready" else { return expectWholeTransactions() }
        // A move repeats unchanged keys as `key` events.
        if name == "set", let connection, let number = value.flatMap({ Int($0) }),
            workloads.keySets.spansGroups[number] == true
        {
            transactions?.receive(key, value: number, on: connection)
        }
        if Self.counters.contains(key), let old = copy[key].flatMap({ Int($0) }),
            value.flatMap({ Int($0) }) ?? 0 < old
        {
            cluster.violations.report(
                "a watcher gets the changes of a key in order", found: event.outline,
                expected: "at least \(old)")
        }
        copy[key] = value
    }
}

/// Owns a client that waits in `BLPOP` without a timeout, and sends it again whenever it ends without an element.
final class BlockedClient {
    let key: String
    let database: UInt8
    private(set) var isServed: Bool = false

    private unowned let cluster: ShardedCluster
    private unowned let workloads: ShardedWorkloads
    private var random: SplitMix64

    init(
        key: String, in database: UInt8 = 0, _ cluster: ShardedCluster,
        _ workloads: ShardedWorkloads, random: SplitMix64
    ) {
        (self.key, self.database) = (key, database)
        self.cluster = cluster
        self.workloads = workloads
        self.random = random
    }

    func block() {
        let connection: ClientConnection = cluster.connect(
            to: random.one(of: workloads.servingNodes))
        let others: [String] =
            cluster.acceptsAnyKeys(connection.node)
            ? ["empty" + random.one(of: ShardedWorkloads.tags)] : []
        connection.call([["BLPOP"] + others + [key, "0"]], in: database, timeout: .seconds(3600)) {
            [weak self, unowned connection] result in
            connection.close()
            guard let self else { return }
            isServed = result.replies.first?.elements?.count == 2
            if !isServed {
                cluster.scheduler.after(.milliseconds(100)) { [weak self] in self?.block() }
            }
        }
    }
}
