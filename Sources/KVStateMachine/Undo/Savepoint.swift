// SPDX-License-Identifier: Apache-2.0

/// The state before the first write of a script or transaction, to which the store can return. There is at most one.
struct Savepoint {
    private enum Phase {
        case recording, undoing, discarding
    }

    private var phase: Phase = .recording

    /// Begins to record writes.
    init(in store: borrowing KVStore) {
        store.news.mark(for: store.publisher)
        store.databases.first.hook.isUndoable = true
    }

    /// Does the next slice of keeping or undoing the writes.
    /// - Returns: Whether all is done.
    mutating func end(undoing isUndone: Bool, _ steps: inout Int, in store: inout KVStore) -> Bool {
        let log: UndoLog = store.databases.first.hook.undo
        if phase == .recording {
            store.databases.first.hook.isUndoable = false
            if var layout = log.layout.take() {
                if isUndone { layout.restore(&store.databases) } else { layout.commit() }
            }
            store.search.endSavepoint(undoing: isUndone, in: store.databases.first)
            store.news.endMark(withdrawing: isUndone)
            phase = isUndone ? .undoing : .discarding
        }
        if phase == .undoing {
            guard log.undo(&steps, in: &store.databases) else { return false }
            phase = .discarding
        }
        return log.discard(&steps, into: store.databases.first.shards.removedNodes)
    }
}
