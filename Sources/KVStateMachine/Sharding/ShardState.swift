// SPDX-License-Identifier: Apache-2.0

package import Raft

/// A group's own record of its slots and of its moves. The names of the properties are part of the snapshot format.
package struct GroupSlots: Codable, Equatable, Sendable {
    /// The latest move of which the group is the source.
    package struct Outgoing: Codable, Equatable, Sendable {
        package enum Stage: Codable, Equatable, Sendable {
            case copying
            /// The slots are neither read nor written.
            case frozen
            /// The slots belong to the target, whether or not it knows yet.
            case released(Handover)
            case aborted(wasFrozen: Bool)
        }

        package let id: UInt32
        package let slots: SlotRange
        package var stage: Stage
    }

    /// The latest move of which the group is the target.
    package struct Incoming: Codable, Equatable, Sendable {
        package enum Stage: Codable, Equatable, Sendable { case receiving, ready, owned, discarded }

        package let id: UInt32
        package var stage: Stage = .receiving
        var chunkCount: Int = 0
        /// The database whose keys are staged; nil for database 0.
        var database: UInt8?

        /// True while the group holds keys that it does not serve.
        package var isOpen: Bool { stage == .receiving || stage == .ready }
    }

    package let group: GroupNumber
    /// The slots of other groups belong to ``GroupNumber/elsewhere``.
    package var owners: SlotOwners
    package var outgoing: Outgoing?
    package var incoming: Incoming?
    /// The log entry that has last released slots; 0 if none has.
    package var lastRelease: UInt64 = 0
    /// Set while a backup fixes its point in time.
    package var barrier: BackupBarrier?
    /// The epoch of the latest ``GroupAdoption``; nil if there was none.
    package var adoptedAt: UInt32?
    /// True from the promotion of a standby that has sharded itself to the end of the next entry with commands, when the
    /// member hands over its cached outputs. Otherwise nil.
    var lacksRetryRecords: Bool?
    /// Set only in a snapshot that has a ``TransactionTable``.
    var hasTransactions: Bool?

    var frozen: SlotRange? { outgoing?.stage == .frozen ? outgoing?.slots : nil }

    /// True if the group currently serves reads and writes for a slot, regardless of the epoch.
    package func serves(_ slot: UInt16) -> Bool {
        owners[slot].group == group && frozen?.contains(slot) != true
    }

    package func serves(_ route: SlotRoute) -> Bool {
        guard route.slot != SlotRoute.wholeGroup else {
            return frozen?.database != 0 && owners.digest(of: group) == route.epoch
        }
        let run: SlotOwners.Run = owners[route.slot]
        return run.group == group && run.epoch == route.epoch
            && frozen?.contains(route.slot) != true
    }
}

/// Makes a group's replicas withhold their replies until the snapshots of all groups have begun.
package struct BackupBarrier: Codable, Equatable, Sendable {
    package let id: UInt64
    /// The timeout after which each replica resumes replying on its own.
    package let milliseconds: UInt16

    package init(id: UInt64, milliseconds: UInt16) {
        self.id = id
        self.milliseconds = milliseconds
    }
}

/// What the target of a move has to know besides the keys.
package struct Handover: Codable, Equatable, Sendable {
    package let source: GroupNumber
    package let slots: SlotRange
    /// The source's time at the release.
    let time: Int64
    /// The source's latest revision, above which the target's revisions must be.
    let revision: UInt64
    /// The entry of the source's log that released the slots.
    package internal(set) var logIndex: UInt64
    /// ``Keyspace/swappedAt`` of the source. For hash slots, it is nil if database 0 was never swapped.
    var swappedAt: UInt64?
    /// The source's ``ClockSetting/offset``; nil for 0.
    var offset: Int64?
    /// The source's ``KVStore/latestScriptTime``; nil for 0.
    var scriptTime: Int64?
}

/// The additional state that a store has once it is part of a sharded cluster.
final class ShardState {
    var slots: GroupSlots {
        didSet { (slotChanges, frozenDatabase) = (slotChanges + 1, slots.frozen?.database ?? 0) }
    }
    /// The cluster map; nil except in the directory.
    var map: ClusterMap?
    var retries: RetryRecords = RetryRecords()
    let transactions: TransactionTable = TransactionTable()
    /// The version of the users and functions; see ``Definitions``.
    var definitionsVersion: UInt64 = 0
    /// The number of `SCRIPT FLUSH` commands in the directory.
    var scriptFlushes: UInt64 = 0
    /// The received bytes of an incomplete record of the incoming move.
    var partialRecord: [UInt8] = []
    /// The retry records of the incoming move, encoded.
    var incomingRetries: [UInt8] = []
    /// A running checksum of the commands that have changed `slots` or `map`. It stands for them in the state hash.
    private var history: UInt64 = 0

    // The rest is not part of the state.

    /// The client's command that is running.
    var running: (route: SlotRoute, identity: RetryIdentity, digest: UInt64)?
    /// The slots that the running command's scripts may use, if the command has keys in several slots.
    var scriptSlots: Set<UInt16>?
    /// Set while the commands of a transaction across groups run on copies.
    var workspace: Workspace?
    /// True while the group runs its part of a transaction across groups.
    var isRunningPart: Bool = false
    /// The term of the newest entry with a command.
    var term: Term = .zero
    var slotChanges: Int = 0
    /// The database that a move has frozen, and in which nothing expires; 0 for none.
    private(set) var frozenDatabase: UInt8 = 0
    var mapChanges: Int = 0
    /// True from the command that enables sharding to the end of its entry. A standby's own entries do not clear it;
    /// see ``awaitRetryRecordsAfterPromotion()``.
    var awaitsCachedOutputs: Bool = false
    /// The checksum of the users and functions that ``definitionsVersion`` belongs to.
    var definitionsDigest: UInt64 = 0

    init(_ slots: GroupSlots) { self.slots = slots }

    /// True if the group serves the route's slots, and the request was not authorized against an outdated user table.
    @inline(__always)
    func serves(_ route: SlotRoute) -> Bool {
        slots.serves(route) && !route.definitions.isOlder(than: definitionsVersion)
    }

    /// The slots that take no new locks, because their move has had to wait for some.
    var drainingSlots: SlotRange? {
        slots.outgoing.flatMap {
            $0.id == transactions.drainingMove && $0.stage == .copying ? $0.slots : nil
        }
    }

    func record(_ bytes: ByteView) {
        history = ValueDigest.folded(
            history ^ 0x8EBC_6AF0_9C88_C6E3, ValueDigest(bytes).rawValue ^ 0x5899_65CC_7537_4CC3)
    }

    /// Records in the state that a directory which was sharded as a standby still needs the member's cached outputs.
    ///
    /// A standby is not offered them, and ``awaitsCachedOutputs`` does not survive a restore. Such a directory has no
    /// history, because no logged command has enabled sharding in it.
    func awaitRetryRecordsAfterPromotion() {
        guard slots.group == .directory, history == 0 else { return }
        (awaitsCachedOutputs, slots.lacksRetryRecords) = (false, true)
        Array("promotion".utf8).withView { record($0) }
    }

    var digest: UInt64 {
        let counts: UInt64 =
            definitionsVersion &* 0x9E37_79B9_7F4A_7C15 &+ scriptFlushes &* 0xBF58_476D_1CE4_E5B9
        return history &+ retries.digest &+ counts &+ UInt64(partialRecord.count)
            &+ transactions.history
    }

    /// Writes `slots` and `map` as CBOR, each after its length in 4 bytes, and then the other properties in order.
    /// The transactions come last, if there have been any.
    func write(to writer: inout ByteWriter) {
        var slots: GroupSlots = slots
        if transactions.history != 0 { slots.hasTransactions = true }
        writer.write(counted: [UInt8].encoding(slots))
        writer.write(counted: map.map { [UInt8].encoding($0) } ?? [])
        retries.write(to: &writer)
        writer.write(definitionsVersion)
        writer.write(scriptFlushes)
        writer.write(counted: partialRecord)
        writer.write(counted: incomingRetries)
        writer.write(history)
        if slots.hasTransactions == true { transactions.write(to: &writer) }
    }

    init(restoring reader: inout ByteReader) throws(DecodingFailure) {
        (slots, map) = try Self.readSlotsAndMap(from: &reader)
        retries = try RetryRecords(from: &reader)
        definitionsVersion = try reader.read()
        scriptFlushes = try reader.read()
        partialRecord = try reader.readCounted()
        incomingRetries = try reader.readCounted()
        history = try reader.read()
        frozenDatabase = slots.frozen?.database ?? 0
        if slots.hasTransactions.take() == true { try transactions.restore(from: &reader) }
    }

    /// Reads the start of what ``write(to:)`` has written.
    static func readSlotsAndMap(from reader: inout ByteReader) throws(DecodingFailure) -> (
        GroupSlots, ClusterMap?
    ) {
        let start: Int = reader.position
        let slots: GroupSlots = try reader.readCounted().decoded()
        let encodedMap: [UInt8] = try reader.readCounted()
        let map: ClusterMap? = encodedMap.isEmpty ? nil : try encodedMap.decoded() as ClusterMap
        guard slots.owners.isSound, map?.owners.isSound ?? true, map?.goal.isSound ?? true else {
            throw DecodingFailure("an owner for every slot", at: start)
        }
        return (slots, map)
    }
}

extension [UInt8] {
    /// A value as CBOR.
    package static func encoding(_ value: some Encodable) -> [UInt8] {
        var writer: ByteWriter = ByteWriter()
        writer.encode(value)
        return writer.bytes
    }

    package func decoded<Value: Decodable>() throws(DecodingFailure) -> Value {
        var reader: ByteReader = ByteReader(self)
        let value: Value = try reader.decode(Value.self)
        try reader.finish()
        return value
    }
}
