// SPDX-License-Identifier: Apache-2.0

/// The position of a walk over all keys of a database, in the order of their places.
package struct KeyCursor {
    private var place: KeyPlace = KeyPlace(rawValue: 0)
    private var secret: PlaceSecret = .none

    /// Before all keys.
    package init() {}

    /// Whether a key comes before those that are still to be shown.
    package func hasPassed(_ key: [UInt8]) -> Bool {
        key.withView { secret.place(of: Key($0)) } < place
    }

    /// Shows the next keys as they are, until `body` returns false.
    /// - Parameter prefix: Only the keys that begin with it come with their values.
    /// - Returns: Where to continue; nil after the last key.
    package func showKeys(
        of store: borrowing KVStore, in database: UInt8, prefix: [UInt8] = [],
        _ body: (Change) -> Bool
    ) -> KeyCursor? {
        store.databases.read(database) { keyspace in
            var next: KeyCursor?
            var last: KeyPlace?
            var isEnough: Bool = false
            keyspace.visitEntries(from: place) { place, entry in
                // Keys at the same place come together.
                if isEnough, place != last {
                    next = KeyCursor()
                    next?.place = place
                    next?.secret = keyspace.secret
                    return false
                }
                last = place
                guard !entry.isDue(at: keyspace.now) else { return true }
                let hasValue: Bool = unsafe entry.key.buffer.starts(with: prefix)
                isEnough = !body(Change(entry, in: database, hasValue: hasValue))
                return true
            }
            return next
        }
    }
}
