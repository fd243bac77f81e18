// SPDX-License-Identifier: Apache-2.0

/// The TTL to give a key that is set.
public enum Expiry: Sendable, Equatable {
    /// The key does not expire.
    case never
    /// The key expires this long after the write is applied; 1 ms or more.
    case after(Duration)
    /// The key keeps the TTL that it has.
    case unchanged
}

/// The condition under which a key is set.
public enum SetCondition: Sendable, Equatable {
    /// Set the key unconditionally.
    case always
    /// Set the key only if it does not exist (`NX`).
    case ifAbsent
    /// Set the key only if it exists (`XX`).
    case ifPresent
}

/// The TTL of a key.
public enum TimeToLive: Sendable, Equatable {
    /// The key does not exist.
    case absent
    /// The key does not expire.
    case forever
    /// The key expires in about this time.
    case left(Duration)
}

extension KV {
    /// The condition under which a TTL is changed.
    public enum ExpireCondition: String, Sendable {
        /// Only if there is no TTL yet.
        case ifNone = "NX"
        /// Only if there is a TTL.
        case ifAny = "XX"
        /// Only if the new expiry is later. No TTL counts as the latest.
        case ifLater = "GT"
        /// Only if the new expiry is earlier.
        case ifEarlier = "LT"
    }
}

extension CommandBuilder {
    func expiry(_ expiry: Expiry) -> Self {
        switch expiry {
        case .never: self
        case .after(let time): option("PX", time.wholeMilliseconds)
        case .unchanged: add("KEEPTTL")
        }
    }

    func condition(_ condition: SetCondition) -> Self {
        switch condition {
        case .always: self
        case .ifAbsent: add("NX")
        case .ifPresent: add("XX")
        }
    }

    func condition(_ condition: KV.ExpireCondition?) -> Self {
        condition.map { add($0.rawValue) } ?? self
    }
}
