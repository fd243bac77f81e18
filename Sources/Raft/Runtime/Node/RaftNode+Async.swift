// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

// The async API, for callers that do not build batches.
//
// A timeout and a task's cancellation end a call in the same way. A command that has not been sent
// to a leader is withdrawn and rejected, so it is never executed. A command that a leader may have
// received cannot be withdrawn, so its outcome is unknown. A read is simply dropped.
extension RaftNode where Machine: ~Copyable {
    /// Proposes a command and waits for its output.
    ///
    /// If the task is cancelled, the call ends immediately. It throws
    /// ``ProposalError/Rejection/cancelled`` if the command had not been sent to a leader, in which
    /// case the command is never executed. Otherwise it throws ``ProposalError/outcomeUnknown``.
    /// - Parameters:
    ///   - command: The command. Every member applies it once a majority has it on disk.
    ///   - timeout: How long to wait for the output, or `nil` for no limit of your own. A timeout
    ///     ends the call as cancellation does, with ``ProposalError/Rejection/deadlineExceeded`` in
    ///     place of ``ProposalError/Rejection/cancelled``. Once the node is ready,
    ///     ``ReplicaOptions/proposalTimeout`` also applies. Until then, a call without a timeout
    ///     waits indefinitely.
    /// - Throws: ``ProposalError``. Only `rejected` guarantees that the command is not executed.
    /// - Complexity: One round trip from the leader to a majority and one disk sync on each of
    ///   those members, shared by all concurrent proposals. A follower adds one round trip to the
    ///   leader (§3.5, §10.2.1).
    @inlinable
    public func propose(
        _ command: Machine.Command, timeout: Duration? = nil
    ) async throws(ProposalError) -> Applied<Machine.Output> {
        try await propose(command, identity: nil, timeout)
    }

    /// Proposes a command in a client session (§6.3) and waits for its output.
    ///
    /// After ``ProposalError/outcomeUnknown``, retry with the same sequence number on any member.
    /// The command takes effect once, and a retry returns the original output.
    ///
    /// A rejection applies only to this attempt: an earlier attempt with an unknown outcome may
    /// still have been executed. The exception is ``ProposalError/Rejection/sessionEnded``, which
    /// applies to all attempts.
    /// - Parameters:
    ///   - command: The command. It must be the same in every attempt with this stamp.
    ///   - stamp: The command's identity in its session. See ``ClientSession``.
    ///   - timeout: How long to wait. Timeouts and cancellation work as for a plain command.
    /// - Throws: ``ProposalError``.
    @inlinable
    public func propose(
        _ command: Machine.Command, as stamp: SessionStamp, timeout: Duration? = nil
    ) async throws(ProposalError) -> Applied<Machine.Output> {
        try await propose(command, identity: .stamp(stamp), timeout)
    }

    /// Proposes a command with an idempotency token and waits for its output.
    ///
    /// Use this method for clients that have no session. After ``ProposalError/outcomeUnknown``,
    /// retry on any member with the same token, within the token's window. The command takes effect
    /// once, and a retry returns the original output. A rejection applies only to this attempt.
    /// - Parameters:
    ///   - command: The command. It must be the same in every attempt with this token.
    ///   - token: A token that you generate before the first attempt and reuse for retries.
    ///   - timeout: How long to wait. Timeouts and cancellation work as for a plain command.
    /// - Throws: ``ProposalError``.
    @inlinable
    public func propose(
        _ command: Machine.Command, as token: CommandToken, timeout: Duration? = nil
    ) async throws(ProposalError) -> Applied<Machine.Output> {
        try await propose(command, identity: .token(token), timeout)
    }

    /// Implements the public overloads of `propose`. It is inlinable so that it is specialized in
    /// the state machine's module.
    @inlinable
    func propose(_ command: Machine.Command, identity: CommandCall.Identity?, _ timeout: Duration?)
        async throws(ProposalError) -> Applied<Machine.Output>
    {
        var writer: ByteWriter = ByteWriter(capacity: 56)
        Machine.write(command: command, to: &writer)
        let isValid: Bool = Machine.canApply(ByteReader(writer.bytes), keepsOutput: identity != nil)
        let call: CommandCall = CommandCall(writer, as: identity)
        let result: Result<Applied<Machine.Output>, ProposalError> =
            await withTaskCancellationHandler {
                unsafe await withUnsafeContinuation { caller in
                    unsafe start(call, isValid: isValid, timeout) { command, index in
                        unsafe caller.resume(
                            returning: command.assumingMemoryBound(
                                to: AppliedCommand<Machine.Output>.self
                            ).pointee.outcome.result(at: index))
                    } onFailure: {
                        unsafe caller.resume(returning: .failure($0))
                    }
                }
            } onCancel: {
                cancel(call, isRead: false)
            }
        return try result.get()
    }

    @usableFromInline
    func start(
        _ call: CommandCall, isValid: Bool, _ timeout: Duration?,
        deliver: @escaping CommandCall.Delivery,
        onFailure: @escaping @Sendable (ProposalError) -> Void
    ) {
        guard unsafe call.arm(deliver: deliver, onFailure: onFailure) else { return }
        guard isValid, timeout == nil, call.mayShareBatch else {
            return submitAlone(call, isValid: isValid, timeout)
        }
        if lane.commands.add(call) { lane.wake() }
        if lane.inbox.isClosed { lane.commands.refuseAll() }
    }

    @inline(never)
    private func submitAlone(_ call: CommandCall, isValid: Bool, _ timeout: Duration?) {
        lane.request(
            .submit(
                isValid ? call.batch : examined(call.batch),
                patience(timeout.map(Interval.init), call)
            ) { $0.deliver(to: [call]) })
    }

    @usableFromInline
    func cancel(_ call: PendingCall, isRead: Bool) {
        guard !call.isFinished else { return }
        call.cancel(isRead: isRead)
        lane.request(isRead ? .withdrawRead(call) : .withdrawProposal(call))
    }

    /// Opens a client session.
    ///
    /// See ``ClientSession`` for how to use it.
    /// - Parameters:
    ///   - lifetime: The idle time after which the session expires, in cluster time. The range is
    ///     one second to one day.
    ///   - timeout: How long to wait. Timeouts and cancellation work as for a command.
    /// - Throws: ``ProposalError``. If the session was opened despite the error, it expires later.
    /// - Returns: The session's id, which is valid on every member.
    public func openSession(
        lifetime: Duration = .seconds(60), timeout: Duration? = nil
    ) async throws(ProposalError) -> SessionID {
        try await operate(.open(lifetime: Interval(lifetime)), timeout)
    }

    /// Renews a client session so that it does not expire.
    /// - Parameters:
    ///   - session: An open session.
    ///   - timeout: How long to wait. Timeouts and cancellation work as for a command.
    /// - Throws: ``ProposalError``, which is `rejected(.sessionEnded)` if the session has ended.
    public func keepAlive(
        _ session: SessionID, timeout: Duration? = nil
    ) async throws(ProposalError) {
        _ = try await operate(.keepAlive(session), timeout)
    }

    /// Closes a client session.
    ///
    /// Commands of the session that have not been executed yet will never be executed.
    /// - Parameters:
    ///   - session: An open session.
    ///   - timeout: How long to wait. Timeouts and cancellation work as for a command.
    /// - Throws: ``ProposalError``, which is `rejected(.sessionEnded)` if the session has ended.
    public func closeSession(
        _ session: SessionID, timeout: Duration? = nil
    ) async throws(ProposalError) {
        _ = try await operate(.close(session), timeout)
    }

    private func operate(
        _ operation: SessionOperation, _ timeout: Duration?
    ) async throws(ProposalError) -> SessionID {
        let call: PendingCall = PendingCall()
        let result: Result<SessionID, ProposalError> = await withTaskCancellationHandler {
            await withCheckedContinuation { caller in
                guard
                    call.arm(onCancel: { _ in
                        caller.resume(returning: .failure(.rejected(.cancelled)))
                    })
                else { return }
                lane.request(
                    .operate(operation, patience(timeout.map(Interval.init), call)) {
                        if call.finish() { caller.resume(returning: $0) }
                    })
            }
        } onCancel: {
            cancel(call, isRead: false)
        }
        return try result.get()
    }

    /// Reads a value from the state machine.
    ///
    /// If the task is cancelled, the call immediately throws ``ReadError/cancelled``.
    /// - Parameters:
    ///   - consistency: The consistency level of the read.
    ///   - timeout: How long to wait before throwing ``ReadError/deadlineExceeded``, or `nil` for
    ///     no limit of your own. Once the node is ready, ``ReplicaOptions/readTimeout`` also
    ///     applies.
    ///   - body: Computes the value. It runs on the node's event loop, so it must return quickly.
    /// - Throws: ``ReadError``.
    /// - Complexity: One round of heartbeats, shared by all concurrent reads, and no log write
    ///   (§6.4). With ``CoreOptions/usesLeases``, a read on the leader needs no messages.
    @inlinable
    public func read<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil,
        _ body: @escaping @Sendable (borrowing Machine) -> Value
    ) async throws(ReadError) -> Value {
        let call: PendingCall = PendingCall()
        let result: Result<Value, ReadError> = await withTaskCancellationHandler {
            unsafe await withUnsafeContinuation { caller in
                start(call, consistency, timeout) { [self] machine, _ in
                    let value: Value = body(machine)
                    if call.finish() {
                        unsafe caller.resume(
                            returning: isReadSound ? .success(value) : .failure(.unavailable))
                    }
                    return true
                } onFailure: {
                    unsafe caller.resume(returning: .failure($0))
                }
            }
        } onCancel: {
            cancel(call, isRead: true)
        }
        return try result.get()
    }

    @usableFromInline
    func start(
        _ call: PendingCall, _ consistency: ReadConsistency, _ timeout: Duration?,
        body: @escaping @Sendable (borrowing Machine, ReadContext) -> Bool,
        onFailure: @escaping @Sendable (ReadError) -> Void
    ) {
        guard call.arm(onCancel: { _ in onFailure(.cancelled) }) else { return }
        let reader: NodeLane<Machine>.Reader = .init(body: body) {
            if call.finish() { onFailure($0) }
        }
        lane.request(.read(consistency, patience(timeout.map(Interval.init), call), reader))
    }

    /// Returns the node's current status.
    public func status() async -> NodeStatus {
        await withCheckedContinuation { continuation in
            status { continuation.resume(returning: $0) }
        }
    }

}
