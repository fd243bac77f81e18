// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

struct IssuedCredentials: Sendable {
    let keys: S3Credentials
    /// In milliseconds since the Unix epoch; nil if they do not expire.
    let expiry: Int64?
}

/// Caches the credentials of one service, and renews them before they expire. It is thread-safe.
///
/// The first caller after the renewal time renews them. While that fails, the old ones are used until they expire.
final class TemporaryCredentials: Sendable {
    typealias Fetch = @Sendable () throws(ObjectStoreError) -> IssuedCredentials

    private struct State: Sendable {
        var issued: IssuedCredentials?
        var failure: ObjectStoreError?
        /// When the service was last asked, and when to ask it again.
        var askedAt: Int64 = 0
        var renewal: Int64 = 0
        /// It opens when the running request ends.
        var pending: Gate?
    }

    private enum Step: Sendable {
        case use(Result<S3Credentials, ObjectStoreError>)
        case wait(Gate)
        case fetch(Gate)
    }

    /// A process opens a store for each thread, and all of them share their credentials.
    private static let all: Locked<[CredentialRequest: TemporaryCredentials]> = Locked([:])

    let request: CredentialRequest
    private let fetch: Fetch
    private let clock: @Sendable () -> Int64
    private let state: Locked<State> = Locked(State())

    init(
        _ request: CredentialRequest, clock: @escaping @Sendable () -> Int64, fetch: @escaping Fetch
    ) {
        (self.request, self.clock, self.fetch) = (request, clock, fetch)
    }

    static func shared(_ request: CredentialRequest) -> TemporaryCredentials {
        let new: TemporaryCredentials = TemporaryCredentials(
            request, clock: { SystemClock.wallMilliseconds() }
        ) {
            () throws(ObjectStoreError) in try request.send()
        }
        return all.withLock { all in
            if all[request] == nil { all[request] = new }
            return all[request] ?? new
        }
    }

    func current() throws(ObjectStoreError) -> S3Credentials {
        while true {
            let now: Int64 = clock()
            switch state.withLock({ Self.nextStep(&$0, at: now) }) {
            case .use(let result): return try result.get()
            case .wait(let gate): gate.wait()
            case .fetch(let gate):
                renew()
                gate.open()
            }
        }
    }

    /// Brings the renewal forward, but to no more than one a second.
    func requestRenewal() { state.withLock { $0.renewal = min($0.renewal, $0.askedAt + 1000) } }

    private static func nextStep(_ state: inout State, at now: Int64) -> Step {
        if state.pending == nil, now >= state.renewal || now < state.askedAt - 1000 {
            let gate: Gate = Gate()
            state.pending = gate
            return .fetch(gate)
        }
        if let issued = state.issued, now < issued.expiry ?? .max {
            return .use(.success(issued.keys))
        }
        if let gate = state.pending { return .wait(gate) }
        // If new credentials seem to have expired, this machine's clock may be wrong. The server decides.
        if let issued = state.issued, state.failure == nil { return .use(.success(issued.keys)) }
        return .use(.failure(state.failure ?? .temporary("the credentials have expired")))
    }

    private func renew() {
        let result: Result<IssuedCredentials, ObjectStoreError> = Result(catching: fetch)
        let now: Int64 = clock()
        state.withLock { state in
            (state.askedAt, state.pending) = (now, nil)
            switch result {
            case .success(let issued):
                (state.issued, state.failure) = (issued, nil)
                // Ten minutes before they expire, or halfway if that is later.
                let lifetime: Int64 = issued.expiry.map { $0 - now } ?? 3_600_000
                state.renewal = now + max(500, lifetime / 2, lifetime - 600_000)
            case .failure(let error):
                let left: Int64 = state.issued.map { ($0.expiry ?? .max) - now } ?? 0
                (state.failure, state.renewal) = (error, now + min(30_000, max(500, left / 4)))
            }
        }
    }
}
