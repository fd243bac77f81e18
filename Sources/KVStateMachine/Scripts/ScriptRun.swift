// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftLua

/// A running script. It can pause between slices, and executes the commands that the script calls.
struct ScriptRun: StoreWork {
    private let machine: ScriptMachine
    /// The step budget that the script had when it started.
    private let steps: Int
    private let rights: ScriptRights
    /// The user whose ACL rules apply to the script's commands; nil if the user is unrestricted.
    private let caller: User?
    /// The database in which the script's commands run.
    private var database: UInt8
    private var hasWritten = false
    private var callCount: UInt32 = 0
    /// What `TIME` has returned, in microseconds.
    private var time: Int64?
    /// The remaining work of the long command that the script is waiting for.
    private var work: (any StoreWork)? { didSet { hasWork = work != nil } }
    /// True if `work` is set. Every command checks this flag, because reading `work` would copy it.
    private var hasWork: Bool = false
    private var isReading = false
    /// See ``ScriptCosts/surcharge(_:)``.
    private var surcharge: Int = 0
    /// The command that the script has called, while it waits for its values.
    private var waiting: KVCommand?
    /// The call with long arguments that is being prepared.
    private var longCall: LongCall?
    /// Set in a transaction across groups.
    private var workspace: Workspace?

    /// The elements of a long reply that the script has yet to get.
    private var feed: ElementFeed?
    private let costs: ScriptCosts
    /// Set by the first write, unless the script is part of a transaction.
    private var savepoint: Savepoint?
    /// Set when the script has ended.
    private var outcome: (reply: KVReply, isUndone: Bool)?

    /// The machine makes about this many steps of Lua in a microsecond.
    static let stepsOfMicrosecond = 200
    /// The length of one slice of a long command that the script calls, in the store's steps.
    private static let stepsOfPart = 256

    /// - Parameters:
    ///   - machine: The machine on which the script has been started.
    ///   - startupSteps: What loading the script and its arguments took; counted as a part of the run.
    init(
        on machine: ScriptMachine, _ rights: ScriptRights, for caller: User?, database: UInt8,
        startupSteps: Int
    ) {
        self.machine = machine
        steps = machine.lua.remainingSteps() + startupSteps
        costs = machine.lua.revision == .largeScripts ? .measured : .original
        self.rights = rights
        self.caller = caller
        self.database = database
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        if outcome != nil { return settle(&steps, on: &store) }
        while steps > 0 {
            if let feed {
                guard feed.isReady(in: store) else { return nil }
                if feed.proceed(&steps, to: machine, store.semantics) { self.feed = nil }
                continue
            }
            if let longCall {
                guard proceed(longCall, &steps, on: &store) else { return nil }
                if workspace?.failure != nil { return .null }
                continue
            }
            if let command = waiting.take() {
                let before: Int = machine.lua.remainingSteps()
                let reply: KVReply? = execute(command, isRead: isReading, on: &store)
                if let reply {
                    answer(reply, store.semantics)
                } else if waiting != nil {
                    return nil
                }
                steps -= 1 + (before - machine.lua.remainingSteps()) / Self.stepsOfMicrosecond
                continue
            }
            if hasWork, let work, !store.isReady(for: work, Self.stepsOfPart) { return nil }
            if hasWork, var work = work.take() {
                // Use a fixed slice length, because the charge must not depend on this member's slicing.
                var left = Self.stepsOfPart
                let reply = work.proceed(&left, on: &store)
                steps -= max(Self.stepsOfPart - left, store.lookups.takeHandledSteps())
                machine.lua.charge(
                    (Self.stepsOfPart - left)
                        * (isReading ? costs.longRead + surcharge / 2 : costs.longWrite + surcharge)
                )
                if let reply { answer(reply, store.semantics) } else { self.work = work }
                continue
            }
            // Count the steps that are charged for commands too, because they may take longer than the script's own
            // code.
            let before = machine.lua.remainingSteps()
            defer {
                steps -= max(1, (before - machine.lua.remainingSteps()) / Self.stepsOfMicrosecond)
            }
            switch machine.lua.run(steps: min(steps, 1 << 32) * Self.stepsOfMicrosecond) {
            case .call(let words):
                surcharge = 0
                do throws(KVError) {
                    if let reply = try call(words, on: &store) { answer(reply, store.semantics) }
                } catch {
                    answer(.error(error), store.semantics)
                }
                steps -= store.lookups.takeHandledSteps()
                if workspace?.failure != nil { return .null }
                if waiting != nil { return nil }
            case .mayCall(let words): machine.lua.answer(permission(for: words, in: store))
            case .log, .paused: continue
            case .finished(let reply):
                finish(with: KVReply(reply), on: &store)
                return settle(&steps, on: &store)
            }
        }
        return nil
    }

    /// Records the script's result, and decides whether its writes are kept or undone.
    private mutating func finish(with reply: KVReply, on store: inout KVStore) {
        let taken: Int = steps - machine.lua.remainingSteps()
        store.scripting.transactionSteps? += taken
        store.scripting.times.noteRun(steps: taken)
        guard machine.lua.endedAtLimit, case .error(var error) = reply else {
            store.scripting.settings.noteReply(reply, afterSteps: taken, at: store.now)
            return outcome = (reply, false)
        }
        let (total, allowed): (Int, Int) = (
            store.scripting.transactionSteps ?? taken, machine.lua.limits.steps
        )
        error =
            store.scripting.settings.noteOverrun(after: total, of: allowed, at: store.now) ?? error
        if store.scripting.transactionSteps != nil { store.scripting.limitError = error }
        outcome = (.error(error.afterRollback), true)
    }

    /// Keeps or undoes the writes of a script that has ended.
    private mutating func settle(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        guard let (reply, isUndone) = outcome else { return nil }
        return savepoint?.end(undoing: isUndone, &steps, in: &store) ?? true ? reply : nil
    }

    private func answer(_ reply: KVReply, _ semantics: Semantics) {
        let reply: KVReply = workspace?.finish(with: reply) ?? reply
        if case .integer(let number) = reply { return machine.lua.answer(.integer(number)) }
        if let error = reply.limitError(under: semantics) { machine.lua.noteLimit(error.text) }
        let count = reply.itemCount
        machine.lua.charge(
            count * (costs.item + surcharge) + reply.valueBytes / costs.replyBytesPerStep)
        let given = semantics.worded(
            count > costs.maximumItems ? .error(isReading ? .replyTooLarge : .replyGone) : reply)
        machine.lua.answer(LuaReply(given, isRESP3: machine.lua.protocolVersion == 3, semantics))
    }

    /// Marks the refusal of a call that Redis would run. If the script does not handle it, its writes are undone.
    private func own(_ error: KVError) -> KVError {
        machine.lua.noteLimit(error.text)
        return error
    }

    /// Opens the savepoint, and checks the limits that no gateway can check for a script.
    private mutating func prepareWrite(_ command: CommandID, in store: inout KVStore)
        throws(KVError)
    {
        if savepoint == nil, store.scripting.transactionSteps == nil {
            savepoint = Savepoint(in: store)
            store.scripting.growth = ScriptGrowth()
        }
        let taken: Int = machine.lua.limits.steps - machine.lua.remainingSteps()
        guard store.scripting.growth.isDue(afterSteps: taken) else { return }
        var growth: ScriptGrowth = store.scripting.growth
        let refusal: KVError? = growth.refusal(
            of: command, afterSteps: taken, machine.lua.limits, in: store)
        store.scripting.growth = growth
        if let refusal { throw refusal }
    }

    /// What `redis.acl_check_cmd` answers.
    private func permission(for words: LuaWords, in store: borrowing KVStore) -> LuaReply {
        guard store.semantics.has(.functions) else { return .boolean(true) }
        charge(for: words)
        return .permission(of: caller, for: words, in: store)
    }

    private func charge(for words: LuaWords) {
        machine.lua.charge(costs.call + words.byteCount / 16 * costs.argumentBlock)
    }

    /// Executes a command that the script has called.
    /// - Returns: The reply; nil if the command has not finished yet.
    /// - Throws: If the script may not make this call. The error texts are those of Redis' `scriptCall`.
    private mutating func call(
        _ words: LuaWords, on store: inout KVStore
    ) throws(KVError) -> KVReply? {
        if callCount == 0 { _ = store.search.takeMarkedBytes() }
        callCount &+= 1
        charge(for: words)
        let named: CommandID? = unsafe words.withUnsafeWords { unsafe CommandID(named: $0(0)) }
        guard var command = named, store.scripting.knows(command) else {
            throw KVError("ERR Unknown Redis command called from script")
        }
        guard store.scripting.accepts(command, wordCount: words.count) else {
            throw KVError("ERR Wrong number of args calling Redis command from script")
        }
        guard store.scripting.allows(command) else {
            throw MemberCalls.isAllowedByRedis(command) ? own(.notInScript) : .notInScript
        }
        if let caller, let refusal = caller.refusal(of: command, Array(words), store.semantics) {
            store.news.note(refusal, of: caller)
            throw KVError(inScript: refusal)
        }
        if store.semantics.has(.redis8Commands),
            RadiusStore.applies(to: command),
            let stored = try RadiusStore.rewritten(command, Array(words))
        {
            return try call(LuaWords(stored), on: &store)
        }
        store.news.operations.note(scriptCall: Array(words), in: database)
        switch command.spec.action {
        case .gateway(.pubsub) where store.semantics.has(.clusterWideClients):
            var work: Int = 0
            defer { machine.lua.charge(work / 2) }
            return try ScriptPubSub.answer(
                Array(words), from: store.subscribers, store.semantics, &work)
        case .gateway(.info) where store.semantics.has(.release4Replies):
            return MemberCalls.info(Array(words), isSharded: store.isSharded)
        case .gateway(.operations(.wait)) where store.semantics.has(.release4Replies),
            .gateway(.operations(.waitForDisks)) where store.semantics.has(.release4Replies):
            return try MemberCalls.wait(Array(words))
        case .gateway(let own): return try answer(own, Array(words), in: &store)
        case .transaction: throw .notInScript
        case .read, .storeRead: store.news.noteScriptRead(command, Array(words))
        case .write, .longWrite, .storeWrite, .longStoreWrite:
            guard rights.mayWrite else {
                throw KVError("ERR Write commands are not allowed from read-only scripts.")
            }
            // A script that has already written may continue, so that it is not stopped halfway.
            guard
                rights.mayAddData || hasWritten || !command.addsData(under: store.semantics)
                    || store.semantics.has(.independentCommands)
                        && !command.makesDataGrow(with: words.dropFirst().first)
            else {
                throw KVError(
                    "OOM command not allowed when used memory > 'maxmemory', or disks are full")
            }
            hasWritten = true
            machine.lua.charge(costs.write(command))
            if store.semantics.has(.scriptRollback) { try prepareWrite(command, in: &store) }
        }
        if words.count > 8, store.semantics.has(.boundedWork) {
            // Each further word may be a key or an element, however short it is.
            let each =
                command.kind == .read ? ScriptCosts.original.call : command.spec.group.writeSteps
            machine.lua.charge(max(0, words.count - 8) * each / 8)
        }
        surcharge = costs.surcharge(command)
        if surcharge > 0 { machine.lua.charge(surcharge) }
        command.database = database
        if caller == nil, store.sharding.map({ ScriptScope(state: $0).covers(command) }) ?? true,
            let call = try CommandCall(command, borrowing: words, at: store.now, store.version)
        {
            defer { extendLifetime(words) }
            return execute(call, of: nil, isRead: command.kind == .read, on: &store)
        }
        if words.byteCount > LongValues.threshold, store.semantics.has(.largeValues) {
            longCall = try LongCall(command, words, in: store)
            return nil
        }
        return try call(command, KVCommand(command, words, version: store.version), on: &store)
    }

    /// - Returns: True once the command has been executed or refused.
    @inline(never)
    private mutating func proceed(_ long: LongCall, _ steps: inout Int, on store: inout KVStore)
        -> Bool
    {
        do throws(KVError) {
            guard let command = try long.proceed(&steps, in: store.version) else { return false }
            let reply: KVReply? = try call(long.id, command, on: &store)
            guard waiting.take() == nil else { return false }
            if let reply { answer(reply, store.semantics) }
        } catch {
            answer(.error(error), store.semantics)
        }
        longCall.take()?.end()
        return true
    }

    private mutating func call(_ command: CommandID, _ plain: KVCommand, on store: inout KVStore)
        throws(KVError) -> KVReply?
    {
        var encoded: KVCommand = plain
        if let caller, command.needsCaller { encoded = encoded.adding(caller: caller) }
        if command.spec.usesIndexes, store.isSharded {
            throw own(KVError(limit: "ERR scripts cannot use the indexes of a sharded cluster"))
        }
        if let sharding = store.sharding {
            do throws(KVError) {
                try ScriptScope(state: sharding).check(encoded, store.semantics)
            } catch {
                throw own(error)
            }
            workspace = sharding.workspace
        }
        return execute(encoded, isRead: command.kind == .read, on: &store)
    }

    private mutating func execute(
        _ command: KVCommand, isRead: Bool, on store: inout KVStore
    ) -> KVReply? {
        command.withCall(at: store.now) { execute($0, of: command, isRead: isRead, on: &store) }
    }

    /// - Parameter command: The owner of the call's arguments; nil if they have to be copied for the call to wait.
    private mutating func execute(
        _ call: CommandCall, of command: KVCommand?, isRead: Bool, on store: inout KVStore
    ) -> KVReply? {
        let passed: Int = store.lookups.passed
        var own: CommandCall = call
        own.turn = callCount
        own.follow(store.version)
        isReading = isRead
        let reply: KVReply
        if workspace?.admit(
            &own, isStarting: true, ignoresReply: machine.lua.ignoresAnswer(), in: &store) == false
        {
            reply = .null
        } else if !store.isReady(for: own) {
            (waiting, reply) = (command ?? KVCommand(copying: call), .null)
        } else if isRead {
            reply = read(&own, in: &store)
        } else {
            // With 0 steps, a long command is only started. The work in each slice must not differ between members.
            reply = store.execute(&own, isInTransaction: true, steps: 0)
        }
        machine.lua.charge((store.lookups.passed - passed) * costs.element)
        guard store.hasUnfinished else { return waiting == nil && feed == nil ? reply : nil }
        work = store.unfinished.take()
        return nil
    }

    /// - Returns: The reply. Ignore it if ``feed`` or the store's unfinished work is set afterwards.
    private mutating func read(_ call: inout CommandCall, in store: inout KVStore) -> KVReply {
        let answer: KVAnswer = store.answer(&call)
        let limits: LuaLimits? = store.semantics.has(.scriptSettings) ? machine.lua.limits : nil
        if answer.isFound, answer.byteCount > limits?.memory ?? KVStore.maximumValueBytes + 1024 {
            return .error(limits.map { .scriptMemory(for: "the reply", $0) } ?? .replyTooLarge)
        }
        guard
            let long = LoggedAnswer(
                answer, isInTransaction: true, store.semantics, scriptLimits: limits)
        else { return store.reply(to: call, from: answer) }
        if limits != nil, workspace == nil { feed = ElementFeed(answer, to: machine) }
        if feed == nil { store.unfinished = long }
        return .null
    }

    /// Answers a command that the gateway handles when it is called outside a script.
    private mutating func answer(
        _ command: GatewayCommand, _ words: [[UInt8]], in store: inout KVStore
    ) throws(KVError) -> KVReply {
        switch command {
        case .ping where words.count == 1: return .marked(Array("PONG".utf8), .status)
        case .ping where words.count == 2, .echo: return .bytes(words[1])
        case .time: return store.takeScriptTime(&time)
        case .select:
            guard let number = Int64(String(decoding: words[1], as: UTF8.self)) else {
                throw .notAnInteger
            }
            guard let number = UInt8(exactly: number), number < KVStore.databaseCount else {
                throw .noDatabase
            }
            database = number
            return .ok
        case .once, .idem, .session, .multi, .discard, .watch, .unwatch, .revision, .ping, .hello,
            .replconf, .sync, .psync,
            .auth,
            .client, .readonly, .readwrite, .reset, .quit, .command, .config, .info, .hash, .age,
            .snapshot, .scrub, .clock, .region, .ship, .moveLeader, .member, .acl, .subscribe,
            .unsubscribe,
            .psubscribe,
            .punsubscribe, .ssubscribe, .sunsubscribe,
            .pubsub, .follow, .sentinel, .cluster, .role, .operations, .browser, .group, .forward:
            throw own(.notInScript)
        }
    }
}
