// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform
internal import Synchronization

/// Carries requests, disk reports and transport events from any thread to a node's event loop, one batch per iteration.
///
/// It is a class because other threads use the mailboxes while the event loop changes the batch.
final class NodeInbox<Request: Sendable>: @unchecked Sendable {
    let requests: Mailbox<Request> = Mailbox()
    let reports: Mailbox<LaneReport> = Mailbox()
    private let arrivals: Mailbox<TransportEvent> = Mailbox()
    /// About how many bytes of frames wait in `arrivals`.
    private let arrivedBytes: Atomic<Int> = Atomic(0)

    /// While this many bytes of received frames wait for the event loop, further frames are
    /// dropped. Only a transport with its own thread can queue so many.
    static var arrivalLimit: Int { 128 << 20 }
    // The inputs that the current event-loop iteration has taken. Only the event loop may use them.
    private(set) var takenRequests: [Request] = []
    private(set) var takenReports: [LaneReport] = []
    private(set) var takenArrivals: [TransportEvent] = []
    /// False if ``takenRequests`` is empty. In generic code, querying the array costs more than an
    /// idle iteration.
    private(set) var hasRequests: Bool = false

    private let closed: Locked<Bool> = Locked(false)

    /// True once the node has stopped taking requests. Check it after you add a request: either you
    /// see that the inbox is closed, or the event loop sees your request when it closes the inbox.
    var isClosed: Bool { closed.withLock { $0 } }

    func close() { closed.withLock { $0 = true } }

    /// Adds transport events, and returns whether the event loop must be woken. Any thread may call it.
    func add(_ events: [TransportEvent]) -> Bool {
        guard arrivedBytes.load(ordering: .relaxed) < Self.arrivalLimit else {
            return arrivals.append(
                contentsOf: events.filter { if case .received = $0 { false } else { true } })
        }
        var byteCount: Int = 0
        // The 128 bytes estimate the memory of the event and of its arrays' headers.
        for case .received(let frame) in events { byteCount += frame.byteCount + 128 }
        arrivedBytes.add(byteCount, ordering: .relaxed)
        return arrivals.append(contentsOf: events)
    }

    /// Takes the requests, disk reports and transport events that have arrived since the last iteration.
    @inline(__always)
    func takeBatch() {
        reports.swap(into: &takenReports)
        arrivedBytes.store(0, ordering: .relaxed)
        arrivals.swap(into: &takenArrivals)
        if hasRequests || !requests.isEmpty { takeRequests() }
    }

    @inline(never)
    private func takeRequests() {
        requests.swap(into: &takenRequests)
        hasRequests = takenRequests.count > 0
    }

    /// Passes this iteration's requests to `body` in order, and gives up ownership of each.
    ///
    /// If the inbox kept a reference to a request, the request's commands would have to be copied.
    @inline(__always)
    func drainRequests(_ body: (consuming Request) -> Void) {
        if takenRequests.count > 1 { takenRequests.reverse() }
        while takenRequests.count > 0 { body(takenRequests.remove(at: takenRequests.count - 1)) }
        hasRequests = false
    }

    /// Removes the requests that the event loop will never take, because the inbox is closed. Any thread may call it.
    func takeLateRequests() -> [Request] {
        var late: [Request] = []
        requests.swap(into: &late)
        return late
    }
}
