// SPDX-License-Identifier: Apache-2.0

internal import Raft

// A gateway admits a command based on its length. A command that can add more data than its length is checked when it
// is applied. All members must reject the same commands, so that check uses a limit that is recorded in the log.
enum DataLimitCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .storeWrite(
            312, "kv.datalimit", -2, [.admin, .noscript], .server, since: "1.0.0",
            "Record a limit on data in bytes, or 0 for none: bytes [member|ENTRY]", syntax: "",
            keys: .none,
            from: .dataLimit
        ) { store, call throws(KVError) in
            let bytes = Int(max(0, try call.integer()))
            // Up to machine version 8 there is one limit, and the latest command wins.
            guard !call.isEmpty else {
                store.limits.data = bytes
                return .ok
            }
            var rest: CommandCall = call
            if !store.semantics.lacks(.nodeMemory), rest.next().matches("ENTRY"), rest.isEmpty {
                store.limits.entry = (store.index, bytes)
                return .ok
            }
            guard let member = MemberID(UInt64(clamping: try call.integer())), call.isEmpty else {
                throw .syntax
            }
            store.limits.members.data[member] = bytes
            store.limits.data = store.limits.members.data.smallest() ?? 0
            return .ok
        }.ofMembers.withOptions(from: .memberLimits)
    ]
}

/// The limits on memory that the log has recorded.
struct DataLimits {
    /// The limit on data in bytes; 0 for no limit. With ``StoreFeature/memberLimits``, it is the smallest limit of any
    /// member.
    var data: Int = 0
    var members: MemberLimits = MemberLimits()
    /// The limit that the free memory of the group's nodes allowed when an entry was proposed.
    /// It applies only to that entry, so it is not part of the state.
    var entry: (index: LogIndex, bytes: Int) = (.zero, .max)
    /// The number of bytes beyond ``data`` up to which commands still start.
    ///
    /// It lets an admitted transaction or script finish. It is the same on all members, and never changes. Tests use
    /// less.
    var margin: Int = 64 << 20
    /// True while a group runs its part of a transaction that is certain to commit. It is not part of the state.
    ///
    /// The part has passed its trial, but other clients may since have added data, published messages or lowered a
    /// setting. Every limit that depends on more than the locked keys must let the part through.
    var areLifted: Bool = false

    /// The contribution to the state hash.
    var digest: UInt64 {
        UInt64(truncatingIfNeeded: data) &* 0x9E37_79B9_7F4A_7C15 &+ members.digest
    }

    /// Whether a command must not begin, because there is too much data and no gateway could tell how much it adds.
    ///
    /// A script itself runs, because it may be about to free memory.
    @inline(never)
    func refuses(_ call: CommandCall, in databases: borrowing Databases) -> Bool {
        let command: CommandID = call.command
        let isUnmeasured: Bool =
            command.expands ? !command.isScript : call.turn > 0 && command.makesDataGrow
        guard isUnmeasured, !areLifted else { return false }
        let limit: Int = entry.index == databases.first.clock.index ? min(data, entry.bytes) : data
        let size: Int = databases.datasetBytes - margin
        return size > limit && size - Self.exemptBytes(in: databases).data > limit
    }

    /// Staged keys still count in the group that they come from.
    private static func exemptBytes(in databases: borrowing Databases) -> (data: Int, keys: Int) {
        guard !databases.first.semantics.lacks(.nodeMemory) else { return (0, 0) }
        return databases.read(Databases.staging) { ($0.shards.datasetBytes, $0.shards.keyBytes) }
    }

    /// True if a script must not add keys, because the keys far exceed a member's memory limit for keys.
    func refusesKeys(in databases: borrowing Databases) -> Bool {
        guard let limit = members.keys.smallest() else { return false }
        let size: Int = databases.sum { $0.shards.keyBytes } - Self.exemptBytes(in: databases).keys
        return size - margin / 4 > limit
    }
}

extension KVStore {
    /// See ``DataLimits/data``.
    package var dataLimit: Int { limits.data }
    /// The limits of each member.
    package var memberLimits: MemberLimits { limits.members }
}
