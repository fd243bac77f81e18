// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Owns the read view of one query, so that the view is released at a known point and never interrupted after that.
final class OpenView: Sendable {
    /// Passes a query's result to its caller.
    typealias Delivery = @Sendable () -> Void

    /// The two uses of a view. These closures hold the only references to it.
    struct Uses: Sendable {
        let query: @Sendable () -> Delivery
        let interrupt: @Sendable () -> Void
    }

    private let uses: Locked<Uses?> = Locked(nil)
    private let closed: Gate = Gate()

    func open(_ opened: consuming Uses) { uses.withLock { [opened] in $0 = opened } }

    /// Runs the query. It is not inlined, so that it has released its reference to the view when it returns.
    @inline(never)
    func query() -> Delivery? { uses.withLock { $0 }?.query() }

    /// Interrupts the query, unless the view is not open. The lock keeps the view from being closed meanwhile.
    func interrupt() { uses.withLock { $0?.interrupt() } }

    /// Releases the view on the calling thread.
    func close() {
        release()
        closed.open()
    }

    func waitUntilClosed() { closed.wait() }

    /// Releases the view outside the lock, because closing a database may block.
    @inline(never)
    private func release() { withExtendedLifetime(uses.withLock { $0.take() }) {} }
}
