// SPDX-License-Identifier: Apache-2.0

/// What a limit on memory counts. The names are part of the protocol between nodes.
package enum MemoryKind: Codable, CaseIterable, Sendable {
    /// ``KVStore/datasetBytes``, for `--max-memory`.
    case data
    /// ``KVStore/keyBytes``, for `--resident-memory`.
    case keys
}

/// Keys that a member has chosen for eviction, the best first. It stays valid when the store changes.
package struct VictimList {
    package struct Victim {
        /// The lowest is evicted first.
        package let rank: Int64
        /// The memory that its eviction frees.
        package let bytes: Int
        let key: DatabaseKey
        let revision: UInt64
    }

    let policy: EvictionPolicy
    package internal(set) var victims: [Victim] = []
    /// True if the policy allows further keys to be evicted.
    package internal(set) var hasMore: Bool = false

    /// The command that evicts the first victims, unless they have changed; nil if there is none.
    package func command(evicting count: Int) -> KVCommand? {
        var words: [[UInt8]] = ["kv.evict", policy.evictsAllKeys ? "ANY" : "VOLATILE"].map {
            Array($0.utf8)
        }
        for victim in victims.prefix(max(0, count)) {
            words += [
                Array(String(victim.key.database).utf8), victim.key.name,
                Array(String(victim.revision).utf8),
            ]
        }
        return try? KVCommand(words)
    }
}
