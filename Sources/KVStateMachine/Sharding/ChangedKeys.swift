// SPDX-License-Identifier: Apache-2.0

/// Owns the locations of the keys that have changed in a database since a ``SlotExport`` has sent them.
final class ChangedKeys: WriteObserver {
    /// True once the database has been flushed or swapped.
    private(set) var wereAllReplaced: Bool = false
    /// Where the first pass continues; nil once it has ended. Keys from here on have not been sent yet.
    var unsent: SlotExport.Location? = SlotExport.Location(slot: 0, position: 0)
    /// Kept in order, because sorting millions of them at once would stall the group.
    private var locations: SlotIndex = SlotIndex()
    private let database: UInt8
    private let secret: PlaceSecret

    init(in database: UInt8, _ secret: PlaceSecret) {
        (self.database, self.secret) = (database, secret)
    }

    /// Returns the locations, and forgets them.
    func take() -> SlotIndex { exchange(&locations, with: SlotIndex()) }

    func willChange(_ key: ByteView, from _: Entry?, in database: UInt8, _: WriteCause) -> Bool {
        guard database == self.database else { return false }
        let location: SlotExport.Location = SlotExport.Location(
            slot: key.slot, position: secret.place(of: Key(key)).position)
        if unsent.map({ location < $0 }) ?? true {
            locations.include(location.position, in: location.slot)
        }
        return false
    }

    func didChange(_: ByteView, to _: Entry?, in _: UInt8, _: WriteCause) {}

    func willReplaceKeys(of keyspace: borrowing Keyspace) {
        if keyspace.number == database { wereAllReplaced = true }
    }

    func didReplaceKeys(of _: borrowing Keyspace) {}
}
