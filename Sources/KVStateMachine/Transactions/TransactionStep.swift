// SPDX-License-Identifier: Apache-2.0

import Raft

/// Identifies one attempt of a transaction across groups.
package struct TransactionID: Hashable, Comparable, Sendable {
    /// The approximate cluster time at which the attempt started, in milliseconds. It is only used to order ids.
    package let time: UInt64
    package let nonce: UInt64

    package init(time: UInt64, nonce: UInt64) { (self.time, self.nonce) = (time, nonce) }

    package static func < (a: TransactionID, b: TransactionID) -> Bool {
        (a.time, a.nonce) < (b.time, b.nonce)
    }
}

/// A command in the log of a transaction's home or participant. Every step may arrive late or twice.
///
/// See docs/internals/cross-group-transactions.md for the protocol.
package enum TransactionStep: Sendable {
    case prepare(Prepare)
    case decide(Decide)
    case commit(Commit)
    /// Only the group that serves the slot accepts it.
    case abort(TransactionID, slot: UInt16)
    /// The replies are those of the participants, in order. They are nil unless a retry record can keep them.
    case finish(TransactionID, replies: [KVReply]?)
    /// Locks the keys of a pipeline, until an `abort` releases them.
    case lock(PipelineLock)

    /// What one group checks, locks and runs.
    package struct Part: Sendable {
        /// Never empty. The slot of the first identifies the group.
        package var keys: [DatabaseKey]
        var conditions: [KeyCondition] = []
        /// A `MULTI` block.
        package var commands: KVCommand = KVCommand(atomically: [])
    }

    package struct Prepare: Sendable {
        package let id: TransactionID
        /// Whether the back end lets the step wait for locks. The store never waits.
        package let waits: Bool
        package let part: Part
        let homeSlot: UInt16
        /// The keys whose values the home needs.
        let exports: [DatabaseKey]
        /// The exported keys that must be sent whole, because a stand-in was not enough.
        let wholeKeys: [DatabaseKey]
        /// The byte budget for shipping the other exported values, if they are small.
        ///
        /// The remaining values get a ``StandIn``. If the budget is `UInt32.max`, only large lists and streams get one.
        let optionalBytes: UInt32
        /// Set from machine version 16 on. A ``KeyOutline`` then takes the place of each ``StandIn``.
        var round: CallRound?
        /// True if the commands were not sent as one transaction.
        ///
        /// Such a batch is refused if its reply is too long to keep when the resolver commits it.
        var isBatch: Bool = false
    }

    package struct Decide: Sendable {
        package let id: TransactionID
        package let waits: Bool
        package let part: Part
        let participants: [Participant]
        let layout: ReplyLayout
        package let identity: RetryIdentity
        /// The checksum of the client's command, if it has a token.
        let digest: UInt64
        /// A participant's refusal, if there was one. The home replies with it, unless a retry record has an earlier
        /// attempt's reply.
        let refusal: KVReply?
        /// As in the `prepare` steps, without the questions.
        var round: CallRound?
        /// True if it has scripts, and its commands were not sent as one transaction.
        var isBatch: Bool = false
        var requests: RequestSlots?
    }

    /// A group that has prepared.
    package struct Participant: Sendable {
        package let group: GroupNumber
        let slot: UInt16
        /// The log index of its `prepare`.
        let preparedAt: UInt64
        var images: [KeyImage]
        /// Its ``ClockSetting/offset``. The home converts all times from and to the participant's clock.
        var offset: Int64 = 0
        /// Its ``KVStore/latestScriptTime``.
        var scriptTime: Int64 = 0
    }

    package struct Commit: Sendable {
        package let marker: TransactionMarker
        package let slot: UInt16
        /// The time of the decision, on the participant's clock.
        let time: Int64
        var results: [KeyResult] = []
        /// The commands that the home has run on stand-ins, as a `MULTI` block. The participant repeats them on the
        /// real values.
        var replays: KVCommand = KVCommand(atomically: [])
        /// True if the resolver sends this step in place of the coordinator, which may ask for the reply later.
        package var isRecovery: Bool = false
        /// True if the replays come from a ``CallRound``. They then run before the results are installed.
        var hasRounds: Bool = false
        /// The home's ``KVStore/latestScriptTime`` after its commands; 0 if they cannot have read the time.
        var scriptTime: Int64 = 0
    }

    package static var number: UInt16 { 650 }

    /// The keys, conditions and commands of a `prepare` or a `decide`; nil for other steps.
    var part: Part? {
        switch self {
        case .prepare(let step): step.part
        case .decide(let step): step.part
        case .commit, .abort, .finish, .lock: nil
        }
    }

    /// Decodes the arguments of `KV.TRANSACTION`.
    package init?(_ arguments: UnsafeRawBufferPointer) {
        let bytes: [UInt8] = unsafe Array(arguments.dropFirst(CommandCall.lengthBytes))
        guard let step = try? bytes.fromWire(Self.self)
        else { return nil }
        self = step
    }

    package init?(_ command: KVCommand) {
        guard let step = command.withCall(at: 0, { TransactionStep($0) }) else { return nil }
        self = step
    }

    init?(_ call: CommandCall) {
        guard call.command.spec.number == Self.number else { return nil }
        unsafe self.init(call.arguments.buffer)
    }

    /// The `finish` for some replies, without them if no retry record could keep them.
    package static func finishing(_ id: TransactionID, _ replies: [KVReply?]) -> TransactionStep {
        let known: [KVReply] = replies.compactMap(\.self)
        let isKept: Bool = known.count == replies.count && RetryRecords.mayKeep(.array(known))
        return .finish(id, replies: isKept ? known : nil)
    }
}

/// The result of a ``TransactionStep``.
package enum StepOutcome {
    case prepared(TransactionStep.Participant)
    /// The home has decided to commit. The reply is that of the home's commands.
    case decided([TransactionStep.Commit], KVReply)
    /// The reply is nil if the step was repeated, and the group has not kept it.
    case committed(KVReply?)
    /// The transaction has ended in this group with a reply for the client. All other groups have to abort.
    case ended(KVReply)
    case aborted
    /// The home has refused an `abort`, because it has already decided to commit.
    case alreadyDecided
    /// The id has already ended in this group, or its time is not above `floor`.
    case outdated(floor: UInt64)
    /// The keys are no longer as a ``KeyChoice`` has found them.
    case conditionFailed
    /// The next attempt has to include a key that a script has not declared.
    case needsKey(DatabaseKey)
    /// The next attempt has to send a value in place of its stand-in.
    case needsValue(DatabaseKey)
    /// The home needs another round. This id has ended, and ``TransactionID/next`` has locked the home's keys.
    case needsRound(CallRound)
}

/// Encloses a transaction's changes in each of its groups, so that a watcher can get all of them together.
package struct TransactionMarker: Sendable {
    package let id: TransactionID
    package let groups: [GroupNumber]
    /// For each group, a log index that is not after its changes.
    package let starts: [UInt64]

    func note(_ kind: Change.Kind, in news: News) {
        guard groups.count > 1 else { return }
        [UInt8].wire(self).withView { news.note(kind, $0, in: 0) }
    }
}

/// What must be true of a key for a transaction to run.
struct KeyCondition: Sendable {
    enum Test {
        /// For `WATCH`.
        case revision(UInt64)
        /// Whether the key exists, or with a name, whether it is a stream with that consumer group.
        case exists(Bool, group: [UInt8]?)
        /// The key does not exist, or has at most this many elements and is a list (if `isList`) or a sorted set.
        case hasAtMost(UInt32, isList: Bool)
    }

    let key: DatabaseKey
    let test: Test

    /// nil if the condition holds.
    func failure(in databases: borrowing Databases) -> StepOutcome? {
        key.read(in: databases) { key, keyspace in
            switch test {
            case .revision(let revision):
                keyspace.revision(of: key) == revision ? nil : .ended(.unmet)
            case .exists(let expected, let group):
                Self.exists(keyspace.peek(key), group: group) == expected
                    ? nil : .conditionFailed
            case .hasAtMost(let count, let isList):
                keyspace.peek(key).map {
                    count > 0 && $0.hasType(isList ? .list : .sortedSet)
                        && $0.elements.count <= count
                } == false ? .conditionFailed : nil
            }
        }
    }

    static func exists(_ entry: Entry?, group: [UInt8]?) -> Bool {
        guard let entry, let group else { return entry != nil }
        return entry.hasType(.stream) && group.withView { entry.elements.group($0) != nil }
    }
}

extension KVCommand {
    package init(_ step: TransactionStep) {
        var writer: ByteWriter = ByteWriter(capacity: 256)
        writer.write(fields: TransactionStep.number, UInt32(0))
        let start: Int = writer.bytes.count
        step.write(to: &writer)
        writer.overwrite(UInt32(writer.bytes.count - start), at: Self.numberBytes)
        self.init(checked: ByteReader(writer.bytes))
    }
}

extension KVReply {
    /// The output of a command that was not executed because a key is locked. Clients never see it; see ``redirect``.
    package static var locked: KVReply { .published(.max - 1) }

    package var isLocked: Bool { if case .published(.max - 1) = self { true } else { false } }
}
