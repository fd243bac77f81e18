// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// Writes large values with TTLs under a memory limit, and checks the evictions that the groups commit.
///
/// The other workloads check that no key without a TTL is evicted.
final class CacheWorkload: FeatureClient {
    /// Each node's `--max-memory`.
    static var memoryLimit: Int { 192 << 10 }
    private static var valueBytes: Int { 1500 }

    /// The keys: either far more than fit, or about half of that. Some runs have them all in one slot.
    private lazy var keys: [String] = {
        let count: Int = Self.memoryLimit / Self.valueBytes
        let tag: String = random.isOne(in: 2) ? "" : random.one(of: ShardedWorkloads.tags)
        return (0..<random.one(of: [count / 2, 3 * count, 3 * count])).map { "cached:\($0)\(tag)" }
    }()
    private var values: [String: PossibleValues] = [:]
    private var lastValue: Int = 0
    /// For each group: its data without staged keys, and its evicted keys. Only looked up and summed.
    private var usage: [GroupNumber: (bytes: Int, evicted: Int)] = [:]
    private var peakOfCluster: Int = 0

    override func beginRound() {
        lastValue += 1
        let value: String = "\(lastValue)"
        let read: String = random.one(of: keys)
        let first: Int = random.number(in: 0...keys.count - 4)
        let written: ArraySlice<String> = keys[first..<first + 4]
        // Only the second half of the keys is in the other database, so that the data hardly grows.
        let database: UInt8 = first >= keys.count / 2 ? otherDatabase : 0
        let padding: String = String(repeating: " ", count: Self.valueBytes)
        send(
            [["GET", read]] + written.map { ["SET", $0, value + padding, "EX", "3600"] },
            in: database, on: connect()
        ) { [unowned self] result in
            if case .bulk(let bytes)? = result.replies.first {
                check(
                    String(decoding: bytes.dropLast(Self.valueBytes), as: UTF8.self),
                    of: "\(read) in database \(database)")
            }
            for (position, key) in zip(1..., written) {
                values["\(key) in database \(database)", default: PossibleValues()].record(
                    value, result.outcome(at: position))
            }
        }
    }

    private func check(_ value: String, of key: String) {
        guard values[key]?.allows(value) != true else { return }
        cluster.violations.report(
            "a value that was overwritten never comes back", found: "\(value) for \(key)",
            expected: "nil or \(values[key]?.acknowledged ?? "nil")")
    }

    override func observe(_ store: borrowing KVStore, of group: GroupNumber) {
        let new: KVStore.Statistics = store.statistics
        let old: (bytes: Int, evicted: Int) = usage[group] ?? (0, 0)
        usage[group] = (new.datasetBytes - store.stagedBytes.data, new.evicted)
        peakOfCluster = max(peakOfCluster, usage.values.reduce(0) { $0 + $1.bytes })
        guard new.evicted > old.evicted else { return }
        cluster.findings.exercise(.eviction)
        if cluster.groups.map?.move(involving: group) != nil {
            cluster.findings.reach(.evictionDuringMove)
        }
        // Eviction starts a little below the limit.
        let room: Int = Self.memoryLimit / 10 * 8
        guard peakOfCluster < room else { return }
        cluster.violations.report(
            "data that has fitted is not evicted while its node has room",
            found:
                "group \(group) evicts at \(old.bytes) bytes; the cluster never had more than \(peakOfCluster)",
            expected: "no eviction below \(Self.memoryLimit) bytes")
    }
}
