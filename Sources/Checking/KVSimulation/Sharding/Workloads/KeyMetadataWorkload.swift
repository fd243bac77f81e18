// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft
internal import RaftSimulation

/// Owns what one client has seen of the expiry times and revisions of its keys, and checks that moves keep both.
final class KeyMetadataWorkload {
    /// A key or a hash field that is written once.
    private final class ExpiringKey {
        let name: String
        /// True if its TTL is longer than any run, and it cannot be evicted.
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
    private let findings: Findings
    private let profile: SimulationProfile
    /// By hash tag, or by hash.
    private var expiring: [String: [ExpiringKey]] = [:]
    private var revisions: [String: Int64] = [:]
    private var lastNumber: Int = 0

    init(user: Int, _ cluster: ShardedCluster) {
        self.user = user
        violations = cluster.violations
        findings = cluster.findings
        profile = cluster.directory.profile
    }

    /// Sets a key or a field with a TTL, and reads the expiry times of the latest ones.
    func expiry(tag: String, _ random: inout SplitMix64) -> ClientCall {
        lastNumber += 1
        let hash: String? =
            profile.has(.fieldTTLs) && random.isOne(in: 2) ? "fields:\(user)\(tag)" : nil
        let isLong: Bool = random.isOne(in: 4)
        let new: ExpiringKey = ExpiringKey(
            "expiring:\(user).\(lastNumber)\(tag)",
            isLasting: isLong && (hash != nil || !profile.has(.eviction)))
        let ttl: String = "\(isLong ? 3_600_000 : random.number(in: 1...600))"
        let known: [ExpiringKey] = expiring[hash ?? tag, default: []].suffix(3)
        let commands: [[String]] =
            if let hash {
                known.map { ["HPEXPIRETIME", hash, "FIELDS", "1", $0.name] } + [
                    ["HSETEX", hash, "PX", ttl, "FIELDS", "1", new.name, "x"]
                ]
            } else {
                known.map { ["PEXPIRETIME", $0.name] } + [["SET", new.name, "x", "PX", ttl]]
            }
        return ClientCall(database: 0, commands: commands) { [self] result in
            for (key, reply) in zip(known, result.replies) {
                guard let time = reply.integer ?? reply[position: 0].integer else { continue }
                if hash != nil, time == -2 { findings.exercise(.fieldTTLs) }
                if time == -1 || (time == -2 ? key.isLasting : time != key.expiry ?? time) {
                    violations.report(
                        "a key keeps its expiry time, and does not return once it has expired",
                        found: "\(time) for \(key.name)",
                        expected: key.expiry.map { "\($0)" } ?? "a time")
                }
                key.expiry = time
            }
            if case .reply = result.outcome { expiring[hash ?? tag] = known + [new] }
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
