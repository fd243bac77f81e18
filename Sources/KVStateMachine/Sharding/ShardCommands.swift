// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The log commands of a sharded cluster. Their first argument is a value in CBOR.
enum ShardCommands: CommandFamily {
    static var directoryNumber: UInt16 { 561 }

    static let all: [CommandSpec] = [
        .storeWrite(
            SlotEnvelope.number, "kv.slot", 3, [.admin, .noscript], .cluster, since: "1.0.0",
            "Execute a command if the group serves its slot", syntax: "", keys: .none,
            from: .sharding
        ) { _, _ in
            // A sharded store opens the envelope before it gets here.
            .redirect
        }.ofMembers,
        .longStoreWrite(
            directoryNumber, "kv.directory", 2, [.admin, .noscript], .cluster, since: "1.0.0",
            "Change the cluster map", syntax: "", keys: .none,
            complexity: "O(N) where N is the size of the map.", from: .sharding
        ) { store, call throws(KVError) in
            let bytes: ByteView = call.next()
            let work: any StoreWork = try apply(try bytes.decoded(), to: &store)
            store.sharding?.record(bytes)
            return work
        }.ofMembers,
        .longStoreWrite(
            562, "kv.move", 3, [.admin, .noscript], .cluster, since: "1.0.0",
            "Take one step of moving slots", syntax: "", keys: .none,
            complexity: "O(N) where N is the number of keys that move.",
            from: .sharding
        ) { store, call throws(KVError) in
            let bytes: ByteView = call.next()
            let work: any StoreWork = try (try bytes.decoded() as MoveStep).apply(
                with: call.next(), to: &store)
            store.sharding?.record(bytes)
            return work
        }.ofMembers,
        .storeWrite(
            563, "kv.define", 2, [.admin, .noscript], .cluster, since: "1.0.0",
            "Copy the directory's users and functions", syntax: "", keys: .none,
            from: .sharding
        ) { store, call throws(KVError) in
            try Definitions.apply(call.next().bytes, to: &store)
            return .ok
        }.ofMembers,
        .storeWrite(
            565, "kv.endsession", 2, [.admin, .noscript], .cluster, since: "1.0.0",
            "Refuse the new writes of a session that the directory has ended", syntax: "",
            keys: .none, from: .shardedGuarantees
        ) { store, call throws(KVError) in
            let session: SessionID = SessionID(try call.next().decoded() as UInt64)
            try store.sharding?.retries.end(session, at: call.now)
            return .ok
        }.ofMembers,
        .storeWrite(
            566, "kv.cachescript", 2, [.admin, .noscript], .cluster, since: "1.0.0",
            "Cache a script as EVAL does, without running it", syntax: "", keys: .none,
            from: .keptScripts,
            check: { call throws(KVError) in
                guard call.next().count <= ScriptCache.longestText else { throw .scriptTooLong }
                return .small
            }
        ) { store, call throws(KVError) in
            _ = try store.scripting.script(withText: call.next().bytes)
            return .ok
        }.ofMembers,
        .read(
            564, "kv.slotkeys", 3, [.admin, .noscript], .cluster, since: "1.0.0",
            "Count the keys of a slot, or list some of them: slot COUNT|number", syntax: "",
            keys: .none, from: .sharding, check: answersValues
        ) { keyspace, call throws(KVError) in
            guard let slot = UInt16(exactly: try call.integer()), slot < 16_384 else {
                throw .syntax
            }
            return call.take("COUNT")
                ? .reply(.integer(Int64(keyspace.shards.slotIndex?.count(in: slot) ?? 0)))
                : keys(in: slot, of: keyspace, atMost: Int(clamping: try call.integer()))
        }.ofMembers,
    ]
}

extension KVCommand {
    package init(_ change: DirectoryChange) { self.init(own: "kv.directory", .encoding(change)) }

    package init(ending session: SessionID) {
        self.init(own: "kv.endsession", .encoding(session.rawValue))
    }

    /// - Parameter chunk: The keys for ``MoveStep/copy(id:chunk:)``.
    package init(_ step: MoveStep, _ chunk: [UInt8] = []) {
        self.init(own: "kv.move", .encoding(step), chunk)
    }

    /// A command of kvd itself, whose arguments are known to be valid.
    init(own name: String, _ arguments: [UInt8]...) {
        guard let command = try? KVCommand([Array(name.utf8)] + arguments) else {
            preconditionFailure("invalid arguments for '\(name)'")
        }
        self = command
    }
}

extension ByteView {
    fileprivate func decoded<Value: Decodable>() throws(KVError) -> Value {
        do throws(DecodingFailure) { return try bytes.decoded() } catch { throw .syntax }
    }
}

extension KVError {
    /// A step or a change that does not follow from the current state, usually because it is late or repeated.
    package static let outdatedStep: KVError = KVError("ERR the step no longer applies")
    package static let slotsHaveTransactions: KVError = KVError(
        "ERR the slots have open transactions")
    package static let otherDatabasesInUse: KVError = KVError(
        "ERR databases 1 to 15 hold keys, and sharding them needs machine version 16: upgrade all members first"
    )
}

extension ShardCommands {
    static func apply(_ change: DirectoryChange, to store: inout KVStore) throws(KVError)
        -> any StoreWork
    {
        guard change.version <= max(store.version, StoreFeature.sharding.version) else {
            throw .syntax
        }
        if case .enable(let groups, let replicas, let cluster) = change, store.sharding == nil {
            let keepsDatabases: Bool = store.semantics.has(.shardedDatabases)
            guard store.canBeSharded else {
                throw .otherDatabasesInUse
            }
            guard 1...ClusterMap.maximumGroups ~= groups, replicas > 0 else { throw .syntax }
            // Databases 1 to 15 look empty, but may still hold expired keys that have not been purged.
            for number in store.databases.visible.dropFirst() where !keepsDatabases {
                store.databases.flush(number)
            }
            let state = ShardState(GroupSlots(group: .directory, owners: SlotOwners(.directory)))
            state.map = ClusterMap(replicaCount: replicas, initialGroupCount: groups)
            state.map?.cluster = cluster
            state.awaitsCachedOutputs = true
            state.mapChanges = 1
            store.databases.startSharding(state)
            // Do this now, because the command may finish before the store checks whether it is sharded.
            state.noteDefinitions(of: store)
            return SlotIndexing()
        }
        if case .startMove = change, store.now < store.sharding?.map?.pausedUntil ?? 0 {
            throw .outdatedStep
        }
        guard let sharding = store.sharding,
            sharding.map?.apply(change, at: store.now, in: store.version) == true
        else {
            throw .outdatedStep
        }
        // A group's snapshot in the backup may have later definitions than the directory's. These must replace them.
        if case .restore = change { sharding.definitionsVersion += 1 << 32 }
        // An adoption resets the group's version to 0, and empty definitions must replace the group's too.
        if case .repair(let plan) = change, plan.replacesDefinitions == true {
            sharding.definitionsVersion = max(1, sharding.definitionsVersion)
        }
        sharding.mapChanges += 1
        return FinishedWork(reply: .ok)
    }
}
