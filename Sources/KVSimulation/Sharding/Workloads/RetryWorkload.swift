// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// Owns one client's counters, which it increments with `KV.ONCE` and `KV.IDEM`, and checks that each increment counts once.
final class RetryWorkload {
    private struct Increment {
        let tag: String
        let command: [String]
        let expected: Int64
    }

    private let user: Int
    private let violations: Violations
    private var session: String?
    private var sequence: Int = 0
    private var counts: [String: Int64] = [:]
    /// The increment that has no reply yet. The client retries it before it starts another.
    private var unanswered: Increment?
    /// The latest answered increments, none of which the client has acknowledged.
    private var recent: [Increment] = []

    private static var recentCount: Int { 8 }

    init(user: Int, _ violations: Violations) {
        self.user = user
        self.violations = violations
    }

    func call(tag: String, _ random: inout SplitMix64) -> (tag: String, call: ClientCall) {
        guard let session else {
            let open: ClientCall = ClientCall(
                database: 0, commands: [["KV.SESSION", "NEW", "TTL", "86400"]]
            ) { [self] in
                session = $0.replies.first?.integer.map { "\(UInt64(bitPattern: $0))" }
                return nil
            }
            return (tag, open)
        }
        if unanswered == nil, !recent.isEmpty, random.isOne(in: 2) {
            return send(random.one(of: recent), isNew: false)
        }
        if let unanswered { return send(unanswered, isNew: true) }
        sequence += 1
        let identity: [String] =
            random.isOne(in: 2)
            ? ["KV.IDEM", "token-\(user)-\(sequence)", "PX", "3600000"]
            : [
                "KV.ONCE", session, "\(sequence)", "ACK",
                "\(max(0, sequence - Self.recentCount - 1))",
            ]
        let increment: Increment = Increment(
            tag: tag, command: identity + ["INCR", key(tag)], expected: counts[tag, default: 0] + 1)
        unanswered = increment
        return send(increment, isNew: true)
    }

    func check(_ query: ([String]) -> Value) {
        for (tag, count) in counts.sorted(by: { $0.key < $1.key }) {
            let stored: Int64 = query(["GET", key(tag)]).text.flatMap { Int64($0) } ?? 0
            if stored != count, stored != count + 1 || unanswered?.tag != tag {
                report("\(key(tag)) is \(stored)", count)
            }
        }
    }

    private func key(_ tag: String) -> String { "counter:\(user)\(tag)" }

    private func send(_ increment: Increment, isNew: Bool) -> (tag: String, call: ClientCall) {
        let call: ClientCall = ClientCall(database: 0, commands: [increment.command]) {
            [self] result in
            guard case .reply(let reply) = result.outcome else { return nil }
            if reply.integer != increment.expected {
                report("\(reply.outline) to \(increment.command)", increment.expected)
            }
            guard isNew else { return nil }
            (counts[increment.tag], unanswered) = (increment.expected, nil)
            recent = (recent + [increment]).suffix(Self.recentCount)
            return nil
        }
        return (increment.tag, call)
    }

    private func report(_ found: String, _ expected: Int64) {
        violations.report(
            "a retried write takes effect exactly once", found: found, expected: "\(expected)")
    }
}
