// SPDX-License-Identifier: Apache-2.0

public import Raft

// How a sharded store admits commands. `MoveStep` and `DirectoryChange` have the commands that change its slots.
extension KVStore {
    /// The machine version that adds sharding.
    package static let shardingVersion: MachineVersion = 12

    /// The machine version that adds the repair of a group, backup barriers, stamped routes, and the votes of replicas.
    ///
    /// Once the directory has it, all nodes also understand the messages of node protocol 2.
    package static let selfHealingVersion: MachineVersion = 15

    /// The database in which the keys of an incoming move wait. Nothing expires there, and no client can reach it.
    static var stagingDatabase: UInt8 { 1 }

    /// The group's slots and moves; nil unless the store is sharded.
    package var slots: GroupSlots? { sharding?.slots }

    /// The map; nil unless this is the directory of a sharded cluster.
    package var clusterMap: ClusterMap? { sharding?.map }

    package var isSharded: Bool { sharding != nil }

    /// Counters that change whenever ``slots`` and ``clusterMap`` do, within one store.
    package var shardChanges: (slots: Int, map: Int) {
        (sharding?.slotChanges ?? 0, sharding?.mapChanges ?? 0)
    }

    /// The term of the newest entry with a command, if the store is sharded.
    package var commandTerm: Term? { sharding?.term }

    /// The newest entry with a command. Unlike ``index``, it is not raised when slots arrive.
    var logIndex: LogIndex { LogIndex(index.rawValue &- revisionOffset) }

    /// The parts of ``datasetBytes`` and ``keyBytes`` that an incoming move has staged.
    package var stagedBytes: (data: Int, keys: Int) {
        guard sharding?.slots.incoming?.isOpen == true else { return (0, 0) }
        return withDatabase(Self.stagingDatabase) { ($0.shards.datasetBytes, $0.shards.keyBytes) }
    }

    /// True if a read with this route may be answered from this state.
    @inline(__always)
    package func serves(_ route: SlotRoute) -> Bool {
        guard route.isRouted else { return sharding == nil }
        return sharding?.serves(route) ?? false
    }

    /// True if a read names keys, or is about all of them.
    package static func usesKeys(_ command: CommandID, _ arguments: UnsafeRawBufferPointer) -> Bool
    {
        SlotUse(of: CommandCall(command, unsafe ByteView(arguments), now: 0)) != .none
    }

    /// True from the command that enables sharding until the member has handed over its cached outputs.
    public var wantsCachedOutputs: Bool { sharding?.awaitsCachedOutputs ?? false }

    /// Takes over the replies to `KV.ONCE` and `KV.IDEM`, so that they can move with their keys from now on.
    /// - Parameter outputs: The contents of the session table.
    public mutating func take(_ outputs: CachedOutputs) {
        sharding?.awaitsCachedOutputs = false
        sharding?.retries.adopt(outputs, at: now, except: .error(.notRouted))
    }

    /// ``begin(_:_:)`` in a sharded store.
    @inline(never)
    mutating func begin(_ command: KVCommand, _ context: ApplyContext, in state: ShardState)
        -> KVReply?
    {
        arrive(at: context)
        var command: KVCommand = command
        if let reply = admit(&command, context, in: state) { return reply }
        guard let reply = beginAdmitted(command, context) else { return nil }
        finish(with: reply, in: state)
        return reply
    }

    /// Takes a command out of its envelope.
    /// - Returns: The reply if the command must not run: it is misrouted, or a retry.
    @inline(__always)
    func admit(_ command: inout KVCommand, _ context: ApplyContext, in state: ShardState)
        -> KVReply?
    {
        state.term = context.term
        if let envelope = command.envelope {
            guard state.serves(envelope.route) else { return .redirect }
            command = KVCommand(checked: envelope.contents)
            var digest: UInt64 = 0
            if case .token = envelope.identity { digest = command.digest }
            if let reply = state.retries.check(envelope.identity, at: now, command: digest) {
                return reply
            }
            state.running = (envelope.route, envelope.identity, digest)
        } else if command.withCall(at: now, { SlotUse(of: $0) }) != .none {
            return .error(.notRouted)
        }
        return nil
    }

    @inline(never)
    func finish(with reply: KVReply, in state: ShardState) {
        // After every command, because a restored store assumes that the version is current.
        noteDefinitions(in: state)
        guard let (route, identity, digest) = state.running.take() else { return }
        if case .none = identity { return }
        state.retries.keep(
            reply, of: identity, command: digest, slot: route.slot, index: index.rawValue, at: now)
    }

    /// Refuses a command of a script that would leave the slot of the script's keys.
    func checkSlot(ofScriptCall command: KVCommand) throws(KVError) {
        guard let sharding else { return }
        switch command.withCall(at: now, { SlotUse(of: $0) }) {
        case .none: break
        case .slot(let slot): if slot != sharding.running?.route.slot { throw .foreignKeyInScript }
        case .readsAll: if sharding.running == nil { throw .foreignKeyInScript }
        case .flushes: throw .flushInScript
        case .refused(let error): throw error
        }
    }

    /// Indexes the keys of a sharded store that has been restored.
    mutating func finishRestoring(_ state: ShardState) {
        sharding = state
        state.definitionsDigest = definitionsDigest
        for number in 0..<UInt8(max(1, databases.count)) {
            changeDatabase(number) { store in
                let index: SlotIndex = store.shards.startSlotIndex()
                for shard in store.shards.indices {
                    store.shards[shard].table.forEach { index.insert($1.key, at: $0) }
                }
            }
        }
    }
}
