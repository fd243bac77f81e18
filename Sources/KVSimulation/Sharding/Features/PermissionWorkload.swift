// SPDX-License-Identifier: Apache-2.0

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
        let (command, writer): (String, ClientConnection) = (
            random.one(of: Self.commands), connect()
        )
        send(
            [["ACL", "SETUSER", "app", "on", ">secret", "~*", "-@all", "+eval", "+\(command)"]],
            on: writer
        ) { [unowned self] in
            guard allowed.record(command, $0.outcome) else { return }
            let connection: ClientConnection = random.isOne(in: 2) ? writer : connect()
            probe(on: connection, mayLag: connection.node != writer.node)
        }
    }

    override func verify(on connection: ClientConnection) { probe(on: connection, mayLag: false) }

    private func probe(on connection: ClientConnection, mayLag: Bool) {
        let probes: [[String]] = ShardedWorkloads.tags.map {
            ["EVAL", Self.probe, "1", "probed\($0)"] + Self.commands
        }
        send([["AUTH", "app", "secret"]] + probes, on: connection) { [unowned self] result in
            // A node that lags may not know the user yet.
            guard result.replies.first?.text == "OK" else { return }
            for case .reply(let reply) in result.replies.dropFirst().map(CallResult.Outcome.init) {
                if reply.text?.hasPrefix("NOPERM this user's permissions changed") == true {
                    continue
                }
                guard !allowed.allows(reply.outline) else {
                    cluster.findings.exercise(.users)
                    continue
                }
                cluster.findings.report(
                    "every group enforces the permissions that were set last",
                    found: "'\(reply.text ?? "")' through node \(connection.node)",
                    expected:
                        "'\(allowed.acknowledged ?? "")', which was acknowledged",
                    as: cluster.groups.map != nil && mayLag
                        && allowed.history.contains(reply.outline) ? .stalePermissions : nil
                )
            }
        }
    }
}
