// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// Flushes two databases with a token, increments a counter in each, repeats the flush, and increments them again.
///
/// Each of these steps is sent until it has an outcome.
final class FlushWorkload: FeatureClient {
    private var step: Int = 0

    override func beginRound() {
        guard
            let node = cluster.nodeIDs.filter(cluster.acceptsDatabases).randomElement(
                using: &random)
        else { return start() }
        let isFlush: Bool = step % 2 == 0
        let token: String = isFlush ? "flush-\(step / 4)" : "after-flush-\(step)"
        let body: [[String]] = DatabaseRoles.flushed.flatMap { database -> [[String]] in
            [.select(database), isFlush ? ["FLUSHDB"] : ["INCR", "writes"]]
        }
        let commands: [[String]] =
            [["MULTI"]] + body + [["KV.IDEM", token, "PX", "3600000", "EXEC"]]
        send(commands, on: connect(to: node)) { [unowned self] result in
            expectOnlyRefusals(in: result, of: commands)
            if result.replies.last?.errorCode == "REPLYGONE" { step += 1 }
            guard case .reply(let reply) = result.outcome else { return }
            check(reply, isFlush ? "OK" : step % 4 == 1 ? "1" : "2")
            if step % 4 == 3 { cluster.findings.reach(.flushRepeated) }
            step += 1
        }
    }

    private func check(_ reply: Value, _ expected: String) {
        guard reply.texts != ["OK", expected, "OK", expected] else { return }
        cluster.violations.report(
            "a flush with a token takes effect exactly once",
            found: "\(reply.outline) in step \(step)",
            expected: "\(expected) in both databases")
    }
}
