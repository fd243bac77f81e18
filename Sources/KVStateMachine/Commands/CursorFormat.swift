// SPDX-License-Identifier: Apache-2.0

package import Raft

/// How the cursor of `SCAN` encodes a 64-bit position in the order of the keys. The cursor 0 is the start and the end.
///
/// If a short cursor is read as a wide one, it names an earlier position, so the scan repeats keys but skips none. A
/// wide cursor looks like a short one only if a whole page of keys lies in the first 2^-28 of the order.
package enum CursorFormat: Sendable {
    /// The position itself, as before ``StoreFeature/shortCursors``.
    case wide
    /// One more than the top 36 bits of the position. It fits a double, and the 14 digits of Lua's `tostring`.
    case short

    private static var droppedBits: UInt64 { 28 }

    /// The format of a cursor that a client has sent.
    init(of cursor: UInt64) {
        self = cursor > 0 && cursor <= 1 << (64 - Self.droppedBits) ? .short : .wide
    }

    func cursor(at position: UInt64) -> UInt64 {
        self == .wide ? position : position >> Self.droppedBits + 1
    }

    /// The lowest position that maps to `cursor`.
    func position(of cursor: UInt64) -> UInt64 {
        self == .wide ? cursor : (cursor &- 1) << Self.droppedBits
    }
}

/// The formats of the cursors in one call of `SCAN`.
struct CursorFormats {
    let request: CursorFormat
    let reply: CursorFormat

    init(of cursor: UInt64, _ call: CommandCall, in keyspace: borrowing Keyspace) {
        request = keyspace.semantics(of: call).has(.shortCursors) ? CursorFormat(of: cursor) : .wide
        let isActive: Bool =
            keyspace.semantics.has(.shortCursors)
            || !call.isLogged && Semantics(keyspace.clock.reportedVersion).has(.shortCursors)
        // A group can be upgraded before the nodes that route by its cursors. So those nodes choose the format.
        let isRouted: Bool = keyspace.sharding != nil && keyspace.number == 0 && call.turn == 0
        reply = isActive && !isRouted ? .short : request
    }
}

extension KVStore {
    /// Tells reads which machine version is active. The store itself learns that only from its next command.
    package func report(activeVersion: MachineVersion) {
        clock.reportedVersion = activeVersion
        // A command that has paused keeps its rules.
        if begun == nil { search.followRules(of: max(version, activeVersion), in: databases.first) }
    }
}
