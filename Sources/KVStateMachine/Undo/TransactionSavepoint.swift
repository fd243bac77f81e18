// SPDX-License-Identifier: Apache-2.0

/// Undoes a transaction if one of its commands meets a limit of kvd.
struct TransactionSavepoint {
    private var keys: Savepoint
    /// The scripts and functions at the savepoint.
    ///
    /// They are saved only if the transaction has `SCRIPT` or `FUNCTION`. While the script cache is shared with this
    /// copy, each use of a script would copy it.
    private var definitions: (scripts: ScriptCache, libraries: FunctionLibraries, flushes: UInt64)?

    static func canMeetLimit(_ transaction: CommandCall, _ semantics: Semantics) -> Bool {
        var rest: CommandCall = transaction
        while !rest.isEmpty {
            guard case .command(let call) = rest.item() else { continue }
            if call.command.kind == .read, semantics.lacks(.readTrials) { continue }
            if call.command.canMeetLimit(semantics) { return true }
        }
        return false
    }

    /// - Parameter isPart: Whether other groups have more commands of the transaction, which may write.
    /// - Returns: nil if the transaction only reads, or cannot meet a limit.
    init?(for transaction: CommandCall, isPart: Bool, in store: borrowing KVStore) {
        var rest: CommandCall = transaction
        var (writes, isLimited, defines): (Bool, Bool, Bool) = (isPart, false, false)
        let semantics: Semantics = store.semantics
        rest.position = 0
        while !rest.isEmpty {
            guard case .command(let call) = rest.item() else { continue }
            if call.command.kind != .read { writes = true }
            guard call.command.canMeetLimit(semantics) else { continue }
            isLimited = true
            if call.command.isScripting, !call.command.isScript { defines = true }
        }
        guard writes, isLimited else { return nil }
        keys = Savepoint(in: store)
        guard defines else { return }
        definitions = (
            store.scripting.scripts, store.scripting.libraries, store.sharding?.scriptFlushes ?? 0
        )
    }

    /// See ``Savepoint/end(undoing:_:in:)``.
    mutating func end(undoing isUndone: Bool, _ steps: inout Int, in store: inout KVStore) -> Bool {
        if isUndone, let (scripts, libraries, flushes) = definitions.take() {
            (store.scripting.scripts, store.scripting.libraries) = (scripts, libraries)
            store.sharding?.scriptFlushes = flushes
        }
        return keys.end(undoing: isUndone, &steps, in: &store)
    }
}

extension CommandID {
    /// False for a write that cannot meet a limit once it is in the log.
    ///
    /// A transaction of only such commands is never undone, so it avoids the cost of a savepoint.
    func canMeetLimit(_ semantics: Semantics) -> Bool {
        let flags: CommandFlags = spec.flags
        return !flags.contains(.unlimited)
            || flags.contains(.expands) && semantics.has(.atomicLimits)
    }
}
