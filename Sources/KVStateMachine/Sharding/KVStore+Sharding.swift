// SPDX-License-Identifier: Apache-2.0

public import Raft

// How a sharded store admits commands. `MoveStep` and `DirectoryChange` have the commands that change its slots.
extension KVStore {
    /// The group's slots and moves; nil unless the store is sharded.
    package var slots: GroupSlots? { sharding?.slots }

    /// True while the keys of a move arrive.
    package var isReceivingSlots: Bool { sharding?.slots.incoming?.isOpen == true }

    /// The map; nil unless this is the directory of a sharded cluster.
    package var clusterMap: ClusterMap? {
        sharding?.map.map { region.standby?.map(following: $0) ?? $0 }
    }

    package var isSharded: Bool { sharding != nil }

    /// False if databases 1 to 15 hold keys, and the machine version cannot shard them.
    package var canBeSharded: Bool {
        isSharded || semantics.has(.shardedDatabases) || keyspace.allSatisfy { $0.database == 0 }
    }

    /// Counters that change whenever ``slots`` and ``clusterMap`` do, within one store.
    package var shardChanges: (slots: Int, map: Int) {
        (sharding?.slotChanges ?? 0, sharding?.mapChanges ?? 0)
    }

    /// The term of the newest entry with a command, if the store is sharded.
    package var commandTerm: Term? { sharding?.term }

    /// The newest entry with a command. Unlike ``index``, it is not raised when slots arrive.
    var logIndex: LogIndex { LogIndex(index.rawValue &- revisionOffset) }

    /// How many keys an incoming move has staged.
    package var stagedKeyCount: Int { databases.read(Databases.staging) { $0.statistics.keys } }

    /// The parts of ``datasetBytes`` and ``keyBytes`` that an incoming move has staged.
    package var stagedBytes: (data: Int, keys: Int) {
        guard sharding?.slots.incoming?.isOpen == true else { return (0, 0) }
        return databases.read(Databases.staging) { ($0.shards.datasetBytes, $0.shards.keyBytes) }
    }

    /// True if a read with this route may be answered from this state.
    @inline(__always)
    package func serves(_ route: SlotRoute) -> Bool {
        guard route.isRouted else { return sharding == nil }
        return sharding?.serves(route) ?? false
    }

    /// True if the group has executed or refused a command of the session, and still remembers that.
    package func knows(_ session: SessionID) -> Bool { sharding?.retries.knows(session) == true }

    /// The locks and decisions; nil unless the store is sharded.
    package var transactions: TransactionTable? { sharding?.transactions }

    /// Checks the keys of a read whose route the store serves.
    /// - Returns: ``KVReply/redirect``, ``KVReply/locked``, or nil if the read may be answered.
    @inline(__always)
    package func obstacle(
        to route: SlotRoute, ignoresLocks: @autoclosure () -> Bool = false,
        _ keys: () -> CommandKeys
    ) -> KVReply? {
        guard route.isRouted, let sharding,
            route.spansSlots || sharding.transactions.hasLocks
        else { return nil }
        return sharding.obstacle(to: keys(), route, ignoresLocks: ignoresLocks())
    }

    /// Checks a read that needs a ``PipelineLock``.
    package func obstacle(toLockedChain chain: UInt64) -> KVReply? {
        transactions?.locks.pipelines.use(chain: chain) == true ? nil : .locked
    }

    /// True if a read names keys, or covers all keys.
    package static func usesKeys(_ command: CommandID, _ arguments: UnsafeRawBufferPointer) -> Bool
    {
        SlotUse(of: CommandCall(command, unsafe ByteView(arguments), now: 0)) != .none
    }

    /// True from the command that enables sharding until the member has handed over its cached outputs.
    public var wantsCachedOutputs: Bool {
        guard let sharding else { return false }
        return sharding.awaitsCachedOutputs || sharding.slots.lacksRetryRecords == true
    }

    /// Takes over the cached replies to `KV.ONCE` and `KV.IDEM`, so that they can move with their keys from now on.
    /// - Parameter outputs: The contents of the session table.
    public mutating func take(_ outputs: CachedOutputs) {
        sharding?.awaitsCachedOutputs = false
        if sharding?.slots.lacksRetryRecords == true { sharding?.slots.lacksRetryRecords = nil }
        sharding?.retries.adopt(outputs, on: clock, except: .error(.notRouted))
    }

}

extension ShardState {
    /// Takes a command out of its envelope.
    /// - Returns: The reply if the command must not run: it is misrouted, or a retry.
    @inline(__always)
    func admit(_ command: inout KVCommand, in term: Term, at now: Int64, _ semantics: Semantics)
        -> KVReply?
    {
        self.term = term
        if let envelope = command.removeEnvelope() {
            guard serves(envelope.route) else {
                return turnAway(envelope.chain, with: .redirect, at: now)
            }
            if envelope.route.spansSlots || transactions.hasLocks
                || transactions.chains.mayContain(envelope.chain)
                || PipelineLock.isNeeded(byChain: envelope.chain),
                let reply = obstacle(to: command, envelope.route, chain: envelope.chain)
            {
                return turnAway(envelope.chain, with: reply, at: now)
            }
            // A retry cannot be recognized yet, so the front end has to send it again in a later entry.
            if case .none = envelope.identity {
            } else if slots.lacksRetryRecords == true {
                return turnAway(envelope.chain, with: .redirect, at: now)
            }
            var digest: UInt64 = 0
            if case .token = envelope.identity { digest = command.digest }
            if let reply = retries.check(envelope.identity, at: now, command: digest) {
                return reply
            }
            running = (envelope.route, envelope.identity, digest)
            if envelope.route.spansSlots { allowScripts(of: command) }
        } else if command.withCall(at: now, { SlotUse(of: $0) }) != .none
            || semantics.lacks(.shardedDatabases) && command.hasOtherDatabase
        {
            return .error(.notRouted)
        }
        return nil
    }

    @inline(never)
    private func obstacle(to command: KVCommand, _ route: SlotRoute, chain: UInt64)
        -> KVReply?
    {
        if transactions.chains.contains(chain) { return .redirect }
        if PipelineLock.isNeeded(byChain: chain) {
            return transactions.locks.pipelines.use(chain: chain) ? nil : .locked
        }
        guard route.spansSlots || !transactions.locks.isEmpty else { return nil }
        return obstacle(to: CommandKeys(of: command), route, ignoresLocks: false)
    }

    @inline(never)
    fileprivate func obstacle(to keys: CommandKeys, _ route: SlotRoute, ignoresLocks: Bool)
        -> KVReply?
    {
        if route.spansSlots, !keys.slots.allSatisfy(slots.serves) { return .redirect }
        return ignoresLocks || transactions.locks.conflict(with: keys) == nil ? nil : .locked
    }

    @inline(never)
    private func turnAway(_ chain: UInt64, with reply: KVReply, at now: Int64) -> KVReply {
        guard chain != 0 else { return reply }
        transactions.chains.add(chain, at: now)
        transactions.record(chain)
        return reply
    }

    @inline(never)
    private func allowScripts(of command: KVCommand) {
        guard command.isScripting || command.isTransaction else { return }
        scriptSlots = Set(CommandKeys(of: command).slots)
    }

    /// Keeps the reply of an admitted command for its retries.
    @inline(never)
    func finish(with reply: KVReply, in store: borrowing KVStore) {
        // Do this after every command, because a restored store assumes that the definitions version is current.
        noteDefinitions(of: store)
        guard let (route, identity, digest) = running.take() else { return }
        if route.spansSlots { scriptSlots = nil }
        if case .none = identity { return }
        retries.keep(
            reply, of: identity, command: digest, slot: route.slot, index: store.index.rawValue,
            at: store.now)
    }

    /// Makes a restored store sharded, and indexes its keys.
    func resume(in store: inout KVStore) {
        // See ``SnapshotCodec/shardedDatabase1``.
        let swappedAt: LogIndex = store.databases.read(Databases.staging) { $0.swappedAt }
        if swappedAt > .zero {
            store.databases.change(1) { $0.noteSwap(at: swappedAt) }
            store.databases.change(Databases.staging) { $0.noteSwap(at: .zero) }
        }
        store.databases.startSharding(self)
        for position in store.databases.positions where store.databases.exists(position) {
            store.databases.read(position) { keyspace in
                let index: SlotIndex? = keyspace.shards.slotIndex
                for shard in keyspace.shards.indices {
                    keyspace.shards[shard].table.forEach { index?.insert($1.key, at: $0) }
                }
            }
        }
    }
}

extension KVCommand {
    /// True if it or one of its commands was sent in a database other than 0.
    fileprivate var hasOtherDatabase: Bool {
        withCall(at: 0) { call in
            while call.command.kind == .transaction, !call.isEmpty {
                if case .command(let item) = call.item(), item.command.database != 0 { return true }
            }
            return call.command.database != 0
        }
    }
}
