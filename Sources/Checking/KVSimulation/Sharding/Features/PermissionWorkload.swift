// SPDX-License-Identifier: Apache-2.0

internal import KVControl
internal import KVGateway
internal import KVRouting
internal import RESP
internal import Raft

/// Gives a user one command at a time, and checks with scripts that every group allows that command and no other.
final class PermissionWorkload: FeatureClient {
    private var allowed: PossibleValues = PossibleValues()

    private static let commands: [String] = [
        "get", "strlen", "exists", "ttl", "pttl", "llen", "hlen", "scard",
    ]
    /// Returns those of its arguments that it may call.
    private static let probe: String = """
        local allowed = ''
        for _, name in ipairs(ARGV) do
          if type(redis.pcall(name, KEYS[1])) ~= 'table' then allowed = allowed .. name end
        end
        return allowed
        """

    override func beginRound() {
        let command: String = random.one(of: Self.commands)
        let writer: ClientConnection = connect()
        send(
            [["ACL", "SETUSER", "app", "on", ">secret", "~*", "-@all", "+eval", "+\(command)"]],
            on: writer
        ) { [unowned self] in
            let old: String? = allowed.acknowledged
            guard allowed.record(command, $0.outcome) else { return }
            let connection: ClientConnection = random.isOne(in: 2) ? writer : connect()
            probe(on: connection)
            if let old, !allowed.allows(old) { expectRefusal(of: old, on: connect()) }
        }
    }

    /// A node that has missed the change must not get a revoked command past any group.
    private func expectRefusal(of command: String, on connection: ClientConnection) {
        // Other nodes do not stamp their requests.
        guard cluster.processes[connection.node]?.directory.gateway.routing?.supportsHealing == true
        else { return }
        send(
            [["AUTH", "app", "secret"]] + ShardedWorkloads.tags.map { [command, "probed\($0)"] },
            on: connection
        ) { [unowned self] result in
            guard result.replies.first?.text == "OK",
                result.replies.dropFirst().contains(where: { $0.errorCode == nil })
            else { return }
            cluster.violations.report(
                "every group enforces the permissions that were set last",
                found: "\(command) succeeds through node \(connection.node)", expected: "an error")
        }
    }

    override func verify(on connection: ClientConnection) { probe(on: connection) }

    private func probe(on connection: ClientConnection) {
        let probes: [[String]] = ShardedWorkloads.tags.map {
            ["EVAL", Self.probe, "1", "probed\($0)"] + Self.commands
        }
        send([["AUTH", "app", "secret"]] + probes, on: connection) { [unowned self] result in
            // A node that lags may not know the user yet.
            guard result.replies.first?.text == "OK" else { return }
            for case .reply(let reply) in result.replies.dropFirst().map(\.outcome) {
                if reply.text?.hasPrefix("NOPERM this user's permissions changed") == true {
                    continue
                }
                guard !allowed.allows(reply.outline) else {
                    cluster.findings.exercise(.users)
                    continue
                }
                cluster.violations.report(
                    "every group enforces the permissions that were set last",
                    found: "'\(reply.text ?? "")' through node \(connection.node)",
                    expected: "'\(allowed.acknowledged ?? "")', which was acknowledged")
            }
        }
    }
}
