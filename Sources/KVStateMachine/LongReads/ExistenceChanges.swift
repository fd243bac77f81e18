// SPDX-License-Identifier: Apache-2.0

/// Records the keys that are created or removed ahead of a walk over one database.
final class ExistenceChanges: WriteObserver {
    /// Where the walk continues; nil at its end.
    var cursor: KeyPlace?
    /// The keys that existed at the start, and that the walk will miss or skip.
    var removed: [[UInt8]] = []
    private(set) var byteCount: Int = 0
    /// False once the database has been replaced, or too many keys have changed.
    private(set) var isComplete: Bool = true
    /// The keys whose existence has changed. The set is never iterated, so its order does not matter.
    private var keys: Set<[UInt8]> = []
    private let database: UInt8
    private let start: Int64
    private let secret: PlaceSecret

    private static var maximumBytes: Int { 32 << 20 }

    init(in database: UInt8, since start: Int64, _ secret: PlaceSecret, from cursor: KeyPlace?) {
        (self.database, self.start, self.secret, self.cursor) = (database, start, secret, cursor)
    }

    /// True if the walk has to skip the key.
    func contains(_ key: ByteView) -> Bool { !keys.isEmpty && keys.contains(key.bytes) }

    func willChange(_ key: ByteView, from entry: Entry?, in database: UInt8, _ cause: WriteCause)
        -> Bool
    {
        guard isAhead(key, in: database) else { return false }
        guard entry?.isDue(at: start) != false else { return true }
        _ = insert(key)
        return false
    }

    func didChange(_ key: ByteView, to entry: Entry?, in database: UInt8, _ cause: WriteCause) {
        guard entry?.isDue(at: start) != false, isAhead(key, in: database), insert(key) else {
            return
        }
        removed.append(key.bytes)
    }

    func willReplaceKeys(of keyspace: borrowing Keyspace) {
        if keyspace.number == database { isComplete = false }
    }

    func didReplaceKeys(of keyspace: borrowing Keyspace) {}

    private func isAhead(_ key: ByteView, in database: UInt8) -> Bool {
        guard isComplete, database == self.database, let cursor else { return false }
        return secret.place(of: Key(key)) >= cursor
    }

    /// - Returns: False if the key has been recorded before.
    private func insert(_ key: ByteView) -> Bool {
        guard keys.insert(key.bytes).inserted else { return false }
        byteCount += 2 * key.count + 96
        if byteCount > Self.maximumBytes { isComplete = false }
        return true
    }
}
