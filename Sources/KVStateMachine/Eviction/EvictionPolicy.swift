// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Which keys a member evicts when a write does not fit under the memory limit. The raw values are Redis' names.
package enum EvictionPolicy: String, Codable, CaseIterable, Sendable {
    case volatileLRU = "volatile-lru"
    case volatileLFU = "volatile-lfu"
    case volatileRandom = "volatile-random"
    case volatileTTL = "volatile-ttl"
    case volatileLRM = "volatile-lrm"
    case allKeysLRU = "allkeys-lru"
    case allKeysLFU = "allkeys-lfu"
    case allKeysRandom = "allkeys-random"
    case allKeysLRM = "allkeys-lrm"
    /// The write is refused.
    case noEviction = "noeviction"

    /// Which keys are evicted first.
    enum Order { case earliestDeadline, leastRecentlyUsed, leastRecentlyWritten, random }

    /// nil if no key is evicted. kvd does not count accesses, so the LFU policies use recency.
    var order: Order? {
        switch self {
        case .volatileLRU, .allKeysLRU, .volatileLFU, .allKeysLFU: .leastRecentlyUsed
        case .volatileLRM, .allKeysLRM: .leastRecentlyWritten
        case .volatileRandom, .allKeysRandom: .random
        case .volatileTTL: .earliestDeadline
        case .noEviction: nil
        }
    }

    /// True if keys without a TTL can be evicted too.
    package var evictsAllKeys: Bool {
        switch self {
        case .allKeysLRU, .allKeysLFU, .allKeysRandom, .allKeysLRM: true
        case .volatileLRU, .volatileLFU, .volatileRandom, .volatileTTL, .volatileLRM, .noEviction:
            false
        }
    }

    /// True if the policy needs to know when keys were read.
    package var usesRecency: Bool { order == .leastRecentlyUsed }

    /// The closest policy that all nodes of a cluster in this machine version know.
    package func known(in version: MachineVersion) -> EvictionPolicy {
        guard version < StoreFeature.allEvictionPolicies.version, self != .noEviction,
            self != .volatileTTL
        else { return self }
        return evictsAllKeys ? .allKeysLRU : .volatileLRU
    }
}
