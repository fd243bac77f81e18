// SPDX-License-Identifier: Apache-2.0

public import Raft

// How the commands of the log run. Long ones run in slices: see ``StateMachine/begin(_:_:)``.
extension KVStore {
    /// False for a read, because each member has its own limit on the size of a read's reply.
    public static func mayBeRepeated(_ command: borrowing KVCommand) -> Bool { !command.isRead }

    /// Executes one committed command.
    ///
    /// It allocates memory only for the stored data and the reply.
    /// - Complexity: O(bytes of the command and the answer), expected.
    public mutating func apply(
        _ command: consuming KVCommand, _ context: ApplyContext
    ) -> KVReply {
        allocator.cache?.gate.mayWait = false
        defer { allocator.cache?.gate.mayWait = true }
        if let sharding {
            var reply: KVReply? = begin(command, context, in: sharding)
            while true { if let reply { return reply } else { reply = proceed(.max) } }
        }
        news.begin(command)
        arrive(at: context)
        let reply: KVReply = command.withCall(at: now) { call in execute(&call) }
        while search.hasChanges { _ = IndexUpdate.begin(before: reply, .max, in: self) }
        return command.isScripting ? reply : semantics.worded(reply)
    }

    /// Executes a command, or the first slice of a long one.
    public mutating func begin(
        _ command: consuming KVCommand, _ context: ApplyContext
    ) -> KVReply? {
        if let sharding { return begin(command, context, in: sharding) }
        return beginAdmitted(command, context)
    }

    @inline(never)
    private mutating func begin(_ command: KVCommand, _ context: ApplyContext, in state: ShardState)
        -> KVReply?
    {
        arrive(at: context)
        var command: KVCommand = command
        if let reply = state.admit(&command, in: context.term, at: now, semantics) { return reply }
        guard let reply = beginAdmitted(command, context) else { return nil }
        state.finish(with: reply, in: self)
        return reply
    }

    @inline(__always)
    private mutating func beginAdmitted(_ command: consuming KVCommand, _ context: ApplyContext)
        -> KVReply?
    {
        #if DEBUG
            unsafe Self.beforeCommand?(copy command)
        #endif
        news.begin(command)
        guard command.needsSlices(context.steps) else {
            arrive(at: context)
            if allocator.isTiered, !command.withCall(at: now, { isReady(for: $0) }) {
                begun = BegunCommand(WaitingCommand(copy command), isScripting: command.isScripting)
                return nil
            }
            var reply: KVReply = command.withCall(at: now) { execute(&$0, steps: context.steps) }
            if semantics.lacks(.plainErrorTexts), !command.isScripting {
                reply = semantics.worded(reply)
            }
            if case .ok = reply {} else { lookups.handledBytes &+= reply.valueBytes }
            if search.hasChanges, !hasUnfinished {
                unfinished = IndexUpdate.begin(before: reply, context.steps, in: self)
            }
            // Pause after enough work in total. Each command may be short, but hundreds of them on long strings take
            // long.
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
        allocator.cache?.revision = databases.first.revision
        begun = BegunCommand(command)
        return continueCommand(context.steps)
    }

    /// Does one slice of background work, and executes the next slice of the paused command, if there is one.
    public mutating func proceed(_ steps: Int) -> KVReply? {
        guard let reply = continueCommand(steps) else { return nil }
        sharding?.finish(with: reply, in: self)
        return reply
    }

    private mutating func continueCommand(_ steps: Int) -> KVReply? {
        if search.mayHaveWork, begun == nil { BackgroundIndexing.proceed(steps, in: self) }
        guard reclaimer.proceed(steps, in: &databases, &snapshot, isIdle: begun == nil),
            var command = begun.take()
        else { return nil }
        guard let reply = command.executePart(steps, on: &self) else {
            begun = command
            return nil
        }
        if search.hasChanges, let rest = IndexUpdate.begin(before: reply, steps, in: self) {
            begun = BegunCommand(rest, isScripting: command.isScripting)
            return nil
        }
        return command.isScripting ? reply : semantics.worded(reply)
    }

    @inline(__always)
    mutating func arrive(at context: ApplyContext) {
        if clock.time < clock.storeTime(at: context.now) { advance(to: context.now) }
        clock.index = LogIndex(context.index.rawValue &+ revisionOffset)
        clock.place = CommandPlace(offset: context.position.offset)
        guard clock.version != context.version else { return }
        clock.version = context.version
        search.followRules(of: context.version, in: databases.first)
    }

    /// - Parameters:
    ///   - isInTransaction: Whether the reply is part of one that has to be the same on all members.
    ///   - steps: The length of the first slice of a long command. If ``unfinished`` is set afterwards, ignore the
    ///     result.
    mutating func execute(
        _ call: inout CommandCall, isInTransaction: Bool = false, steps: Int = .max
    ) -> KVReply {
        call.follow(version)
        call.lead = clock.lead
        if limits.data > 0, limits.refuses(call, in: databases) { return .error(.outOfMemory) }
        do throws(KVError) {
            switch call.command.spec.action {
            case .read, .storeRead:
                return try executeRead(&call, isInTransaction: isInTransaction, steps)
            case .write(_, let write):
                guard call.command.database == 0 else { return try execute(write, &call, steps) }
                let reply: KVReply = try databases.first.execute(write, &call)
                return databases.first.hasUnfinished ? continueWrite(call, steps) ?? reply : reply
            case .longWrite(_, let begin):
                let work: KeyspaceWork = try databases.change(call.command.database) {
                    keyspace throws(KVError) in try KeyspaceWork(&call, in: &keyspace, begin)
                }
                return proceed(work, steps)
            case .storeWrite(_, let write): return try execute(write, &call)
            case .longStoreWrite(_, let begin): return proceed(try begin(&self, &call), steps)
            case .transaction: return TransactionProgress.executeAll(of: call, on: &self)
            case .gateway: preconditionFailure("'\(call.command.name)' has come into the log")
            }
        } catch {
            return .error(error)
        }
    }

    @inline(never)
    private mutating func executeRead(
        _ call: inout CommandCall, isInTransaction: Bool, _ steps: Int
    )
        throws(KVError) -> KVReply
    {
        let answer: KVAnswer = answer(&call)
        if answer.isFound, let refusal = refusal(of: answer, isInTransaction: isInTransaction) {
            throw refusal
        }
        guard let long = LoggedAnswer(answer, isInTransaction: isInTransaction, semantics) else {
            return reply(to: call, from: answer)
        }
        return proceed(long, steps)
    }

    /// Executes a write in a database other than 0.
    @inline(never)
    private mutating func execute(
        _ write: CommandSpec.Write, _ call: inout CommandCall, _ steps: Int
    )
        throws(KVError) -> KVReply
    {
        let reply: KVReply = try databases.change(call.command.database) {
            keyspace throws(KVError) in try keyspace.execute(write, &call)
        }
        return continueWrite(call, steps) ?? reply
    }

    @inline(never)
    private mutating func execute(_ write: CommandSpec.StoreWrite, _ call: inout CommandCall)
        throws(KVError) -> KVReply
    {
        let (hook, command): (WriteHook, CommandID) = (databases.first.hook, call.command)
        let keys: NamedKeys? = hook.beginCommand(call)
        defer {
            databases.read(command.database) { keyspace in
                hook.endCommand(keys, in: keyspace) { Change.Cause(command, isFirst: $0) }
            }
        }
        return try write(&self, &call)
    }

    /// Starts the work that a write has left in ``Keyspace/unfinished``; nil if there is none.
    @inline(never)
    private mutating func continueWrite(_ call: CommandCall, _ steps: Int) -> KVReply? {
        let work: KeyspaceWork? = databases.change(call.command.database) { keyspace in
            keyspace.unfinished.take().map { KeyspaceWork($0, of: call, in: keyspace) }
        }
        return work.map { proceed($0, steps) }
    }

    /// Executes the first slice of long work.
    private mutating func proceed(_ work: consuming any StoreWork, _ steps: Int) -> KVReply {
        var work: any StoreWork = consume work
        var left: Int = steps
        // A script starts its commands with 0 steps. That must behave the same on all members, so it never waits for
        // values.
        let mayLackValues: Bool =
            isTiered && steps > 0 && steps < .max && allocator.cache?.gate.isPartlyLoaded == true
        if !mayLackValues || isReady(for: work, steps), let reply = work.proceed(&left, on: &self) {
            // Count the steps used, because many commands that each fit into a slice may exceed one together.
            lookups.handledBytes &+= (steps - left) &* Semantics.bytesPerStep
            return reply
        }
        unfinished = work
        return .null
    }

    /// Returns the error for a reply that is too large to copy, or nil. A reply can repeat one long value any number of
    /// times.
    func refusal(of answer: KVAnswer, isInTransaction: Bool) -> KVError? {
        guard isInTransaction else {
            if isTooLong(answer) { return .replyTooLarge }
            return answerRoom.take(answer) ? nil : .noRoomForAnswer
        }
        let size: ReplyBudget = ReplyBudget(answer.valueBytes, long: answer.longBytes)
        return size.isTooLarge(semantics) ? .replyTooLarge : nil
    }
}
