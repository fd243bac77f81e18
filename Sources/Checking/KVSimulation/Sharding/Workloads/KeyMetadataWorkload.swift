// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation
internal import SwiftRaftNumerics

/// Owns what one client has seen of the expiry times and revisions of its keys, and checks that moves keep both,
/// and that no TTL runs faster than the simulator's time.
final class KeyMetadataWorkload {
    /// A key or a hash field that is written once.
    private final class ExpiringKey {
        let name: String
        /// True if its TTL is longer than any run, and it cannot be evicted.
        let isLasting: Bool
        let slot: UInt16
        /// When the client sent the write, in the simulator's milliseconds.
        let sentAt: Int64
        /// The last reply to `PEXPIRETIME`, and when the client sent that command.
        var expiry: Int64?
        var readAt: Int64 = 0

        init(_ name: String, isLasting: Bool, slot: UInt16, sentAt: Int64) {
            (self.name, self.isLasting, self.slot, self.sentAt) = (name, isLasting, slot, sentAt)
        }
    }

    private let user: Int
    private let violations: Violations
    private let findings: Findings
    private let clocks: ClockChecker
    private let profile: SimulationProfile
    /// By hash tag, or by hash.
    private var expiring: [String: [ExpiringKey]] = [:]
    private var revisions: [String: Int64] = [:]
    private var lastNumber: Int = 0

    private static let longTTL: Int64 = 3_600_000

    init(user: Int, _ cluster: ShardedCluster) {
        self.user = user
        violations = cluster.violations
        (findings, clocks) = (cluster.findings, cluster.groups.clocks)
        profile = cluster.profile
    }

    /// Sets a key or a field with a TTL, and reads the expiry times of the latest ones.
    func expiry(tag: String, database: UInt8 = 0, _ random: inout SplitMix64) -> ClientCall {
        lastNumber += 1
        let hash: String? =
            profile.has(.fieldTTLs) && random.isOne(in: 2) ? "fields:\(user)\(tag)" : nil
        let isLong: Bool = random.isOne(in: 4)
        let name: String = "expiring:\(user).\(lastNumber)\(tag)"
        let new: ExpiringKey = ExpiringKey(
            name,
            isLasting: isLong && (hash != nil || !profile.has(.eviction)),
            slot: database == 0
                ? KeySlot.of(Array((hash ?? name).utf8)) : DatabaseSlot.of(database),
            sentAt: clocks.now)
        let ttl: String = "\(isLong ? Int(Self.longTTL) : random.number(in: 1...600))"
        let known: [ExpiringKey] = expiring[hash ?? tag, default: []].suffix(3)
        let lasting: ExpiringKey? = known.first(where: \.isLasting)
        func read(_ command: String, _ key: ExpiringKey) -> [String] {
            hash.map { ["H" + command, $0, "FIELDS", "1", key.name] } ?? [command, key.name]
        }
        let write: [String] =
            hash.map { ["HSETEX", $0, "PX", ttl, "FIELDS", "1", new.name, "x"] } ?? [
                "SET", new.name, "x", "PX", ttl,
            ]
        let commands: [[String]] =
            known.map { read("PEXPIRETIME", $0) } + (lasting.map { [read("PTTL", $0)] } ?? []) + [
                write
            ]
        return ClientCall(commands: commands) { [self] result in
            let numbers: [Int64?] = result.replies.map { $0.integer ?? $0[position: 0].integer }
            for case (let key, let time?) in zip(known, numbers) {
                if hash != nil, time == -2 { findings.exercise(.fieldTTLs) }
                checkExpiry(time, of: key)
                (key.expiry, key.readAt) = (time, new.sentAt)
            }
            if let lasting, case let left?? = numbers.dropFirst(known.count).first {
                checkTimeLeft(left, of: lasting, askedAt: new.sentAt)
            }
            if case .reply = result.outcome { expiring[hash ?? tag] = known + [new] }
            return nil
        }
    }

    private func checkExpiry(_ time: Int64, of key: ExpiringKey) {
        let limit: Int64 = clocks.correction(of: key.slot, since: key.readAt)
        let hasChanged: Bool = key.expiry.map { $0 == -2 || abs(time - $0) > limit } ?? false
        guard time == -1 || (time == -2 ? key.isLasting : hasChanged) else { return }
        violations.report(
            "a key keeps its expiry time, and does not return once it has expired",
            found: "\(time) for \(key.name)", expected: key.expiry.map { "\($0)" } ?? "a time")
    }

    private func checkTimeLeft(_ left: Int64, of key: ExpiringKey, askedAt: Int64) {
        // Earlier machine versions do not convert deadlines.
        guard profile.versions.count <= 1 else { return }
        let elapsed: Int64 = clocks.now - key.sentAt
        let least: Int64 =
            Self.longTTL - elapsed - clocks.loss(of: key.slot, since: key.sentAt)
            - clocks.estimateError(of: key.slot, since: askedAt)
        guard left < least else { return }
        violations.report(
            "a TTL does not end early",
            found: "\(left) ms left for \(key.name), \(elapsed) ms after it was set",
            expected: "at least \(least)")
    }

    /// Writes a key, and reads its revision.
    func revision(tag: String) -> ClientCall {
        let key: String = "revised:\(user)\(tag)"
        return ClientCall.revise(key) { [self] revision in
            if let last = revisions.updateValue(revision, forKey: tag), revision <= last {
                violations.report(
                    "every write raises a key's revision", found: "\(revision) for \(key)",
                    expected: "more than \(last)")
            }
        }
    }
}
