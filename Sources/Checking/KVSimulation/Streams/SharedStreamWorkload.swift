// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft

/// Adds entries to shared streams, and reads them with `XREAD BLOCK` and as concurrent consumers of a group.
///
/// One more stream has no entries. Its group is created and removed in turn, which has to end the waits in that group.
final class SharedStreamWorkload {
    private static let database: UInt8 = 2
    private static let keys = ["orders", "events"]
    private static let transientKey = "transient"
    private static let group = WaitTarget.groupName

    static let targets =
        (keys + [transientKey]).map { WaitTarget(database: database, key: $0, kind: .group) }
        + [WaitTarget(database: database, key: keys[0], kind: .entry(after: nil))]

    private let violations: Violations
    private var checkers: [String: SharedStreamChecker] = [:]
    private var hasGroups = false
    private var lastValue = 0

    init(_ violations: Violations) {
        self.violations = violations
        for key in Self.keys { checkers[key] = SharedStreamChecker() }
    }

    private static func createGroup(_ key: String) -> [String] {
        ["XGROUP", "CREATE", key, group, "0", "MKSTREAM"]
    }

    func produce(for key: String, _ random: inout SplitMix64) -> ClientCall {
        guard key != Self.transientKey else {
            let removal = random.one(of: [
                ["DEL", key], ["SET", key, "text"], ["XGROUP", "DESTROY", key, Self.group],
            ])
            let again = ClientCall(
                database: Self.database, commands: [["DEL", key], Self.createGroup(key)])
            // The waiters stay without their group for a moment.
            return ClientCall(
                database: Self.database, commands: [removal, ["PING"]], gap: .milliseconds(400)
            ) { _ in again }
        }
        let values = (0..<random.one(of: [1, 1, 2, 3])).map { _ in
            lastValue += 1
            return "\(lastValue)"
        }
        let additions = values.map { ["XADD", key, "*", "f", $0] }
        let isPlain = hasGroups && values.count == 1
        let groups = hasGroups ? [] : (Self.keys + [Self.transientKey]).map(Self.createGroup)
        let commands = isPlain ? additions : ClientCall.transaction(additions + groups)
        return ClientCall(database: Self.database, commands: commands) { [self] result in
            guard case .reply(let reply) = result.outcome else { return nil }
            hasGroups = true
            for (value, text) in zip(values, isPlain ? [reply.outline] : reply.texts) {
                let entry = SharedStreamChecker.Entry(
                    id: StreamID(text) ?? StreamID(), value: value)
                checkers[key]?.add(entry, acknowledged: result.now)
            }
            return nil
        }
    }

    /// Draws a blocking read, and the handler of its result.
    func read(
        _ target: WaitTarget, milliseconds: UInt64, _ context: CallContext,
        _ random: inout SplitMix64
    ) -> (Wait, (CallResult, PopEvidence?) -> ClientCall?) {
        let readsBoth = target.key != Self.transientKey && random.isOne(in: 3)
        let keys = readsBoth ? Self.keys.shuffled(using: &random) : [target.key]
        let isGroup = target.kind == .group
        let count = random.one(of: [1, 1, 3])
        let targets = keys.map { key in
            let after = random.isOne(in: 2) ? nil : checkers[key]?.newestRead
            return WaitTarget(
                database: Self.database, key: key, kind: isGroup ? .group : .entry(after: after))
        }
        let ids = targets.map { target -> String in
            guard case .entry(let after) = target.kind else { return ">" }
            return after?.description ?? "$"
        }
        let name = isGroup ? ["XREADGROUP", "GROUP", Self.group, "c\(context.user)"] : ["XREAD"]
        let options = ["COUNT", "\(count)", "BLOCK", "\(milliseconds)", "STREAMS"]
        let wait = Wait(
            command: name + options + keys + ids, targets: targets, share: isGroup ? count : 0,
            timeout: milliseconds > 0 ? .milliseconds(milliseconds) : nil)
        let mayFail = isGroup && (!hasGroups || target.key == Self.transientKey)
        let claims = random.isOne(in: 4)
        return (
            wait,
            { [self] result, _ in
                guard case .reply(let reply) = result.outcome, reply != .null else { return nil }
                if mayFail, reply.errorCode == "NOGROUP" || reply.errorCode == "WRONGTYPE" {
                    return nil
                }
                guard let (key, id) = record(reply, to: wait, count: count, sent: context.now),
                    isGroup
                else { return nil }
                return claims
                    ? claim(in: key, by: context.user, at: result.now) : acknowledge(id, in: key)
            }
        )
    }

    /// - Returns: One of the entries in the reply.
    private func record(_ reply: Value, to wait: Wait, count: Int, sent: MonotonicTime) -> (
        String, StreamID
    )? {
        var last: (String, StreamID)?
        for stream in reply.elements ?? [reply] {
            let entries = SharedStreamChecker.entries(stream[position: 1])
            guard let target = wait.targets.first(where: { $0.key == stream[position: 0].text }),
                let first = entries.first, entries.count <= count
            else {
                report("\(reply.outline) to \(wait)")
                return nil
            }
            checkers[target.key]?.read(entries, as: target.kind, sent: sent)
            last = (target.key, first.id)
        }
        return last
    }

    private func acknowledge(_ id: StreamID, in key: String) -> ClientCall {
        ClientCall(database: Self.database, commands: [["XACK", key, Self.group, "\(id)"]]) {
            [self] in
            checkers[key]?.acknowledge(id, $0.outcome, at: $0.now)
            return nil
        }
    }

    /// Claims the oldest pending entry and acknowledges it.
    private func claim(in key: String, by user: Int, at sent: MonotonicTime) -> ClientCall {
        let command = ["XAUTOCLAIM", key, Self.group, "c\(user)", "0", "0", "COUNT", "1", "JUSTID"]
        return ClientCall(database: Self.database, commands: [command]) { [self] result in
            guard case .reply(let reply) = result.outcome,
                let id = StreamID(reply[position: 1].texts.first)
            else { return nil }
            checkers[key]?.claim(id, sent: sent)
            return acknowledge(id, in: key)
        }
    }

    func inspect(_ query: StoreQuery) {
        for key in Self.keys { checkers[key]?.inspect(database: Self.database, key: key, query) }
    }

    func check() {
        for key in Self.keys {
            if let violation = checkers[key]?.violation() {
                report("stream '\(key)': \(violation)")
            }
        }
    }

    private func report(_ found: String) {
        violations.report(
            SharedStreamChecker.property, found: found,
            expected: "replies that agree with the stream")
    }
}
