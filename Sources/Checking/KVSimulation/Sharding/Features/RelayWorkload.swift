// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import RESP
internal import Raft

/// Publishes from scripts, whose groups pass the messages on to the directory. A subscriber gets each at most once, and none of a
/// script that was refused.
final class RelayWorkload: FeatureClient {
    private var lastMessage: Int = 0
    private var refused: Set<String> = []
    private var delivered: Set<String> = []
    private var subscriber: ClientConnection?

    override func beginRound() {
        if subscriber?.isOpen != true { subscribe() }
        let commands: [[String]] = ShardedWorkloads.tags.prefix(2).map { tag in
            lastMessage += 1
            return [
                "EVAL", "redis.call('INCR', KEYS[1]) redis.call('PUBLISH', 'relayed', ARGV[1])",
                "1", "publisher" + tag, "\(lastMessage)",
            ]
        }
        send(commands, on: connect()) { [unowned self] result in
            for (command, reply) in zip(commands, result.replies)
            where reply.outcome == .notExecuted {
                refused.insert(command[4])
            }
        }
    }

    override func verify(on connection: ClientConnection) {
        subscriber.take()?.close()
        if let message = delivered.intersection(refused).min() {
            report("message \(message) of a refused script")
        }
    }

    private func subscribe() {
        let connection: ClientConnection = cluster.connectToAnyNode(&random)
        var received: Set<String> = []
        connection.onEvent = { [weak self] event in
            let message: String = event[position: 3].outline
            self?.delivered.insert(message)
            if !received.insert(message).inserted { self?.report("message \(message) twice") }
        }
        connection.call([["PSUBSCRIBE", "relayed"]]) { _ in }
        subscriber = connection
    }

    private func report(_ found: String) {
        cluster.violations.report(
            "a script's message is delivered at most once", found: found,
            expected: "one message for each script that has run")
    }
}
