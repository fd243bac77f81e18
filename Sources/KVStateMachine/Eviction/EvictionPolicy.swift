// SPDX-License-Identifier: Apache-2.0

/// Which keys a member evicts when a write does not fit under the memory limit. The raw values are Redis' names.
package enum EvictionPolicy: String, Codable, CaseIterable, Sendable {
    /// None: the write is refused.
    case noEviction = "noeviction"
    /// Keys with a TTL, those that expire soonest first.
    case volatileTTL = "volatile-ttl"
    /// Keys with a TTL, the least recently used first.
    case volatileLRU = "volatile-lru"
    /// Any keys, the least recently used first.
    case allKeysLRU = "allkeys-lru"

    /// True if the policy needs to know when keys were read.
    package var usesRecency: Bool { self == .volatileLRU || self == .allKeysLRU }
}
