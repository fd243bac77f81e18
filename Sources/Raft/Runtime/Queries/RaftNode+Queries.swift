// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

// Queries that get the cluster time, on a durable state machine or on one of its read views.
extension RaftNode {
    /// Reads a value from a read view of a ``ReadViewStateMachine``, while commands and other queries go on.
    ///
    /// If the task is cancelled, the timeout expires or the node stops, the call throws at once, and the node
    /// interrupts the view.
    /// - Parameters:
    ///   - consistency: The consistency level of the read.
    ///   - timeout: How long to wait for the value, or `nil` for no limit of your own. ``ReplicaOptions/readTimeout``
    ///     limits only the waits before `body` starts.
    ///   - body: Computes the value on a thread that may block. It must not keep the view.
    /// - Throws: ``ReadError``, or the error of `body` or of ``ReadViewStateMachine/makeReadView()``. Neither affects
    ///   the member unless it reports damage.
    public func query<Store: ReadViewStateMachine, Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil,
        view body: @escaping @Sendable (Store.ReadView, ReadContext) throws -> Value
    ) async throws -> Value where Machine == Durable<Store> {
        try await awaitQuery { call, completion in
            startQuery(call, consistency, timeout, view: body, completion: completion)
        }
    }

    /// Reads a value that depends on the cluster time from a ``DurableStateMachine``, between two of its transactions.
    /// - Parameters:
    ///   - consistency: The consistency level of the read.
    ///   - timeout: How long to wait, as for any read.
    ///   - body: Computes the value on the state machine's thread. It may block, but commands wait meanwhile.
    /// - Throws: ``ReadError``, or the error of `body`, which does not affect the member unless it reports damage.
    @_disfavoredOverload
    public func query<Store, Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil,
        withContext body: @escaping @Sendable (Store, ReadContext) throws -> Value
    ) async throws -> Value where Machine == Durable<Store> {
        try await awaitQuery { call, completion in
            start(call, consistency, timeout) { [self] durable, context in
                let result: Result<Value, any Error> = Result {
                    try body(durable.machine, queryContext(context))
                }
                if case .failure(let error) = result { _ = durable.blamesMember(for: error) }
                if call.finish() {
                    completion(isReadSound ? result : .failure(ReadError.unavailable))
                }
                return true
            } onFailure: {
                completion(.failure($0))
            }
        }
    }

    /// Starts a query on a read view, calls `completion` once on any thread, and returns a closure that cancels it.
    package func startQuery<Store: ReadViewStateMachine, Value: Sendable>(
        _ consistency: ReadConsistency,
        view body: @escaping @Sendable (Store.ReadView, ReadContext) throws -> Value,
        completion: @escaping @Sendable (Result<Value, any Error>) -> Void
    ) -> @Sendable () -> Void where Machine == Durable<Store> {
        let call: PendingCall = PendingCall()
        startQuery(call, consistency, nil, view: body, completion: completion)
        return { [self] in cancel(call, isRead: true) }
    }

    private func startQuery<Store: ReadViewStateMachine, Value: Sendable>(
        _ call: PendingCall, _ consistency: ReadConsistency, _ timeout: Duration?,
        view body: @escaping @Sendable (Store.ReadView, ReadContext) throws -> Value,
        completion: @escaping @Sendable (Result<Value, any Error>) -> Void
    ) where Machine == Durable<Store> {
        let finish: @Sendable (Result<Value, any Error>) -> Void = {
            if call.finish() { completion($0) }
        }
        let query: ViewPool<Machine>.Query = .init(
            call: call, deadline: timeout.map { lane.deadline(in: Interval($0)) }
        ) { [self] durable, applied in
            let context: ReadContext = queryContext(applied)
            let damage: Locked<RaftError?> = durable.viewDamage
            durable.checkViewDamage()
            do {
                let view: Store.ReadView = try durable.machine.makeReadView()
                return OpenView.Uses {
                    let result: Result<Value, any Error> = Result { try body(view, context) }
                    guard case .failure(let error) = result,
                        let report = RaftError.damageReport(in: error)
                    else { return { finish(result) } }
                    damage.withLock { $0 = report }
                    self.requestViewDamageCheck(of: Store.self)
                    return { finish(.failure(ReadError.unavailable)) }
                } interrupt: {
                    Store.interrupt(view)
                }
            } catch {
                let failure: any Error =
                    durable.blamesMember(for: error) ? ReadError.unavailable : error
                finish(.failure(failure))
                return nil
            }
        } fail: {
            finish(.failure($0))
        }
        start(call, consistency, timeout) { [lane] durable, context in
            guard let views = lane.blocking?.views else {
                preconditionFailure("a durable state machine has a thread of its own")
            }
            durable.views = views
            views.admit(query, viewLimit: Store.readViewLimit, on: durable, context, for: lane)
            return true
        } onFailure: {
            completion(.failure($0))
        }
    }

    /// Makes the state machine's thread handle the damage that a query has found in a read view.
    ///
    /// If this read is refused, the next query on a view handles the damage.
    private func requestViewDamageCheck<Store: ReadViewStateMachine>(of _: Store.Type)
    where Machine == Durable<Store> {
        start(PendingCall(), .stale, nil) { durable, _ in
            durable.checkViewDamage()
            return true
        } onFailure: { _ in
        }
    }

    /// Starts a query and waits for its result. If the task is cancelled, so is the query.
    private func awaitQuery<Value: Sendable>(
        _ start: (PendingCall, @escaping @Sendable (Result<Value, any Error>) -> Void) -> Void
    ) async throws -> Value {
        let call: PendingCall = PendingCall()
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { caller in
                start(call) { caller.resume(with: $0) }
            }
        } onCancel: {
            cancel(call, isRead: true)
        }
    }
}

extension RaftNode where Machine: ~Copyable {
    /// Returns a read's context with this member's estimate of the current cluster time. Call it only in a read.
    ///
    /// In an idle cluster, the time of the last applied entry can be arbitrarily old.
    package func queryContext(_ context: ReadContext) -> ReadContext {
        let estimate: ClusterTime = lane.blocking?.clusterTime.withLock { $0 } ?? lane.clusterTime
        return ReadContext(appliedIndex: context.appliedIndex, now: max(context.now, estimate))
    }
}
