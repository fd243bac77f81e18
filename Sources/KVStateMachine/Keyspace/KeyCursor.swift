// SPDX-License-Identifier: Apache-2.0

/// The position of an iteration over all keys of a database, in the hash order of `KeyPlace`.
package struct KeyCursor {
    private var place: KeyPlace = KeyPlace(rawValue: 0)
    private var secret: PlaceSecret = .none

    /// Creates a cursor that is before the first key.
    package init() {}

    /// True if the iteration has already passed the position of `key`.
    package func hasPassed(_ key: [UInt8]) -> Bool {
        key.withView { secret.place(of: Key($0)) } < place
    }

    /// Passes the current state of the next keys to `body`, until it returns false.
    /// - Parameter prefix: Values are included only for the keys with this prefix.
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
                // Never stop between keys with the same place, because the cursor could not resume there.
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
