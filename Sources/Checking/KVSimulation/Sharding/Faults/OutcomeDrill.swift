// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// Sends flushes and admin commands to a settled cluster while proposals time out, and compares each reply with the committed state.
///
/// These commands would disturb other clients, so the drill runs last.
final class OutcomeDrill {
    private let cluster: ShardedCluster
    private let timeouts: EarlyTimeouts
    private var random: SplitMix64

    private var checker: SettlementChecker { cluster.settlement }

    init(_ cluster: ShardedCluster, _ timeouts: EarlyTimeouts, random: SplitMix64) {
        (self.cluster, self.timeouts, self.random) = (cluster, timeouts, random)
    }

    func run() {
        guard cluster.isUpgraded, cluster.groups.map != nil,
            cluster.nodeIDs.allSatisfy(cluster.acceptsDatabases)
        else { return }
        for round in 1...3 where !cluster.scheduler.isOver {
            flush(on: .proxy)
            flush(on: .client)
            setScriptLimit(to: 1_000_000_000 + round)
            addUser("drill\(round)")
            moveSlot()
            closeSession(key: "closed:\(round)")
        }
        LostReplyDrill(cluster: cluster, timeouts: timeouts).run()
    }

    /// On the client port, a flush empties only the groups that its node leads.
    private func flush(on port: FrontEnd.Kind) {
        let keys: [String] = ShardedWorkloads.tags.map { "flushed" + $0 }
        cluster.callUntilServed(keys.map { ["SET", $0, "1"] })
        cluster.callUntilServed([["SET", "flushed", "1"]], in: DatabaseRoles.shared)
        let node: MemberID? =
            port == .client
            ? cluster.groups.map.flatMap { cluster.leader(of: $0.owners[0].group)?.nodeID } : nil
        let reply: Value = send(["FLUSHALL"], to: node, on: port)
        let left: [Bool] =
            keys.map { checker.query(["EXISTS", $0]).integer == 1 } + [
                checker.query(["EXISTS", "flushed"], in: DatabaseRoles.shared).integer == 1
            ]
        expect(
            reply, to: "FLUSHALL", isDone: port == .client || !left.contains(true),
            isUntouched: !left.contains(false))
    }

    private func setScriptLimit(to steps: Int) {
        let reply: Value = send(["CONFIG", "SET", "script-max-steps", "\(steps)"])
        let isSet: Bool = cluster.directory.peekAtReference {
            $0.scriptLimits(in: KVStore.machineVersions.upperBound).steps == steps
        }
        expect(reply, to: "CONFIG SET", isDone: isSet, isUntouched: !isSet)
    }

    private func addUser(_ name: String) {
        var lagging: [GroupNumber] = []
        let reply: Value = send(["ACL", "SETUSER", name]) { [cluster] in
            lagging = cluster.dataGroupNumbers.filter {
                cluster.group($0)?.peekAtReference { $0.hasUser(name) } == false
            }
        }
        let exists: Bool = cluster.directory.peekAtReference { $0.hasUser(name) }
        expect(reply, to: "ACL SETUSER", isDone: exists && lagging.isEmpty, isUntouched: !exists)
    }

    private func moveSlot() {
        let slot: UInt16 = UInt16(random.number(in: 0...16_383))
        guard let map = cluster.groups.map,
            let target = map.groups.map(\.id).first(where: {
                $0 != map.owners[slot].group && map.goal.count(of: $0) > 0
            })
        else { return }
        var isPlanned: Bool = false
        let observer: (GroupNumber, borrowing KVStore) -> Void = cluster.onCommit
        cluster.onCommit = { [unowned cluster] _, _ in
            if cluster.groups.map?.goal[slot].group == target { isPlanned = true }
        }
        let reply: Value = send(.move(slot, to: target))
        cluster.onCommit = observer
        // An automatic rebalance may move the slot by itself.
        expect(
            reply, to: "KV.GROUP MOVE", isDone: isPlanned,
            isUntouched: !isPlanned || cluster.settings.rebalancesAutomatically)
    }

    /// After a close, a write of the session is refused, even by a group that has seen the session before.
    private func closeSession(key: String) {
        guard let number = cluster.callUntilServed([["KV.SESSION", "NEW"]]).first?.integer else {
            return
        }
        let session: String = "\(UInt64(bitPattern: number))"
        let first: Value = send(["KV.ONCE", session, "1", "INCR", key])
        let count: Int64 = checker.query(["GET", key]).text.flatMap { Int64($0) } ?? 0
        expect(
            first, to: "the first write of a session", isDone: count == 1, isUntouched: count == 0)
        guard send(["KV.SESSION", "CLOSE", session]).errorCode == nil else { return }
        let second: Value = send(["KV.ONCE", session, "2", "INCR", key])
        let hasRun: Bool = checker.query(["GET", key]).text.flatMap { Int64($0) } ?? 0 > count
        expect(second, to: "a write of a closed session", isDone: hasRun, isUntouched: !hasRun)
    }

    /// Sends a command while proposals time out, and lets the cluster settle afterwards.
    /// - Parameter onReply: Called at the moment of the reply.
    private func send(
        _ command: [String], to node: MemberID? = nil, on port: FrontEnd.Kind = .proxy,
        onReply: () -> Void = {}
    ) -> Value {
        let connection: ClientConnection = ClientConnection(
            to: node ?? random.one(of: cluster.nodeIDs), kind: port, in: cluster)
        (timeouts.isActive, timeouts.fixedRarity) = (true, random.one(of: [2, 3, 6]))
        let reply: Value? = cluster.call([command], on: connection).first
        onReply()
        timeouts.isActive = false
        connection.close()
        // The proposals that were held back are submitted within this time.
        cluster.scheduler.run(for: .milliseconds(30))
        checker.settle()
        return reply ?? .error("INDOUBT no reply")
    }

    private func expect(_ reply: Value, to command: String, isDone: Bool, isUntouched: Bool) {
        guard reply.outcome != .unknown,
            !(reply.errorCode == nil ? isDone : isUntouched)
        else { return }
        cluster.violations.report(
            "every write has a truthful outcome", found: "\(reply) to \(command)",
            expected: reply.errorCode == nil ? "its whole effect" : "no effect")
    }
}

extension KVStore {
    fileprivate borrowing func hasUser(_ name: String) -> Bool {
        users.user(named: Array(name.utf8)) != nil
    }
}
