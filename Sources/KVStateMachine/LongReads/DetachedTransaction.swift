// SPDX-License-Identifier: Apache-2.0

/// The unfinished commands of a read-only transaction, which run one at a time.
///
/// They have all been detached from the same state of the store.
package final class DetachedTransaction: DetachedRead {
    typealias Item = (index: Int, read: any DetachedRead)

    private var replies: [KVReply]
    /// The unfinished reads in reverse order, so the next one to run is last.
    private var items: [Item]
    private var size: ReplyBudget = ReplyBudget()
    /// When the next item got its first slice, in milliseconds.
    private var itemStart: UInt64?
    /// How many items in a row have had to wait for other leases.
    private var deferredCount: Int = 0

    init(_ replies: [KVReply], awaiting items: [Item]) {
        (self.replies, self.items) = (replies, items.reversed())
        size.add(KVReply.array(replies))
    }

    /// A timeout fails only its own item: see ``advance(to:)``.
    package var timeoutMilliseconds: Int? { nil }

    package var heldBytes: Int { size.byteCount + (items.last?.read.heldBytes ?? 0) }

    /// Ends the current item if its time is up. Call it before each slice.
    /// - Parameter now: The member's clock in milliseconds.
    package func advance(to now: UInt64) {
        guard let start = itemStart else { return itemStart = now }
        if let timeout = items.last?.read.timeoutMilliseconds, now - start >= timeout {
            finishItem(with: .error(.queryTimeout))
        }
    }

    package func proceed(_ steps: inout Int, in store: borrowing KVStore) -> DetachedProgress {
        guard let item = items.last else { return .done(.array(exchange(&replies, with: []))) }
        let progress: DetachedProgress = item.read.proceed(&steps, in: store)
        // The item waits for other leases to end. A later item may hold one of them, so run the other items first.
        if case .loading(let lease) = progress, lease.isDeferred, deferredCount + 1 < items.count {
            items.insert(items.removeLast(), at: 0)
            (deferredCount, itemStart) = (deferredCount + 1, nil)
            return .paused
        }
        deferredCount = 0
        guard case .done(let reply) = progress else { return progress }
        finishItem(with: reply)
        return .paused
    }

    private func finishItem(with reply: KVReply) {
        guard let item = items.popLast() else { return }
        var total: ReplyBudget = size
        total.add(reply)
        let fits: Bool = !total.isTooLarge(.current)
        replies[item.index] = fits ? reply : .error(.replyTooLarge)
        (size, itemStart) = (fits ? total : size, nil)
    }
}
