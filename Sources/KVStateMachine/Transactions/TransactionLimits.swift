// SPDX-License-Identifier: Apache-2.0

/// The limits of a transaction across groups. They are replicated behavior.
package enum TransactionLimits {
    /// The bytes of stored values that go to the home, and those that come back.
    static var shippedBytes: Int { 4 << 20 }
    static var commandBytes: Int { 16 << 20 }
    /// The bytes of the calls that participants repeat, and those of a ``BulkCommand``.
    static var replayedBytes: Int { 48 << 20 }
    static var keyCount: Int { 1 << 16 }
    static var keyBytes: Int { 4 << 20 }
    /// The bytes of the home's own strings and small collections that a ``Workspace`` copies.
    static var copiedBytes: Int { 64 << 20 }
    /// The bytes of all open transactions of a group.
    static var openBytes: Int { 64 << 20 }
    /// A larger value is shipped only if the home asks for it.
    static var standInBytes: Int { 32 << 10 }
    /// The size above which a collection is not shipped in the first rounds, unless the home asks for it.
    static var smallCollectionBytes: Int { 512 }
    /// The undeclared keys of other groups that scripts may use. Each costs another attempt.
    package static var undeclaredKeys: Int { 8 }
}

extension KVError {
    package static let shipsTooMuch: KVError = .acrossGroups(
        "copy at most \(TransactionLimits.shippedBytes) bytes of values between them")
    static let replaysTooMuch: KVError = .acrossGroups(
        "send at most \(TransactionLimits.replayedBytes) bytes of commands to them")
    static let copiesTooMuch: KVError = .acrossGroups(
        "use at most \(TransactionLimits.copiedBytes) bytes of strings in the group of its first key"
    )
    static let transactionTooLarge: KVError = .acrossGroups(
        "have at most \(TransactionLimits.commandBytes) bytes")
    static let tooManyTransactionKeys: KVError = .acrossGroups(
        "name at most \(TransactionLimits.keyCount) keys, of \(TransactionLimits.keyBytes) bytes in total"
    )
    static let allKeysInScript: KVError = KVError(
        limit: "ERR a script with keys in several slots cannot list, count or flush all keys")
    package static let tooManyUndeclaredKeys: KVError = KVError(
        limit:
            "ERR the script uses more than \(TransactionLimits.undeclaredKeys) undeclared keys in other groups: declare them, or give all keys the same hash tag; not executed"
    )
    static let undeclaredKey: KVError = KVError(
        limit:
            "ERR Script attempted to access a key outside the slots of its declared keys: declare the key, or give it the hash tag of a declared key"
    )
    static let patternAcrossGroups: KVError = KVError(
        limit:
            "ERR SORT with BY or GET patterns cannot run across groups: give all keys the same hash tag; not executed"
    )
    static let tooManyOpenTransactions: KVError = KVError(
        limit:
            "BUSY a group has \(TransactionLimits.openBytes) bytes of open transactions: retry later; not executed"
    )
    package static let transactionReplyLost: KVError = KVError(
        "REPLYGONE the transaction was applied, but its reply was too long to keep: do not repeat the write"
    )

    private static func acrossGroups(_ limit: String) -> KVError {
        KVError(
            "TOOLARGE a command across groups may \(limit): use less data at once, or keep its keys in one group with a hash tag or kvcli database move; not executed"
        )
    }
}
