// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The reason why a service closes a connection or does not serve a request.
struct RequestRefusal: Error {
    let reason: ClientRefusal
    let message: String

    init(_ reason: ClientRefusal, _ message: String) {
        self.reason = reason
        // A decoding error can quote a value of any size.
        self.message = String(decoding: message.utf8.prefix(1000), as: UTF8.self)
    }
}

/// Counts all refusals, and limits the rate of reports so that a client cannot flood the log.
struct RefusalReporter {
    private(set) var counts: [ClientRefusal: Int] = [:]
    private let observe: (ClientServiceEvent) -> Void
    /// The number of refusals that were reported for each reason, in the second that ends at `periodEnd`.
    private var reported: [ClientRefusal: Int] = [:]
    private var periodEnd: MonotonicTime = .zero

    private static let eventsPerSecond: Int = 10

    init(_ observe: @escaping (ClientServiceEvent) -> Void) { self.observe = observe }

    mutating func advance(to now: MonotonicTime) {
        if periodEnd <= now { (reported, periodEnd) = ([:], now + .seconds(1)) }
    }

    mutating func report(_ refusal: RequestRefusal, of client: ClientIdentity) {
        counts[refusal.reason, default: 0] += 1
        guard reported[refusal.reason, default: 0] < Self.eventsPerSecond else { return }
        reported[refusal.reason, default: 0] += 1
        observe(
            ClientServiceEvent(client: client, refusal: refusal.reason, message: refusal.message))
    }
}
