// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// Owns one client's counters, which it increments with `KV.ONCE` and `KV.IDEM`, and checks that each increment counts once.
final class RetryWorkload {
    private struct Increment {
        let tags: [String]
        let commands: [[String]]
        let expected: [Int64]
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

    private static var script: String {
        "local r = {} for i, k in ipairs(KEYS) do r[i] = redis.call('INCR', k) end return r"
    }

    init(user: Int, _ violations: Violations) {
        self.user = user
        self.violations = violations
    }

    /// Increments the counters of some hash tags in one transaction, or repeats an earlier increment.
    func call(tags: [String], _ random: inout SplitMix64) -> (tag: String, call: ClientCall) {
        guard let session else {
            let open: ClientCall = ClientCall(commands: [["KV.SESSION", "NEW", "TTL", "86400"]]) {
                [self] in
                session = $0.replies.first?.integer.map { "\(UInt64(bitPattern: $0))" }
                return nil
            }
            return (tags[0], open)
        }
        if unanswered == nil, !recent.isEmpty, random.isOne(in: 2) {
            return send(random.one(of: recent), isNew: false)
        }
        if let unanswered {
            var retry: (tag: String, call: ClientCall) = send(unanswered, isNew: true)
            retry.call.isRetry = true
            return retry
        }
        sequence += 1
        let identity: [String] =
            random.isOne(in: 2)
            ? ["KV.IDEM", "token-\(user)-\(sequence)", "PX", "3600000"]
            : [
                "KV.ONCE", session, "\(sequence)", "ACK",
                "\(max(0, sequence - Self.recentCount - 1))",
            ]
        let keys: [String] = tags.map(key)
        let commands: [[String]] =
            if keys.count == 1 {
                [identity + ["INCR", keys[0]]]
            } else if random.isOne(in: 2) {
                [identity + ["EVAL", Self.script, "\(keys.count)"] + keys]
            } else {
                [["MULTI"]] + keys.map { ["INCR", $0] } + [identity + ["EXEC"]]
            }
        let increment: Increment = Increment(
            tags: tags, commands: commands, expected: tags.map { counts[$0, default: 0] + 1 })
        unanswered = increment
        return send(increment, isNew: true)
    }

    func check(_ query: ([String]) -> Value) {
        let tags: [String] = ShardedWorkloads.tags
        let stored: [Int64] = tags.map { query(["GET", key($0)]).text.flatMap { Int64($0) } ?? 0 }
        let known: [Int64] = tags.map { counts[$0, default: 0] }
        let possible: [Int64] = zip(tags, known).map {
            unanswered?.tags.contains($0) == true ? $1 + 1 : $1
        }
        if stored != known, stored != possible { report("\(tags.map(key)) are \(stored)", known) }
    }

    private func key(_ tag: String) -> String { "counter:\(user)\(tag)" }

    private func send(_ increment: Increment, isNew: Bool) -> (tag: String, call: ClientCall) {
        let call: ClientCall = ClientCall(commands: increment.commands) { [self] result in
            // A script that meets the memory limit has run without an effect, so a repeat would get the same error.
            if isNew, result.replies.last?.isScriptOutOfMemory == true { unanswered = nil }
            guard case .reply(let reply) = result.outcome else { return nil }
            if (reply.elements ?? [reply]).map(\.integer) != increment.expected {
                report("\(reply.outline) to \(increment.commands)", increment.expected)
            }
            guard isNew else { return nil }
            for (tag, count) in zip(increment.tags, increment.expected) { counts[tag] = count }
            unanswered = nil
            recent = (recent + [increment]).suffix(Self.recentCount)
            return nil
        }
        return (increment.tags[0], call)
    }

    private func report(_ found: String, _ expected: [Int64]) {
        violations.report(
            "a retried write takes effect exactly once", found: found, expected: "\(expected)")
    }
}
