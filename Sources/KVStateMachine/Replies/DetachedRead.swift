// SPDX-License-Identifier: Apache-2.0

/// The rest of a read outside the log, between whose slices the store may change.
///
/// Its reply describes the state at which it was detached. Releasing the last reference cancels it.
package protocol DetachedRead: AnyObject {
    /// The time that the client allows for the read; nil if it has set no limit.
    var timeoutMilliseconds: Int? { get }

    /// The approximate memory that it holds now. It is asked after every slice.
    var heldBytes: Int { get }

    /// Runs one slice. Call it only between commands.
    /// - Parameter steps: The approximate budget in microseconds. On return, it holds the unused part.
    func proceed(_ steps: inout Int, in store: borrowing KVStore) -> DetachedProgress
}

extension DetachedRead {
    package var heldBytes: Int { 0 }
}

/// The result of one slice of a ``DetachedRead``.
package enum DetachedProgress {
    case paused
    /// The next slice needs the values that the lease is loading.
    case loading(ValueLease)
    case done(KVReply)
    /// Its command has to start again, because the read has only brought an index up to date, or the index has been replaced.
    case prepared
    /// The state that it was reading is no longer available, so its command has to start again.
    case outdated
}
