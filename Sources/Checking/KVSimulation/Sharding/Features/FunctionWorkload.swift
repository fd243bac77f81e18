// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// Replaces a function or loads a script, and at once runs it on keys of several groups.
final class FunctionWorkload: FeatureClient {
    /// False if a fault may keep a node from hearing of a script. It may then reply `NOSCRIPT`.
    var areNodesReachable: Bool = false

    private var versions: PossibleValues = PossibleValues()
    private var lastVersion: Int = 0

    override func beginRound() {
        lastVersion += 1
        let (version, connection): (String, ClientConnection) = ("\(lastVersion)", connect())
        let body: String = "redis.call('INCR', KEYS[1]) return '\(version)'"
        if random.isOne(in: 3) {
            return send([["SCRIPT", "LOAD", body]], on: connection) { [unowned self] result in
                var loaded: PossibleValues = PossibleValues()
                guard loaded.record(version, result.outcome) else { return }
                run(["EVALSHA", result.replies[0].outline], expecting: loaded, after: connection)
            }
        }
        let library: String =
            "#!lua name=library\nredis.register_function('version', function(KEYS) \(body) end)"
        send([["FUNCTION", "LOAD", "REPLACE", library]], on: connection) { [unowned self] in
            if versions.record(version, $0.outcome) {
                run(["FCALL", "version"], expecting: versions, after: connection)
            }
        }
    }

    override func verify(on connection: ClientConnection) {
        if versions.acknowledged != nil {
            run(["FCALL", "version"], expecting: versions, on: connection, mayLag: false)
        }
    }

    private func run(
        _ command: [String], expecting versions: PossibleValues, after writer: ClientConnection
    ) {
        let connection: ClientConnection = random.isOne(in: 2) ? writer : connect()
        run(command, expecting: versions, on: connection, mayLag: connection.node != writer.node)
    }

    private func run(
        _ command: [String], expecting versions: PossibleValues, on connection: ClientConnection,
        mayLag: Bool
    ) {
        send(ShardedWorkloads.tags.map { command + ["1", "runs\($0)"] }, on: connection) {
            [unowned self] result in
            for case .reply(let reply) in result.replies.map(\.outcome) {
                guard !versions.allows(reply.outline) else {
                    cluster.findings.exercise(.scripts)
                    continue
                }
                if reply.errorCode == "NOSCRIPT", mayLag, !areNodesReachable,
                    cluster.groups.map != nil
                {
                    continue
                }
                cluster.violations.report(
                    "a call runs the code that was loaded last",
                    found: "\(reply.text ?? "") from \(command[0]) on node \(connection.node)",
                    expected: "\(versions.acknowledged ?? ""), which was acknowledged")
            }
        }
    }
}
