// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON
internal import SwiftRaftPlatform

/// Lets threads make changes only while this process holds the lease. Thread-safe.
final class Leadership: Sendable {
    private let state: Locked<(deadline: Int, writes: Int)> = Locked((0, 0))

    var isHeld: Bool { state.withLock { Clock.now < $0.deadline } }
    var isWriting: Bool { state.withLock { $0.writes > 0 } }

    func hold(until deadline: Int) { state.withLock { $0.deadline = deadline } }

    func write<Result>(_ body: () throws(RequestFailure) -> Result) throws(RequestFailure) -> Result
    {
        state.withLock { $0.writes += 1 }
        defer { state.withLock { $0.writes -= 1 } }
        guard isHeld else {
            throw RequestFailure(cause: .temporary, description: "this process is not the leader")
        }
        return try body()
    }
}

/// Acquires, renews and releases the `Lease` that makes one of several operator processes the leader.
struct LeaseHolder {
    let leadership: Leadership = Leadership()
    private let api: APIClient
    private let namespace: String
    private var election: LeaseElection
    /// The lease as this process has last written it.
    private var written: JSON = .null

    private static let name: String = "kvd-operator"

    init(_ options: OperatorOptions) throws(RequestFailure) {
        election = LeaseElection(identity: options.identity, durationSeconds: options.leaseSeconds)
        api = try APIClient(options, timeout: options.leaseSeconds * 1000 / 3)
        namespace = options.ownNamespace
    }

    /// The milliseconds between two calls of ``renew()``.
    var interval: Int { election.durationSeconds * 1000 / 5 }

    private var path: String { Kind.lease.path(in: namespace, Self.name) }

    mutating func renew() throws(RequestFailure) {
        let start: Int = Clock.now
        let lease: JSON = try api.get(path)
        guard let spec = election.bid(on: lease["spec"], now: Clock.now, time: Clock.microTime)
        else { return leadership.hold(until: 0) }
        if lease.isPresent {
            written = try api.send("PUT", path, lease.merging(["spec": spec]))
        } else {
            let new: JSON = Kind.lease.object(["metadata": ["name": "\(Self.name)"], "spec": spec])
            written = try api.send("POST", Kind.lease.path(in: namespace), new)
        }
        // The last third is for requests in flight, and for clocks that run at different rates.
        leadership.hold(until: start + election.durationSeconds * 2000 / 3)
    }

    /// Lets another process take over at once. If a request is still in flight, the lease must expire instead.
    mutating func release() {
        leadership.hold(until: 0)
        guard written.isPresent, !leadership.isWriting else { return }
        written["spec"]["holderIdentity"] = .null
        _ = try? api.send("PUT", path, written)
    }
}
