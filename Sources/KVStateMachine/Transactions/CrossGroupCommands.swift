// SPDX-License-Identifier: Apache-2.0

/// The commands that a coordinator sends to the groups of a transaction.
package enum CrossGroupCommands: CommandFamily {
    package static var fenceNumber: UInt16 { 653 }

    static let all: [CommandSpec] = [
        .longStoreWrite(
            TransactionStep.number, "kv.transaction", 2, [.admin, .noscript], .cluster,
            since: "1.0.0", "Take one step of a transaction across groups", syntax: "", keys: .none,
            complexity: "That of its commands.", from: .crossGroupTransactions
        ) { store, call throws(KVError) in
            guard let state = store.sharding else { return FinishedWork(reply: .redirect) }
            guard let step = TransactionStep(call) else { throw .syntax }
            return StepApplier(state).apply(step, to: &store)
        }.loading(.step).ofMembers,

        .read(
            651, "kv.stamp", -2, [.admin, .noscript], .cluster, since: "1.0.0",
            "Get a number that changes whenever one of some keys does", syntax: "",
            keys: .from(1, through: -1), from: .crossGroupTransactions
        ) { keyspace, call throws(KVError) in
            var stamp: UInt64 = 0
            while !call.isEmpty {
                let key: Key = call.key()
                let state: UInt64 =
                    keyspace.storedEntry(key)?.stateDigest(key.hash)
                    ?? keyspace.shards.slotIndex?.lastRemoval(near: keyspace.secret.place(of: key))
                    ?? 0
                stamp = ValueDigest.folded(
                    stamp &+ keyspace.revision(of: key) ^ 0xA5CB_9243_9E5B_4A1D,
                    state ^ 0xC2B2_AE3D_27D4_EB4F)
            }
            return .reply(.integer(Int64(bitPattern: stamp)))
        }.loading(.nothing).ofMembers,

        .read(
            652, "kv.survey", -2, [.admin, .noscript], .cluster, since: "1.0.0",
            "Get a stream's last id, or whether a key or consumer group exists: key [group]",
            syntax: "", from: .crossGroupTransactions
        ) { keyspace, call throws(KVError) in
            guard let entry = keyspace.peek(call.key()),
                KeyCondition.exists(entry, group: call.isEmpty ? nil : call.next().bytes)
            else { return .reply(.null) }
            return .reply(
                .bytes((entry.hasType(.stream) ? entry.elements.stream.last : .zero).text))
        }.ofMembers,

        .read(
            fenceNumber, "kv.fence", -1, [.admin, .noscript], .cluster, since: "1.0.0",
            "Count the group's transactions across groups: [HOLD]", syntax: "", keys: .none,
            from: .crossGroupTransactions
        ) { keyspace, _ in
            .reply(.integer(Int64(bitPattern: keyspace.sharding?.transactions.startCount ?? 0)))
        }.loading(.nothing).routed(.readsAll).ofMembers,
    ]

    package static func stamp(of keys: [[UInt8]]) -> KVCommand {
        KVCommand(stampCommand, checked: keys)
    }

    package static let stampCommand: CommandID = KVCommand(own: "kv.stamp", []).id

    /// - Parameter holds: True to have the group's leader hold back new transactions.
    package static func fence(holds: Bool) -> KVCommand {
        holds ? KVCommand(own: "kv.fence", Array("HOLD".utf8)) : KVCommand(own: "kv.fence")
    }
}

extension TransactionStep {
    /// True if one of the keys that the step locks may not exist yet.
    func mayAddKeys(to store: borrowing KVStore) -> Bool {
        (part?.keys ?? []).contains { key in
            key.isWhole || key.read(in: store.databases) { $1.storedEntry($0) == nil }
        }
    }

    /// An estimate of the memory of the step's outcome, from the values that its keys have now.
    package func replyBytes(in store: borrowing KVStore) -> Int {
        switch self {
        case .prepare(let step):
            let bytes: Int = step.exports.reduce(0) { sum, key in
                let size: Int = key.read(in: store.databases) { $1.peek($0) }?.contentBytes ?? 0
                let keepsLarge: Bool = step.round?.number == 0 && step.wholeKeys.isEmpty
                return sum + (keepsLarge ? min(size, TransactionLimits.standInBytes) : size)
            }
            return step.optionalBytes == 0 && step.wholeKeys.isEmpty
                ? 0 : min(bytes, TransactionLimits.shippedBytes)
        case .decide(let step): return Self.replyBytes(of: step.part.commands, in: store)
        case .commit(let step):
            guard let lock = store.transactions?.locks[step.marker.id] else { return 0 }
            return Self.replyBytes(of: lock.part.commands, in: store)
        case .abort, .finish, .lock: return 0
        }
    }

    private static func replyBytes(of commands: KVCommand, in store: borrowing KVStore) -> Int {
        commands.withCall(at: store.now) { items in
            var sum: Int = 0
            while !items.isEmpty, sum < KVStore.maximumReplyBytes,
                case .command(let item) = items.item()
            {
                var checked: CommandCall = item
                guard !item.command.isScript,
                    let count = try? item.command.spec.action.check?(&checked).elementCount
                else { continue }
                // Further keys are assumed to be like the first.
                var end: Int = item.command.spec.keys.areIndependent ? 0 : item.arguments.count
                let keys: CommandKeys =
                    end > 0 || item.isEmpty
                    ? CommandKeys(of: item)
                    : item.withPart(from: &end, steps: 4096, .current) { CommandKeys(of: $0) }
                let factor: Int = (item.arguments.count + end - 1) / max(1, end)
                for key in keys.names {
                    sum +=
                        factor
                        * key.name.withView {
                            unsafe store.valueLength(
                                of: $0.buffer, in: key.database, elements: count)
                        }
                }
            }
            return min(sum, KVStore.maximumReplyBytes)
        }
    }
}

extension KVStore {
    /// The reply to `KV.FENCE`.
    package var fenceCount: UInt64 { transactions?.startCount ?? 0 }
}
