// SPDX-License-Identifier: Apache-2.0

internal import KVClient
internal import KVGateway
internal import RESP
internal import Raft
internal import RaftSimulation

/// Appends to lists through `KVClient`'s retry logic, with commands, scripts and transactions. Each round has a new client, and so
/// a new session.
///
/// The lists must agree with every outcome that the client reports.
final class SwiftClientWorkload: FeatureClient {
    private lazy var lists: ListWorkload = ListWorkload(cluster.violations)
    private var core: ClientCore?
    private var nodes: [MemberID] = []
    private var socket: SimulatedSocket?
    /// Counts the connections and timers, so that the events of earlier ones have no effect.
    private var generations: (socket: Int, timer: Int) = (0, 0)
    /// The appends of each open call. Only looked up.
    private var open: [UInt64: [[String]]] = [:]

    private static var script: String {
        "local r = {} for i, k in ipairs(KEYS) do r[i] = redis.call('RPUSH', k, ARGV[i]) end return r"
    }

    private var now: UInt64 { cluster.scheduler.now.nanoseconds }

    override func beginRound() {
        nodes = cluster.nodeIDs.filter(cluster.acceptsAnyKeys).shuffled(using: &random)
        guard !nodes.isEmpty, cluster.isUpgraded else { return start() }
        var options: KVClient.Options = KVClient.Options()
        (options.findsMembers, options.connections) = (false, 1)
        options.writeProtection = random.one(of: [.session, .session, .none])
        options.timeout = .milliseconds(random.one(of: [100, 2000]))
        core = ClientCore(
            endpoints: nodes.map { "node \($0)" }, options: options, tokenPrefix: [],
            seed: random.next())
        for id in 1...UInt64(random.number(in: 1...4)) { submit(id) }
        perform()
    }

    override func verify(on connection: ClientConnection) {
        lists.check(cluster.settlement.query)
    }

    private func submit(_ id: UInt64) {
        let keys: [String] = ShardedWorkloads.tags.shuffled(using: &random).prefix(
            random.number(in: 1...2)
        ).map { "ordered:client\($0)" }
        let appends: [[String]] = keys.map(lists.push)
        open[id] = appends
        func encoded(_ words: [String]) -> [[UInt8]] { words.map { Array($0.utf8) } }
        if random.isOne(in: 3) {
            core?.submit(
                id, encoded(["EVAL", Self.script, "\(keys.count)"] + keys + appends.map { $0[2] }),
                at: now)
        } else if keys.count == 1 {
            core?.submit(id, encoded(appends[0]), at: now)
        } else {
            core?.submit(id, transaction: appends.map(encoded), at: now)
        }
    }

    private func take(_ event: UserEvent) {
        switch event {
        case .started, .woken: core?.advance(to: now)
        case .connected: core?.connected(0, at: now)
        case .refused: core?.lost(0, .refused(reason: "refused"), at: now)
        case .disconnected: core?.lost(0, .lost(reason: "closed"), at: now)
        case .received(let bytes): core?.received(bytes, on: 0, at: now)
        }
        perform()
    }

    private func perform() {
        while let actions = core?.takeActions(), !actions.isEmpty { actions.forEach(perform) }
        generations.timer += 1
        guard let deadline = core?.nextDeadline else { return }
        if let bytes = core?.takeOutput() { socket?.send(bytes) }
        guard deadline < .max else { return }
        cluster.scheduler.after(Interval(nanoseconds: deadline - min(deadline, now) + 1)) {
            [weak self, timer = generations.timer] in
            if self?.generations.timer == timer { self?.take(.woken) }
        }
    }

    private func perform(_ action: ClientCore.Action) {
        switch action {
        case .connect(_, let endpoint):
            disconnect()
            socket = cluster.directory.connect(to: nodes[endpoint]) {
                [weak self, number = generations.socket] in
                if self?.generations.socket == number { self?.take($0) }
            }
            cluster.ports[socket?.stream ?? 0] = .proxy
        case .close: disconnect()
        case .finish(let id, let result):
            record(open.removeValue(forKey: id) ?? [], result)
            if open.isEmpty { core?.close(at: now) }
        case .closed:
            disconnect()
            core = nil
            start()
        }
    }

    private func disconnect() {
        generations.socket += 1
        socket.take()?.close()
    }

    private func record(_ appends: [[String]], _ result: Result<Value, ClientError>) {
        let replies: [Value]
        switch result {
        case .success(let value):
            // The result of a transaction has the replies to `MULTI` and to the queued commands first.
            let last: Value =
                value[position: 0].text == "OK" ? value.elements?.last ?? .null : value
            replies = last.elements ?? appends.map { _ in last }
        case .failure(let error):
            replies = error.mayHaveTakenEffect ? [] : appends.map { _ in .error("CLUSTERDOWN") }
        }
        for (command, reply) in zip(appends, replies) { lists.record(command, reply) }
    }
}
