// SPDX-License-Identifier: Apache-2.0

/// What callers ask of a node that has not known a leader yet: it waits until there is one.
struct EarlyRequests<Request: Sendable>: Sendable {
    private struct Waiting: Sendable {
        let request: Request
        let call: ObjectIdentifier?
        let byteCount: Int
        let deadline: MonotonicTime
    }

    private var waiting: [Waiting] = []
    private var byteCount = 0
    /// When the first of them has to be given up; nil if none waits.
    private(set) var deadline: MonotonicTime?
    /// True if a request was kept since the last ``takeAll()``, even if it waits no more.
    private(set) var hasKept: Bool = false

    /// Keeps a request for as long as its caller waits.
    /// - Parameters:
    ///   - deadline: Nil if the caller has not said.
    ///   - limit: How many bytes may wait in all; a single request always may.
    /// - Returns: False if they would be more.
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

    /// Forgets the request of a call that was taken back.
    mutating func withdraw(_ call: any RevocableCall) {
        guard let place = waiting.firstIndex(where: { $0.call == ObjectIdentifier(call) }) else {
            return
        }
        byteCount -= waiting.remove(at: place).byteCount
        if waiting.isEmpty { deadline = nil }
    }

    /// Takes the requests whose callers wait no longer.
    mutating func takeOverdue(at now: MonotonicTime) -> [Request] {
        guard let deadline, deadline <= now else { return [] }
        let overdue = waiting.filter { $0.deadline <= now }
        waiting.removeAll { $0.deadline <= now }
        self.deadline = waiting.map(\.deadline).min()
        byteCount -= overdue.reduce(0) { $0 + $1.byteCount }
        return overdue.map(\.request)
    }

    /// Takes all, in the order in which they came.
    mutating func takeAll() -> [Request] {
        defer { self = EarlyRequests() }
        return waiting.map(\.request)
    }
}
