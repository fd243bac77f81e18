// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft
internal import RaftSimulation

/// Takes all permissions from a user who is logged in on one node. Once that is acknowledged, the user can neither read nor
/// write there, and its waiting worker gets no job.
///
/// Each round has a new user, so no delayed command can give the permissions back.
final class RevocationWorkload: FeatureClient {
    private var round: Int = 0

    private static let property: String =
        "no call succeeds under permissions whose removal was acknowledged"
    /// Only calls that begin after a revocation write these keys.
    private static let forbiddenKeys: [String] = ShardedWorkloads.tags.map { "forbidden\($0)" }

    private var user: String { "worker\(round)" }
    private var queue: String { "jobs:\(user){a}" }

    override func beginRound() {
        // Earlier machine versions acknowledge a change at once.
        guard cluster.isUpgraded else { return start() }
        round += 1
        let admin: ClientConnection = connect()
        whenDone([["ACL", "SETUSER", user, "on", ">secret", "~*", "+@all"]], on: admin) {
            [unowned self] in
            logIn(on: random.one(of: cluster.nodeIDs)) { [unowned self] worker in
                logIn(on: worker.node) { [unowned self] client in
                    // The write makes the node's state recent, so that it would run the next one at once.
                    whenDone([["SET", "allowed{a}", "x"]], on: client) { [unowned self] in
                        revoke(through: admin, client, worker)
                    }
                }
            }
        }
    }

    /// Does not call back after a failed login, which leaves the connection with the default user.
    private func logIn(on node: MemberID, _ body: @escaping (ClientConnection) -> Void) {
        let connection: ClientConnection = connect(to: node)
        whenDone([["AUTH", user, "secret"]], on: connection) { body(connection) }
    }

    private func revoke(
        through admin: ClientConnection, _ client: ClientConnection, _ worker: ClientConnection
    ) {
        send([["BLPOP", queue, "0"]], on: worker, timeout: .seconds(6)) { [unowned self] in
            if $0.replies.first?.elements != nil { report("BLPOP", on: worker) }
        }
        if admin.node != client.node, random.isOne(in: 2) { holdBack(client.node) }
        let change: [String] = random.one(of: [
            ["ACL", "DELUSER", user], ["ACL", "SETUSER", user, "-@all"],
            ["ACL", "SETUSER", user, "resetkeys"],
        ])
        send([change], on: admin, timeout: .seconds(4)) { [unowned self] result in
            guard result.hasSucceeded else { return worker.close() }
            cluster.findings.reach(.permissionsRevoked)
            expectRefusals(on: client)
            logIn(on: client.node, expectRefusals)
            send([["RPUSH", queue, "job"]], on: admin) { [unowned self] _ in
                cluster.scheduler.after(.milliseconds(50)) { worker.close() }
            }
        }
    }

    /// Keeps a node from applying the change, while it can still forward writes.
    private func holdBack(_ node: MemberID) {
        guard isActive, cluster.profile.has(.aimedFaults) else { return }
        let time: Interval = .milliseconds(random.one(of: [100, 500, 2500]))
        let faults: [Fault] = [
            .clog(from: .leader, to: .member(node), lasting: time),
            .stallDisk(.member(node), lasting: time),
        ]
        cluster.directory.plan([DatedFault(at: .milliseconds(0), random.one(of: faults))])
    }

    private func expectRefusals(on connection: ClientConnection) {
        let key: String = random.one(of: Self.forbiddenKeys)
        let commands: [[String]] = [["INCR", key], ["EXISTS", key]].shuffled(using: &random)
        send(commands, on: connection) { [unowned self] result in
            for (command, reply) in zip(commands, result.replies) where reply.integer != nil {
                report(command[0], on: connection)
            }
        }
    }

    /// A write can take effect although its client gets no reply.
    override func verify(on connection: ClientConnection) {
        for key in Self.forbiddenKeys
        where cluster.settlement.query(["EXISTS", key]) == .integer(1) {
            cluster.violations.report(
                Self.property, found: "\(key) was written", expected: "no such key")
        }
    }

    private func whenDone(
        _ commands: [[String]], on connection: ClientConnection, _ body: @escaping () -> Void
    ) {
        send(commands, on: connection) { if $0.hasSucceeded { body() } }
    }

    private func report(_ command: String, on connection: ClientConnection) {
        cluster.violations.report(
            Self.property, found: "\(command) of \(user) succeeds on node \(connection.node)",
            expected: "an error")
    }
}
