// SPDX-License-Identifier: Apache-2.0

/// Holds the requests that arrive before a node is ready, which includes knowing a leader.
struct EarlyRequests<Request: Sendable>: Sendable {
    private struct Waiting: Sendable {
        let request: Request
        let call: ObjectIdentifier?
        let byteCount: Int
        let deadline: MonotonicTime
    }

    private var waiting: [Waiting] = []
    private var byteCount = 0
    /// The earliest deadline of a waiting request, or nil if none is waiting.
    private(set) var deadline: MonotonicTime?
    /// True if a request was queued since the last ``takeAll()``, even if it has expired or been cancelled since.
    private(set) var hasKept: Bool = false

    /// Queues a request until the node is ready or the request's deadline passes.
    /// - Parameters:
    ///   - deadline: Nil if the caller has set no timeout.
    ///   - limit: The maximum total size of the waiting requests in bytes. A single request may
    ///     exceed it.
    /// - Returns: False if the request was not queued, because it would exceed the limit.
    mutating func keep(
        _ request: Request, of call: (any RevocableCall)? = nil, until deadline: MonotonicTime?,
        byteCount: Int, limit: Int
    ) -> Bool {
        guard waiting.isEmpty || self.byteCount + byteCount <= limit else { return false }
        self.byteCount += byteCount
        hasKept = true
        let deadline = deadline ?? MonotonicTime(nanoseconds: .max)
        waiting.append(
            Waiting(
                request: request, call: call.map { ObjectIdentifier($0) }, byteCount: byteCount,
                deadline: deadline))
        self.deadline = min(self.deadline ?? deadline, deadline)
        return true
    }

    /// Removes the request of a cancelled call.
    mutating func withdraw(_ call: any RevocableCall) {
        guard let place = waiting.firstIndex(where: { $0.call == ObjectIdentifier(call) }) else {
            return
        }
        byteCount -= waiting.remove(at: place).byteCount
        if waiting.isEmpty { deadline = nil }
    }

    /// Removes and returns the requests whose deadlines have passed.
    mutating func takeOverdue(at now: MonotonicTime) -> [Request] {
        guard let deadline, deadline <= now else { return [] }
        let overdue = waiting.filter { $0.deadline <= now }
        waiting.removeAll { $0.deadline <= now }
        self.deadline = waiting.map(\.deadline).min()
        byteCount -= overdue.reduce(0) { $0 + $1.byteCount }
        return overdue.map(\.request)
    }

    /// Removes and returns all requests, in arrival order.
    mutating func takeAll() -> [Request] {
        defer { self = EarlyRequests() }
        return waiting.map(\.request)
    }
}
