// SPDX-License-Identifier: Apache-2.0

/// What a ``Workspace`` records about one of its keys.
final class WorkspaceKey {
    let key: DatabaseKey
    /// The index of its participant; nil for a key of the home.
    let participant: Int?
    /// Its state digest before the commands; nil if it did not exist.
    var digest: UInt64?
    var events: [KeyResult.Event] = []
    var remote: RemoteKey?
    /// All writes to a shipped value; nil if its group could not repeat them.
    ///
    /// They are sent back in place of the value if the value has grown too much.
    var journal: [KVCommand]?
    // Without a ``CallRound``:
    var standIn: StandIn?
    var isTrimmed: Bool = false
    var replays: [KVCommand] = []

    init(_ key: DatabaseKey, of participant: Int?) {
        (self.key, self.participant) = (key, participant)
    }

    /// False while the workspace has only a stand-in.
    var hasValue: Bool { standIn == nil && remote?.isReplaced != false }

    /// The commands that give the key's group the new value; nil if the value is to be shipped.
    func journal(inPlaceOf valueBytes: Int, freeBytes: Int) -> [KVCommand]? {
        guard let journal,
            valueBytes > freeBytes
                || valueBytes
                    > max(TransactionLimits.standInBytes, journal.reduce(0) { $0 + $1.byteCount })
        else { return nil }
        guard digest == nil else { return journal }
        // The group may still store a key that has expired by its own clock, but not by the home's.
        return [
            KVCommand(own: "del", key.name).withCall(at: 0) {
                KVCommand($0.moved(to: key.database))
            }
        ] + journal
    }
}
