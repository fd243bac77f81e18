// SPDX-License-Identifier: Apache-2.0

public import Raft

extension KVStore {
    /// The machine versions that this program can run.
    public static var machineVersions: ClosedRange<MachineVersion> {
        .first...selfHealingVersion
    }

    /// The machine version that charges commands and scripts for all their work, and that corrects some replies and error texts.
    ///
    /// It adds no command. Under earlier versions, every reply and every stored value stays as it was.
    package static let boundedWorkVersion: MachineVersion = 9

    /// The machine version from which `MEMORY USAGE` estimates real memory in scripts and transactions too.
    package static let memoryUsageVersion: MachineVersion = 10

    /// The machine version that adds the commands and options of Redis 8.8 and Valkey 9.1, their replies, and eviction.
    package static let redis8Version: MachineVersion = 11

    /// The machine version that bounds the work of compiling scripts, and that corrects the replies to some extreme arguments.
    package static let boundedInputVersion: MachineVersion = 14

    /// Not if it reads: how long its answer may be is each member's own affair.
    public static func mayBeRepeated(_ command: borrowing KVCommand) -> Bool { !command.isRead }

    /// Carries out one committed command.
    ///
    /// Allocates nothing but what is stored and what is answered.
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
        let reply = command.withCall(at: now) { call in carryOut(&call) }
        return command.isScripting ? reply : semantics.worded(reply)
    }

    @inline(__always)
    mutating func arrive(at context: ApplyContext) {
        if clusterTime < context.now { advance(to: context.now) }
        index = LogIndex(context.index.rawValue &+ revisionOffset)
        version = context.version
    }

    /// - Parameters:
    ///   - isInTransaction: Whether the answer is part of one that has to be the same on all members.
    ///   - steps: After about how many a command is to be interrupted that takes as long as what it finds. Then
    ///     ``unfinished`` has what is left to do, and what is returned means nothing.
    mutating func carryOut(
        _ call: inout CommandCall, isInTransaction: Bool = false, steps: Int = .max
    ) -> KVReply {
        call.follow(version)
        if dataLimit > 0, isTooFull(for: call) { return .error(.outOfMemory) }
        if call.command.database != 0, !call.command.spec.spansDatabases {
            return carryOutElsewhere(&call, isInTransaction, steps)
        }
        do throws(KVError) {
            switch call.command.spec.action {
            case .read(_, let read):
                let answer = try read(self, &call)
                if answer.isFound,
                    let refusal = refusal(of: answer, isInTransaction: isInTransaction)
                {
                    throw refusal
                }
                guard let long = LoggedAnswer(answer, isInTransaction: isInTransaction, semantics)
                else { return KVReply(answer) }
                return proceed(long, steps)
            case .write(_, let write):
                let reply =
                    unsafe news.isWatched
                    ? try carryOut(&call, noting: write) : try write(&self, &call)
                if !hasUnfinished { return reply }
                return goOn(with: call, steps)
            case .longWrite(_, let begin):
                guard unsafe news.isWatched else { return proceed(try begin(&self, &call), steps) }
                let marks = marks(of: call)
                let work = try begin(&self, &call)
                return proceed(NotedWork(work, of: call.command, on: marks), steps)
            case .transaction: return transact(&call)
            case .gateway: preconditionFailure("'\(call.command.name)' has come into the log")
            }
        } catch {
            return .error(error)
        }
    }

    /// Why no copy is made of an answer, which may hold one long value any number of times; nil if there is room for one.
    mutating func refusal(of answer: KVAnswer, isInTransaction: Bool) -> KVError? {
        guard isInTransaction else {
            if isTooLong(answer) { return .replyTooLarge }
            return answerRoom.take(answer) ? nil : .noRoomForAnswer
        }
        return answer.valueBytes > Self.maximumReplyBytes ? .replyTooLarge : nil
    }

    /// Goes on with a command that has only looked so far, and left what takes long in ``unfinished``.
    @inline(never)
    private mutating func goOn(with call: CommandCall, _ steps: Int) -> KVReply {
        guard let work = unfinished.take() else { return .null }
        guard unsafe news.isWatched else { return proceed(work, steps) }
        var whole = call
        whole.position = 0
        return proceed(NotedWork(work, of: call.command, on: marks(of: whole)), steps)
    }

    /// Does the first part of what takes long.
    mutating func proceed(_ work: any LongWork, _ steps: Int) -> KVReply {
        var work = work
        var left = steps
        // A script begins its commands with no steps, which must happen on all members alike.
        let mayLackValues: Bool =
            isTiered && steps > 0 && steps < .max && allocator.cache?.gate.isPartlyLoaded == true
        if !mayLackValues || isReady(for: work, steps), let reply = work.proceed(&left, on: &self) {
            // Many commands in a row that each fit one slice do not fit one together.
            lookups.handledBytes &+= (steps - left) &* Semantics.bytesPerStep
            return reply
        }
        unfinished = work
        return .null
    }

    /// Answers a command that reads, without the log; when that is right is the caller's matter.
    /// - Parameters:
    ///   - arguments: As they stand in the log.
    ///   - now: What the member takes cluster time to be, in milliseconds.
    /// - Returns: What is good until the store changes.
    package borrowing func answer(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, at now: Int64
    ) -> KVAnswer {
        var call = CommandCall(command, unsafe ByteView(arguments), now: max(now, self.now))
        call.isLogged = false
        return answer(&call)
    }

    @inline(__always)
    func answer(_ call: inout CommandCall) -> KVAnswer {
        if call.command.database != 0 { return answerElsewhere(&call) }
        guard case .read(_, let read) = call.command.spec.action else {
            return answerTransaction(&call)
        }
        do throws(KVError) {
            return try read(self, &call)
        } catch {
            return .reply(.error(error))
        }
    }

    /// Answers a long command that reads (``CommandID/isLong(_:steps:)``) for some of its keys.
    /// - Parameters:
    ///   - position: Where in the arguments the first of them is; moves on to the next part.
    ///   - steps: How many at most.
    package borrowing func answerPart(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, from position: inout Int,
        steps: Int, at now: Int64
    ) -> KVAnswer {
        let call = CommandCall(command, unsafe ByteView(arguments), now: now)
        return call.withPart(from: &position, steps: steps, .current) {
            unsafe answer(command, $0.arguments.buffer, at: now)
        }
    }

    /// How many bytes an answer with what a key has may need; 0 if there is none.
    /// - Parameter elements: How many elements of a collection are asked for, as far as that is known.
    package borrowing func valueLength(
        of key: UnsafeRawBufferPointer, in database: UInt8, elements: Int = .max
    ) -> Int {
        let key = unsafe Key(ByteView(key))
        return withDatabase(database) { store in
            guard let entry = store.peek(key, at: now) else { return 0 }
            guard elements < .max, !entry.isString, !entry.isCold else { return entry.contentBytes }
            let all = entry.elements
            let fields: HashFields? =
                entry.hasExpiringFields && !isTiered ? entry.fields(at: now) : nil
            let count: Int = fields?.count ?? all.count + (all.expiringFields?.count ?? 0)
            let bytes: Int = fields?.byteCount ?? entry.contentBytes
            return elements < count ? bytes / count * elements : bytes
        }
    }

    /// Answers a command that reads, as of ``clusterTime``.
    public borrowing func answer(_ query: borrowing KVCommand) -> KVReply {
        query.withCall(at: now) { call in
            unsafe KVReply(
                answer(call.command, call.arguments.buffer, at: now).found(in: self))
        }
    }
}
