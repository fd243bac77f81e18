// SPDX-License-Identifier: Apache-2.0

public import Raft

// Nothing that takes long is done in one go: see ``StateMachine/begin(_:_:)``.
extension KVStore {
    /// Carries out a command, or the first part of one with very many keys.
    public mutating func begin(
        _ command: consuming KVCommand, _ context: ApplyContext
    ) -> KVReply? {
        if let sharding { return begin(command, context, in: sharding) }
        return beginAdmitted(command, context)
    }

    @inline(__always)
    mutating func beginAdmitted(_ command: consuming KVCommand, _ context: ApplyContext) -> KVReply?
    {
        #if DEBUG
            unsafe Self.beforeCommand?(copy command)
        #endif
        news.begin(command)
        guard command.isLong(context.steps) else {
            arrive(at: context)
            if allocator.isTiered, !command.withCall(at: now, { isReady(for: $0) }) {
                begun = BegunCommand(WaitingCommand(copy command), isScripting: command.isScripting)
                return nil
            }
            var reply = command.withCall(at: now) { carryOut(&$0, steps: context.steps) }
            if semantics.isLegacy, !command.isScripting { reply = semantics.worded(reply) }
            if case .ok = reply {} else { lookups.handledBytes &+= reply.valueBytes }
            // Each is short, but hundreds of them on long strings are not.
            if lookups.handledSteps > context.steps, !hasUnfinished {
                _ = lookups.takeHandledSteps()
                unfinished = FinishedWork(reply: reply)
            }
            guard hasUnfinished, let work = unfinished.take() else { return reply }
            begun = BegunCommand(work, isScripting: command.isScripting)
            return nil
        }
        arrive(at: context)
        allocator.cache?.gate.reset()
        allocator.cache?.revision = revision
        begun = BegunCommand(command)
        return continueCommand(context.steps)
    }

    /// Does some of what is left over, and carries out the next part of the command that was begun, if there is one.
    public mutating func proceed(_ steps: Int) -> KVReply? {
        guard let reply = continueCommand(steps) else { return nil }
        if let sharding { finish(with: reply, in: sharding) }
        return reply
    }

    private mutating func continueCommand(_ steps: Int) -> KVReply? {
        guard freeSome(steps), var command = begun.take() else {
            return nil
        }
        guard let reply = command.carryOutPart(steps, on: &self) else {
            begun = command
            return nil
        }
        return command.isScripting ? reply : semantics.worded(reply)
    }

}

/// What a command has left to do that takes as long as what it finds.
package protocol LongWork {
    /// Does some more.
    /// - Parameter steps: About how much; then how much of that is left over.
    /// - Returns: The answer, when all is done.
    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply?

    /// Has the cold values of the next slice loaded: see ``KVStore/prepareSlice(keeping:_:)``.
    func isReady(for steps: Int, in store: borrowing KVStore) -> Bool
}

extension LongWork {
    /// By default, all values were loaded before the command began, and stay in memory until it ends.
    func isReady(for _: Int, in _: borrowing KVStore) -> Bool { true }
}

/// What was done at once by a command that may take longer.
struct FinishedWork: LongWork {
    let reply: KVReply

    func proceed(_: inout Int, on _: inout KVStore) -> KVReply? { reply }
}

/// The arguments that a call has left, for work that goes on when it has ended.
struct KeptArguments {
    private let command: CommandID
    private let now: Int64
    private let bytes: [UInt8]
    private var position = 0

    init(_ call: CommandCall) {
        (command, now) = (call.command, call.now)
        bytes = call.arguments[call.position..<call.arguments.count].bytes
    }

    var isEmpty: Bool { position == bytes.count }

    /// Begins again with the first.
    mutating func rewind() { position = 0 }

    /// Has `body` take some more.
    mutating func take<Result>(_ body: (inout CommandCall) -> Result) -> Result {
        unsafe bytes.withUnsafeBytes {
            var call = CommandCall(command, unsafe ByteView($0), now: now)
            call.position = position
            defer { position = call.position }
            return body(&call)
        }
    }
}

/// A command on its way from one part to the next.
struct BegunCommand {
    private enum Progress {
        case arguments(KVCommand, KeysProgress)
        case transaction(KVCommand, TransactionProgress)
        case work(any LongWork)
        /// A part of it is being carried out.
        case underWay
    }

    private var progress: Progress
    /// Whether its reply may be the text of a script.
    let isScripting: Bool

    init(_ command: consuming KVCommand) {
        isScripting = false
        progress =
            command.isTransaction
            ? .transaction(command, TransactionProgress()) : .arguments(command, KeysProgress())
    }

    init(_ work: any LongWork, isScripting: Bool) {
        progress = .work(work)
        self.isScripting = isScripting
    }

    /// True if the command has done nothing but wait for its values.
    var isWaitingToStart: Bool {
        guard case .work(let work as WaitingCommand) = progress else { return false }
        return !work.hasStarted
    }

    /// - Returns: The answer, when all is done.
    mutating func carryOutPart(_ steps: Int, on store: inout KVStore) -> KVReply? {
        // Taken out of here: what is in two places is copied with every change.
        var taken = Progress.underWay
        swap(&taken, &progress)
        switch consume taken {
        case .arguments(let command, var keys):
            let reply = command.withCall(at: store.now) {
                keys.carryOutPart(of: $0, steps, on: &store)
            }
            progress = .arguments(command, keys)
            return reply
        case .transaction(let command, var transaction):
            let reply = command.withCall(at: store.now) {
                transaction.carryOutPart(of: $0, steps, on: &store)
            }
            progress = .transaction(command, transaction)
            return reply
        case .work(var work):
            var left = isScripting ? steps : store.sliceLength(atMost: steps)
            let reply = store.isReady(for: work, left) ? work.proceed(&left, on: &store) : nil
            progress = .work(work)
            return reply
        case .underWay: preconditionFailure("a command in the middle of itself")
        }
    }
}
