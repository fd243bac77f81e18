// SPDX-License-Identifier: Apache-2.0

/// Owns the count of bytes in proposed commands and pending reads, and the clients that wait for it to fall.
package final class InFlightLimit {
    private(set) var bytes = 0
    /// The part that is in a ``LargeRequest``. It raises the limit, so that other commands need not wait for it.
    private(set) var largeBytes: Int = 0
    private var limit: Int
    private var waiting = WaitList()

    init(_ limit: Int) { self.limit = limit }

    /// True if the client may start a command. Otherwise it is scheduled when the bytes in flight have fallen.
    @inline(__always)
    func admits(_ client: Client) -> Bool {
        if bytes < limit { return true }
        awaitRelease(client)
        return false
    }

    /// Schedules the client when some commands have finished.
    func awaitRelease(_ client: Client) { waiting.add(client) }

    @inline(__always)
    func add(_ count: Int) { bytes += count }

    /// - Parameter count: 0 when the command has its outcome.
    func setLargeBytes(_ count: Int) {
        let change: Int = count - exchange(&largeBytes, with: count)
        limit += change
        release(-change)
    }

    package func release(_ count: Int) {
        bytes -= count
        assert(bytes >= 0, "\(bytes) bytes are in flight")
        if !waiting.isEmpty, bytes < limit { waiting.scheduleAll() }
    }
}
