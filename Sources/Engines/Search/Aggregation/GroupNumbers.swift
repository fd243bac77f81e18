// SPDX-License-Identifier: Apache-2.0

/// Finds the groups of a ``Pipeline`` by their keys. It has many dictionaries, so that it never rehashes all keys at once.
struct GroupNumbers {
    /// Only looked up.
    private var tables: [UInt8: [[Value]: Int]] = [:]

    subscript(keys: [Value]) -> Int? {
        get { tables[Self.table(of: keys)]?[keys] }
        set { tables[Self.table(of: keys), default: [:]][keys] = newValue }
    }

    private static func table(of keys: [Value]) -> UInt8 {
        let hash: KeyedHash = KeyedHash(secret: 0)
        let digest: UInt64 = keys.reduce(0) { state, key in
            if case .text(let text) = key { return text.withRaw { hash($0, after: state) } }
            return hash(key.typedNumber?.orderKey ?? 0, after: state)
        }
        return UInt8(digest >> 56)
    }
}
