// SPDX-License-Identifier: Apache-2.0

/// Why a key changes.
enum WriteCause {
    case command
    /// The key's TTL has run out.
    case expiry
    /// The TTLs of some fields have run out, or those of all fields.
    case fieldExpiry(removesKey: Bool)
    case eviction(by: CommandID)
    /// The key's slot moves to this group, or away from it.
    case slotArrival, slotDeparture
}

/// Sees every change of the keys that clients can use. Its calls come in pairs, and it must not change the store.
///
/// An entry is valid only during the call, and may have expired. A pair of calls may enclose no change, if a command
/// fails or finds nothing to do. A command that runs in slices causes one pair for each slice.
protocol WriteObserver: AnyObject {
    /// - Parameter entry: nil if the key does not exist.
    /// - Returns: Whether it needs the second call of the pair.
    func willChange(_ key: ByteView, from entry: Entry?, in database: UInt8, _ cause: WriteCause)
        -> Bool
    func didChange(_ key: ByteView, to entry: Entry?, in database: UInt8, _ cause: WriteCause)
    /// All keys of a database are about to be flushed or swapped.
    func willReplaceKeys(of keyspace: borrowing Keyspace)
    func didReplaceKeys(of keyspace: borrowing Keyspace)
}

/// The one place that every write of a ``Keyspace`` passes, before and after it happens.
///
/// It feeds the ``ChangeRecorder`` and the observers. A restored store is a new one, and has no observers.
final class WriteHook {
    /// A write that has been announced, with a copy of its key, because the write may free the original.
    struct PendingWrite {
        fileprivate let key: [UInt8]
        fileprivate let cause: WriteCause
        fileprivate let before: UInt64?
    }

    /// Whether the writes of commands have to be announced. This is all that a write costs while nobody listens.
    @safe @exclusivity(unchecked) private(set) var isListening: Bool = false
    private var observers: [any WriteObserver] = []
    private var recorder: ChangeRecorder

    /// True from a ``Savepoint`` to its end. Each write is then recorded in ``undo``.
    @safe @exclusivity(unchecked) var isUndoable: Bool = false
    let undo: UndoLog

    init(_ news: News, _ allocator: SlabAllocator) {
        (recorder, undo) = (ChangeRecorder(news), UndoLog(allocator))
    }

    func add(_ observer: any WriteObserver) {
        observers.append(observer)
        isListening = true
    }

    func remove(_ observer: any WriteObserver) {
        observers.removeAll { $0 === observer }
        isListening = !observers.isEmpty || recorder.isTracking
    }

    /// True while a read of ``FrozenKeys`` relies on being told of each write.
    var hasFrozenKeys: Bool { observers.contains { $0 is KeyCopies } }

    // MARK: Writes

    /// - Returns: nil if nobody needs to see the result.
    @inline(never)
    func willChange(_ key: Key, in keyspace: borrowing Keyspace, _ cause: WriteCause)
        -> PendingWrite?
    {
        guard isListening || recorder.isWatched else { return nil }
        let entry: Entry? = keyspace.storedEntry(key)
        var needsResult: Bool = recorder.willChange(key, from: entry, in: keyspace, cause)
        for observer in observers
        where observer.willChange(key.bytes, from: entry, in: keyspace.number, cause) {
            needsResult = true
        }
        guard needsResult else { return nil }
        return PendingWrite(
            key: key.bytes.bytes, cause: cause, before: entry?.stateDigest(key.hash))
    }

    @inline(never)
    func didChange(_ write: PendingWrite, in keyspace: borrowing Keyspace) {
        write.key.withView { bytes in
            let key: Key = Key(bytes)
            let entry: Entry? = keyspace.storedEntry(key)
            if entry?.stateDigest(key.hash) != write.before {
                recorder.didChange(key, to: entry, in: keyspace.number, write.cause)
            }
            for observer in observers {
                observer.didChange(bytes, to: entry, in: keyspace.number, write.cause)
            }
        }
    }

    func willReplaceKeys(of keyspace: borrowing Keyspace) {
        for observer in observers { observer.willReplaceKeys(of: keyspace) }
    }

    func didReplaceKeys(of keyspace: borrowing Keyspace) {
        recorder.didReplaceKeys(in: keyspace.number)
        for observer in observers { observer.didReplaceKeys(of: keyspace) }
    }

    // MARK: Commands

    /// Makes the recorder save the state of each key before the command first changes it.
    /// - Returns: The keys for ``endCommand(_:in:by:)``; nil if nobody watches.
    func beginCommand(_ call: CommandCall) -> NamedKeys? {
        guard recorder.isWatched else { return nil }
        let keys: NamedKeys = NamedKeys(of: call)
        if !keys.isEmpty {
            recorder.beginTracking()
            isListening = true
        }
        return keys
    }

    /// Records the changes of the keys that a command names.
    /// - Parameter cause: Returns the cause for the first key or for a later key.
    func endCommand(
        _ keys: NamedKeys?, in keyspace: borrowing Keyspace,
        by cause: (_ isFirst: Bool) -> Change.Cause
    ) {
        guard let keys, !keys.isEmpty else { return }
        recorder.endTracking(keys, in: keyspace, by: cause)
        isListening = !observers.isEmpty
    }
}
