// SPDX-License-Identifier: Apache-2.0

/// Decides which keys the running script of a sharded store may use. The result never depends on where other slots are.
struct ScriptScope {
    let state: ShardState

    /// True if a command needs no check, because the script has the whole database.
    @inline(__always)
    func covers(_ command: CommandID) -> Bool {
        guard command.database != 0, case .keys = command.spec.routing, !command.spec.usesIndexes
        else { return false }
        return state.scriptSlots == nil
            && state.running?.route.slot == DatabaseSlot.of(command.database)
    }

    /// Refuses a command that would leave the slots of the script's keys.
    func check(_ command: KVCommand, _ semantics: Semantics) throws(KVError) {
        let use: SlotUse = command.withCall(at: 0) { SlotUse(of: $0) }
        let database: UInt8 = DatabaseSlot.database(of: state.running?.route.slot ?? 0)
        // A new group can get a database before it has activated the machine version.
        let hasDatabases: Bool = semantics.has(.shardedDatabases) || database != 0
        guard hasDatabases || command.id.database == 0 && use != .severalDatabases else {
            throw .onlyDatabase0
        }
        // The group's leader passes the message of `SPUBLISH` on to the channel's group.
        if case .firstArgument = command.id.spec.routing, command.id.database != 0,
            state.workspace == nil
        {
            return
        }
        if let declared = state.scriptSlots, use != .severalDatabases {
            do throws(KVError) { return try check(command, within: declared, semantics) } catch {
                // Fail the batch even if the script catches the error, because the request may get another result
                // alone.
                if let workspace = state.workspace, workspace.isBatch {
                    workspace.fail(with: error)
                }
                throw error
            }
        }
        switch use {
        case .none: break
        case .slot(let slot):
            guard slot != state.running?.route.slot else { break }
            throw command.id.database == database ? .foreignKeyInScript : .otherDatabaseInScript
        case .readsAll:
            if hasDatabases { throw .database0InScript }
            if state.running == nil { throw .foreignKeyInScript }
        case .flushes: throw .flushInScript
        case .severalDatabases: throw .otherDatabaseInScript
        case .refused(let error): throw error
        }
    }

    private func check(_ command: KVCommand, within declared: Set<UInt16>, _ semantics: Semantics)
        throws(KVError)
    {
        let keys: CommandKeys = CommandKeys(of: command)
        if let error = keys.refusal { throw error }
        guard !keys.usesAllKeys, !keys.names.contains(where: \.isWhole) else {
            throw .allKeysInScript
        }
        guard keys.slots.allSatisfy(declared.contains) else { throw .undeclaredKey }
        guard state.workspace != nil else { return }
        if keys.hasPatterns { throw .patternAcrossGroups }
        if case .firstArgument = command.id.spec.routing, !semantics.has(.forwardedShardMessages),
            !keys.slots.allSatisfy(state.slots.serves)
        {
            throw .crossSlot
        }
    }
}
