// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// Owns what one client has seen of the expiry times and revisions of its keys, and checks that moves keep both.
final class KeyMetadataWorkload {
    /// A key that is written once.
    private final class ExpiringKey {
        let name: String
        /// True if its TTL is longer than any run.
        let isLasting: Bool
        /// The last reply to `PEXPIRETIME`.
        var expiry: Int64?

        init(_ name: String, isLasting: Bool) {
            self.name = name
            self.isLasting = isLasting
        }
    }

    private let user: Int
    private let violations: Violations
    /// By hash tag.
    private var expiring: [String: [ExpiringKey]] = [:]
    private var revisions: [String: Int64] = [:]
    private var lastNumber: Int = 0

    init(user: Int, _ violations: Violations) {
        self.user = user
        self.violations = violations
    }

    /// Sets a key with a TTL, and reads the expiry times of the latest ones.
    func expiry(tag: String, _ random: inout SplitMix64) -> ClientCall {
        lastNumber += 1
        let new: ExpiringKey = ExpiringKey(
            "expiring:\(user).\(lastNumber)\(tag)", isLasting: random.isOne(in: 4))
        let ttl: Int = new.isLasting ? 3_600_000 : random.number(in: 1...600)
        let known: [ExpiringKey] = expiring[tag, default: []].suffix(3)
        let commands: [[String]] =
            known.map { ["PEXPIRETIME", $0.name] } + [["SET", new.name, "x", "PX", "\(ttl)"]]
        return ClientCall(database: 0, commands: commands) { [self] result in
            for (key, reply) in zip(known, result.replies) {
                guard let time = reply.integer else { continue }
                if time == -1 || (time == -2 ? key.isLasting : time != key.expiry ?? time) {
                    violations.report(
                        "a key keeps its expiry time, and does not return once it has expired",
                        found: "\(time) for \(key.name)",
                        expected: key.expiry.map { "\($0)" } ?? "a time")
                }
                key.expiry = time
            }
            if case .reply = result.outcome { expiring[tag] = known + [new] }
            return nil
        }
    }

    /// Writes a key, and reads its revision.
    func revision(tag: String) -> ClientCall {
        let key: String = "revised:\(user)\(tag)"
        return ClientCall(database: 0, commands: [["INCR", key], ["KV.REVISION", key]]) {
            [self] result in
            guard result.isComplete, result.replies[0].integer != nil,
                let revision = result.replies[1].integer
            else { return nil }
            if let last = revisions.updateValue(revision, forKey: tag), revision <= last {
                violations.report(
                    "every write raises a key's revision", found: "\(revision) for \(key)",
                    expected: "more than \(last)")
            }
            return nil
        }
    }
}
