// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Carries requests, disk reports and transport events from any thread to a node's event loop, one batch per iteration.
///
/// It is a class because other threads use the mailboxes while the event loop changes the batch.
final class NodeInbox<Request: Sendable>: @unchecked Sendable {
    let requests: Mailbox<Request> = Mailbox()
    let reports: Mailbox<LaneReport> = Mailbox()
    let arrivals: Mailbox<TransportEvent> = Mailbox()
    // The batch of the current iteration. Only the event loop may use it.
    private(set) var takenRequests: [Request] = []
    private(set) var takenReports: [LaneReport] = []
    private(set) var takenArrivals: [TransportEvent] = []
    private let closed: Locked<Bool> = Locked(false)

    /// True once the event loop takes no more batches. Check it after you add a request: either you see that the
    /// inbox is closed, or the event loop sees your request when it closes the inbox.
    var isClosed: Bool { closed.withLock { $0 } }

    func close() { closed.withLock { $0 = true } }

    /// Replaces the batch with everything that has arrived since the last one.
    @inline(__always)
    func takeBatch() {
        reports.swap(into: &takenReports)
        arrivals.swap(into: &takenArrivals)
        requests.swap(into: &takenRequests)
    }

    /// Moves the requests out of the batch, in order. Commands that the batch still shared would have to be copied.
    @inline(__always)
    func drainRequests(_ body: (consuming Request) -> Void) {
        if takenRequests.count > 1 { takenRequests.reverse() }
        while takenRequests.count > 0 { body(takenRequests.removeLast()) }
    }

    /// Removes the requests that no batch will take, because the inbox is closed. Any thread may call it.
    func takeLateRequests() -> [Request] {
        var late: [Request] = []
        requests.swap(into: &late)
        return late
    }
}
