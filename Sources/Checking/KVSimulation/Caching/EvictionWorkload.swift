// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import Raft

/// Writes about twice as much data as the memory limit allows, and checks which keys disappear.
///
/// Each key has one user, which never deletes it. No TTL ends during a run. So a key that disappears was evicted.
final class EvictionWorkload {
    /// One write of a key.
    private struct Version: Equatable {
        /// Unique in the run.
        let value: String
        let isEvictable: Bool
    }

    /// What the user of a key knows about it.
    private struct KeyState {
        /// nil if the key does not exist.
        var current: Version?
        /// The writes with an unknown outcome, which may take effect at any time.
        var unknown: [Version] = []
    }

    private struct Key: Hashable {
        let database: UInt8
        let name: String
    }

    private static let databases: [UInt8] = [0, 2, 3]
    /// For each user and database.
    private static let keyCount: Int = 10
    private static let tenYears: Int = 315_360_000
    /// Members admit writes concurrently and from states that lag, so the data may exceed the limit for a few writes.
    private static let toleratedWrites: Int = 10

    let limit: Int
    private let evictsAllKeys: Bool
    /// One in this many writes sets no TTL. If it is every second one, those keys often fill the memory.
    private let persistentOneIn: UInt64
    private let violations: Violations
    private let coverage: CachingCoverage
    private var keys: [Key: KeyState] = [:]
    private var writeCount: Int = 0
    /// The size of the newest committed state.
    private var datasetBytes: Int = 0
    /// How many calls in a row were acknowledged while the data was more than a tenth above the limit.
    private var writesOverLimit: Int = 0

    init(
        evictsAllKeys: Bool, _ violations: Violations, _ coverage: CachingCoverage,
        _ random: inout SplitMix64
    ) {
        limit = random.number(in: 4000...10_000)
        persistentOneIn = random.one(of: [2, 5, 5])
        self.evictsAllKeys = evictsAllKeys
        self.violations = violations
        self.coverage = coverage
    }

    /// The policy of one incarnation of a member.
    func drawPolicy(_ random: inout SplitMix64) -> EvictionPolicy {
        evictsAllKeys ? .allKeysLRU : random.one(of: [.volatileTTL, .volatileLRU])
    }

    func observeCommitted(_ store: borrowing KVStore) { datasetBytes = store.datasetBytes }

    /// Writes some keys and then reads some. An eviction that one write causes may choose the key of an earlier write.
    func call(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall {
        let database: UInt8 = random.one(of: Self.databases)
        var steps: [(key: Key, written: Version?)] = []
        var commands: [[String]] = []
        let writes: Int = random.number(in: 1...4)
        for position in 0..<writes + 3 {
            let name: String = "\(context.user):\(random.number(in: 1...Self.keyCount))"
            let key: Key = Key(database: database, name: name)
            guard position < writes else {
                steps.append((key, nil))
                commands.append(["GET", name])
                continue
            }
            writeCount += 1
            let value: String =
                "\(writeCount)" + String(repeating: ".", count: random.number(in: 20...200))
            let hasTTL: Bool = !random.isOne(in: persistentOneIn)
            let ttl: [String] = ["EX", "\(Self.tenYears + random.number(in: 0...1000))"]
            steps.append((key, Version(value: value, isEvictable: hasTTL || evictsAllKeys)))
            commands.append(["SET", name, value] + (hasTTL ? ttl : []))
        }
        return ClientCall(database: database, commands: commands) { [self] result in
            for (position, step) in steps.enumerated() {
                let reply: Value? = position < result.replies.count ? result.replies[position] : nil
                if reply?.errorCode == "OOM" { coverage.reach(.outOfMemory) }
                finish(step.key, written: step.written, reply?.outcome ?? .unknown)
            }
            if result.replies.contains(.simpleString("OK")) { checkSize() }
            return nil
        }
    }

    private func finish(_ key: Key, written: Version?, _ outcome: CallResult.Outcome) {
        switch (outcome, written) {
        case (.reply(let reply), nil): check(reply, toReadOf: key)
        case (.reply(.simpleString("OK")), let version?):
            keys[key, default: KeyState()].current = version
        case (.reply(let reply), _?):
            violations.report(
                "answers are those of a store", found: "\(reply) to a SET", expected: "OK")
        case (.unknown, let version?): keys[key, default: KeyState()].unknown.append(version)
        case (.unknown, nil), (.notExecuted, _): break
        }
    }

    private func check(_ reply: Value, toReadOf key: Key) {
        var state: KeyState = keys[key] ?? KeyState()
        defer { keys[key] = state }
        guard reply.text != state.current?.value else { return }
        let subject: String = "key \(key.name) of database \(key.database)"
        if reply == .null {
            coverage.reach(.keyEvicted)
            if state.current?.isEvictable == false, !state.unknown.contains(where: \.isEvictable) {
                violations.report(
                    "eviction removes only keys with a TTL", found: "nil for \(subject)",
                    expected: state.current?.value ?? "nil")
            }
            state.current = nil
        } else if let position = state.unknown.firstIndex(where: { $0.value == reply.text }) {
            state.current = state.unknown.remove(at: position)
        } else {
            violations.report(
                "an evicted or overwritten value never comes back",
                found: "\(reply.outline) for \(subject)", expected: state.current?.value ?? "nil")
        }
    }

    private func checkSize() {
        writesOverLimit = datasetBytes > limit + limit / 10 ? writesOverLimit + 1 : 0
        guard writesOverLimit > Self.toleratedWrites else { return }
        violations.report(
            "the data stays near the memory limit",
            found: "\(datasetBytes) bytes after \(writesOverLimit) writes over the limit",
            expected: "about \(limit) bytes")
    }

    /// Reads all keys through a linearizable read.
    func inspect(_ query: StoreQuery) {
        for key in keys.keys.sorted(by: { ($0.database, $0.name) < ($1.database, $1.name) }) {
            check(query(key.database, ["GET", key.name]), toReadOf: key)
        }
    }
}
