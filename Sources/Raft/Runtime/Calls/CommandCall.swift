// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// One pending call of the async `propose`: its encoded command, and the callbacks that resume the caller.
@usableFromInline @safe
final class CommandCall: PendingCall, @unchecked Sendable {
    /// How a retry of the command is recognized: by a session stamp or by an idempotency token.
    @usableFromInline
    enum Identity: Sendable {
        case stamp(SessionStamp)
        case token(CommandToken)
    }

    /// Hands a command's outcome to its caller, as a pointer to an ``AppliedCommand``. The pointer
    /// is untyped, because only the caller's code is specialized for the output type.
    @usableFromInline
    typealias Delivery = @Sendable (UnsafeRawPointer, LogIndex) -> Void

    let command: ByteWriter
    private let identity: Identity?
    fileprivate var deliver: Delivery?
    private var onFailure: (@Sendable (ProposalError) -> Void)?

    @usableFromInline
    init(_ command: ByteWriter, as identity: Identity?) {
        (self.command, self.identity) = (command, identity)
        super.init()
    }

    /// Whether the command is small and valid, so that it cannot cause a shared batch to be
    /// rejected.
    var mayShareBatch: Bool {
        if case .token(let token) = identity, !token.isValid { return false }
        return command.failure == nil && command.bytes.count <= 4096
    }

    /// A proposal batch that contains only this command.
    var batch: ProposalBatch {
        if command.failure == nil, command.bytes.count > 1 << 20 {
            let bytes: ByteReader = ByteReader(command.bytes)
            return switch identity {
            case nil: ProposalBatch(sharing: bytes)
            case .stamp(let stamp): ProposalBatch(sharing: bytes, as: stamp)
            case .token(let token): ProposalBatch(sharing: bytes, as: token)
            }
        }
        var batch: ProposalBatch = ProposalBatch()
        append(to: &batch)
        return batch
    }

    func append(to batch: inout ProposalBatch) {
        func write(to writer: inout ByteWriter) {
            writer.bytes += command.bytes
            if let failure = command.failure { writer.failure = failure }
        }
        switch identity {
        case nil: batch.append(encoding: write)
        case .stamp(let stamp): batch.append(as: stamp, encoding: write)
        case .token(let token): batch.append(as: token, encoding: write)
        }
    }

    func arm(deliver: @escaping Delivery, onFailure: @escaping @Sendable (ProposalError) -> Void)
        -> Bool
    {
        unsafe self.deliver = deliver
        self.onFailure = onFailure
        return arm { onFailure($0 ? .outcomeUnknown : .rejected(.cancelled)) }
    }

    func fail(_ error: ProposalError) { if finish() { onFailure?(error) } }
}

/// Carries the async `propose` calls that may share a batch from any thread to the event loop.
final class CommandCalls: @unchecked Sendable {
    private let mailbox: Mailbox<CommandCall> = Mailbox(capacityHint: 0)
    private var taken: [CommandCall] = []

    /// The maximum size of a command's header and its session stamp or idempotency token, in bytes.
    private static var overhead: Int { CommandHead.overhead + 32 + CommandToken.lengths.upperBound }

    /// Queues a `propose` call, and returns whether the event loop must be woken.
    func add(_ call: CommandCall) -> Bool { mailbox.append(call) }

    /// Takes the queued `propose` calls for this event-loop iteration, and returns whether there are any.
    @inline(__always)
    func take() -> Bool {
        guard !mailbox.isEmpty else { return false }
        mailbox.swap(into: &taken)
        return true
    }

    func removeTaken() -> (calls: [CommandCall], maximumBytes: Int) {
        let byteCount: Int = taken.reduce(0) { $0 + $1.command.bytes.count + Self.overhead }
        return (exchange(&taken, with: []), byteCount)
    }

    /// Fails the queued `propose` calls, because the node has stopped. Any thread may call it.
    func refuseAll() {
        var late: [CommandCall] = []
        mailbox.swap(into: &late)
        for call in late { call.fail(.rejected(.stopped)) }
    }
}

extension Outcomes {
    /// Resumes each `propose` call of a batch with its command's outcome.
    /// - Parameter calls: The calls, in the order of their commands in the batch.
    func deliver(to calls: [CommandCall]) {
        switch self {
        case .failed(let ordinals, let error): for call in calls[ordinals] { call.fail(error) }
        case .applied(let commands, let first, let index):
            unsafe commands.withUnsafeBufferPointer { buffer in
                guard let base = buffer.baseAddress else { return }
                for position in 0..<buffer.count {
                    let call: CommandCall = unsafe calls[Int(base[position].sequence - first)]
                    if call.finish() { unsafe call.deliver?(base + position, index) }
                }
            }
        }
    }
}
