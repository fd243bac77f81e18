// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// Which slots a command uses, and so where a sharded cluster runs it.
package enum SlotUse: Equatable {
    /// It names no key.
    case none
    case slot(UInt16)
    /// It reads all keys of database 0: `DBSIZE`, `KEYS`, `SCAN` or `RANDOMKEY`.
    case readsAll
    /// `FLUSHALL`, or `FLUSHDB` in database 0.
    case flushes
    /// `MOVE`, `SWAPDB`, or `COPY` to another database.
    case severalDatabases
    /// A sharded cluster cannot run it.
    case refused(KVError)

    /// How the slots of a command are determined.
    enum Rule: Sendable {
        /// From its keys.
        case keys
        /// From its first argument, which is not a key.
        case firstArgument
        case readsAll, flushes
        /// From the keys and the databases that these commands name.
        case move, swap, copy
        /// From its keys. In database 0, the closure gets the arguments and that result, and may refuse with an error.
        case checked(@Sendable ([ByteView], SlotUse) -> KVError?)
    }

    /// - Parameters:
    ///   - count: How many words the command has, its name included.
    ///   - argument: Gives the word at an index from 1 on.
    @inline(__always)
    package init(of command: CommandID, count: Int, argument: (Int) -> UnsafeRawBufferPointer) {
        if command.spec.hasOnlyFirstKey, count > 1, case .keys = command.spec.routing {
            self = .slot(unsafe ByteView(argument(1)).slot(in: command.database))
        } else if command.database != 0,
            command.isScript || count > 1 && command.spec.keys.areIndependent
        {
            self = .slot(DatabaseSlot.of(command.database))
        } else if count > 16, command.spec.keys.areIndependent,
            unsafe KeySlot.of(argument(1)) != KeySlot.of(argument(1 + command.spec.keys.step))
        {
            self = .refused(.crossSlot)
        } else {
            self.init(of: command, (1..<max(1, count)).map { unsafe ByteView(argument($0)) })
        }
    }

    init(of call: CommandCall) {
        var rest: CommandCall = call
        rest.position = 0

        guard call.command.kind != .transaction else {
            self = .none
            while !rest.isEmpty, self == .none {
                switch rest.item() {
                case .watched(let key, let database, _): self = .slot(key.bytes.slot(in: database))
                case .command(let item): self = SlotUse(of: item)
                }
            }
            return
        }
        var arguments: [ByteView] = []
        while !rest.isEmpty { arguments.append(rest.next()) }
        self.init(of: call.command, arguments)
    }

    private init(of command: CommandID, _ arguments: [ByteView]) {
        let keys: [ByteView] = command.keyUses(in: arguments).map { arguments[$0.place - 1] }
        self.init(slots: keys.map { $0.slot(in: command.database) })
        let own: SlotUse? = command.database == 0 ? nil : .slot(DatabaseSlot.of(command.database))
        switch command.spec.routing {
        case .keys: if let own, command.isScript { self = own }
        case .firstArgument: self.init(slots: arguments.prefix(1).map(\.slot))
        case .readsAll: self = command.spec.usesIndexes ? .readsAll : own ?? .readsAll
        case .flushes: self = command.flushesAllDatabases ? .flushes : own ?? .flushes
        case .move, .swap: self = .severalDatabases
        case .copy:
            if command.namedDatabases(in: arguments).contains(where: { $0 != command.database }) {
                self = .severalDatabases
            }
        case .checked(let check):
            if own == nil, let error = check(arguments, self) { self = .refused(error) }
        }
    }

    /// The use of keys with these slots.
    package init(slots: [UInt16]) {
        self =
            if let first = slots.first {
                slots.allSatisfy { $0 == first } ? .slot(first) : .refused(.crossSlot)
            } else { .none }
    }

}

extension CommandID {
    var flushesAllDatabases: Bool { name == "flushall" }

    /// The valid databases among the arguments of `MOVE`, `SWAPDB` or `COPY`.
    func namedDatabases(in arguments: [ByteView]) -> [UInt8] {
        let words: [ByteView] =
            switch spec.routing {
            case .move: Array(arguments.dropFirst())
            case .swap: arguments
            case .copy:
                zip(arguments, arguments.dropFirst()).dropFirst(2).filter { $0.0.matches("DB") }
                    .map(\.1)
            case .keys, .firstArgument, .readsAll, .flushes, .checked: []
            }
        return words.compactMap { IntegerText.parse($0).flatMap(UInt8.init(exactly:)) }.filter {
            $0 < KVStore.databaseCount
        }
    }
}

extension KVError {
    package static let crossSlot: KVError = KVError(
        limit: "CROSSSLOT Keys in request don't hash to the same slot")
    /// Before ``StoreFeature/shardedDatabases``.
    package static let onlyDatabase0: KVError = KVError(
        limit: "ERR a sharded cluster has only database 0")
    /// For a command that was admitted just before the cluster became sharded.
    package static let notRouted: KVError = KVError(
        "TRYAGAIN the cluster has become sharded: reconnect and retry; not executed")
    static let sortPattern: KVError = KVError(
        limit:
            "ERR in a sharded cluster, the BY and GET patterns of SORT need the hash tag of the sorted key"
    )
    static let foreignKeyInScript: KVError = KVError(
        limit:
            "ERR Script attempted to access a key outside the slot of its declared keys: declare a key, and give all keys the same hash tag"
    )
    static let otherDatabaseInScript: KVError = KVError(
        limit: "ERR in a sharded cluster, a script can use only the database in which it was called"
    )
    static let database0InScript: KVError = KVError(
        limit:
            "ERR a script cannot list or count the keys of database 0, which is sharded: use one of the databases 1 to 15"
    )
    static let flushInScript: KVError = KVError(
        limit: "ERR scripts cannot flush a sharded cluster")
    package static let noSession: KVError = KVError(
        "NOSESSION the session is unknown, expired or closed: open a new one with KV.SESSION NEW; not executed"
    )
    static let tokenMismatch: KVError = KVError(
        "IDEMMISMATCH the idempotency token was already used for a different command: use a new token for each command; not executed"
    )
    static let retryRecordsFull: KVError = KVError(
        limit: "BUSY this group's table of retry records is full: retry later; not executed")
    static let acknowledged: KVError = KVError(
        "ACKNOWLEDGED this sequence number was already acknowledged and its reply discarded: use a higher number for a new write; not executed again"
    )
    static let recordExpired: KVError = KVError(
        "INDOUBT the session's replies were dropped after 10 idle minutes: an earlier attempt of this write may have taken effect, so check its result"
    )
    static let outOfWindow: KVError = KVError(
        "OUTOFWINDOW the sequence number is more than 1024 past the last acknowledged one: acknowledge earlier replies with ACK; not executed"
    )

    static func replyNotKept(at index: UInt64) -> KVError {
        KVError(
            "REPLYGONE applied at revision \(index), but the reply was too long to keep: do not repeat the write"
        )
    }
}
