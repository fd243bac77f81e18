// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftLua

/// What scripts run on, one after the other; no part of the state.
final class ScriptMachine {
    /// What a client wants to be run.
    enum Program {
        case script(LuaScript)
        case function(LuaLibrary.Function, of: LuaLibrary)

        var flags: LuaScript.Flags? {
            switch self {
            case .script(let script): script.flags
            case .function(let function, _): function.flags
            }
        }
    }

    var lua: LuaMachine
    private let limits: LuaLimits
    private let hashSeed: UInt64
    /// The newest entry with a script, and how many others it has had before.
    private var latest = (index: LogIndex.zero, place: UInt64(0))
    /// Microseconds that the next one may take, going by the longest of late; as long as none was seen, by the limit.
    private(set) var expectedTime = ScriptMachine.longestTime

    /// As little is expected of none: the next may be another one, and a hundred under way are enough to be fast.
    private static let shortestTime = 5000

    /// Microseconds that any may take.
    static var longestTime: Int { LuaLimits().steps / ScriptRun.stepsOfMicrosecond }

    /// - Parameter secret: Keys the hashes of Lua's strings and tables, so that a client cannot choose colliding keys.
    init(_ limits: LuaLimits = LuaLimits(), secret: PlaceSecret = .none) {
        self.limits = limits
        var random = SplitMix64(seed: ~secret.rawValue)
        hashSeed = random.next()
        lua = LuaMachine(limits: limits, seed: hashSeed, hasRedis8Libraries: true)
    }

    /// Selects the rules and the libraries for the scripts that start from now on.
    func use(_ revision: LuaRevision, hasRedis8Libraries: Bool) {
        if lua.hasRedis8Libraries != hasRedis8Libraries {
            lua = LuaMachine(limits: limits, seed: hashSeed, hasRedis8Libraries: hasRedis8Libraries)
        }
        lua.revision = revision
    }

    /// - Parameter spent: Steps that other scripts of its transaction have taken.
    /// - Returns: The steps of starting that count against the transaction too.
    func start(
        _ program: Program, keys: [[UInt8]], arguments: [[UInt8]], at index: LogIndex, spent: Int
    ) -> Int {
        let random = seed(at: index)
        switch program {
        case .script(let script):
            lua.start(script, keys: keys, arguments: arguments, random: random, spent: spent)
        case .function(let function, let library):
            lua.start(
                function, of: library, keys: keys, arguments: arguments, random: random,
                spent: spent)
        }
        return lua.revision == .original ? 0 : max(0, limits.steps - spent) - lua.stepsLeft
    }

    /// Notes how many steps a script has taken.
    func ended(after steps: Int) {
        let time = min(steps / ScriptRun.stepsOfMicrosecond, Self.longestTime)
        expectedTime = max(time, expectedTime - expectedTime / 128, Self.shortestTime)
    }

    /// What the next script's random numbers follow from: another one each time, and the same on all members.
    private func seed(at index: LogIndex) -> UInt64 {
        latest = (index, index == latest.index ? latest.place + 1 : 0)
        return ValueDigest.folded(
            index.rawValue ^ 0x9E37_79B9_7F4A_7C15, latest.place ^ 0xC2B2_AE3D_27D4_EB4F)
    }
}

/// A script on its way from one command to the next.
struct ScriptRun: StoreWork {
    private let machine: ScriptMachine
    /// How many steps it had when it began.
    private let steps: Int
    private let rights: Rights
    /// Whose commands they are; nil if he may do everything.
    private let caller: User?
    /// Where its commands are carried out.
    private var database: UInt8
    private var hasWritten = false
    private var callCount: UInt32 = 0
    /// What the command has left to do that the script waits for.
    private var work: (any StoreWork)?
    private var isReading = false
    /// The command that the script has called, while it waits for its values.
    private var waiting: KVCommand?
    /// Set in a transaction across groups.
    private var workspace: Workspace?

    // In steps of Lua, of which the machine makes about 200 in a microsecond. What commands cost has to be counted, and the
    // same on all members: else scripts could take any time.
    static let stepsOfMicrosecond = 200
    private static let stepsOfCommand = 300
    /// For one part of a command that takes long, in its own steps.
    private static let stepsOfPart = 256
    private static let stepsOfLongRead = 10
    private static let stepsOfLongWrite = 300
    /// For an element that is gone through, and for one that is answered.
    private static let stepsOfElement = 8
    private static let stepsOfItem = 100

    /// The most bytes that a read may answer a script with: any value.
    private static let longestAnswer = KVStore.maximumValueBytes + 1024
    /// The most replies that a script gets of one command: it gets them in one go.
    private static let mostItems = 1 << 18

    /// What a script may do.
    struct Rights {
        let mayWrite: Bool
        let mayAddData: Bool

        /// - Parameters:
        ///   - flags: What the script says of itself.
        ///   - lacksRoom: Whether there is no room for more data.
        init(_ flags: LuaScript.Flags?, mayWrite: Bool, lacksRoom: Bool) throws(KVError) {
            let allowsFull = flags?.contains(.allowOOM) ?? false
            let promisesNoWrites = flags?.contains(.noWrites) ?? false
            if flags != nil, !promisesNoWrites {
                guard mayWrite else {
                    throw KVError(
                        "ERR Can not execute a script with write flag using *_ro command.")
                }
                guard !lacksRoom || allowsFull else {
                    throw KVError(
                        "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'"
                    )
                }
            }
            self.mayWrite = mayWrite && !promisesNoWrites
            mayAddData = !lacksRoom || allowsFull
        }
    }

    /// - Parameters:
    ///   - machine: Has started the script.
    ///   - startupSteps: What loading the script and its arguments took; counted as a part of the run.
    init(
        on machine: ScriptMachine, _ rights: Rights, for caller: User?, database: UInt8,
        startupSteps: Int
    ) {
        self.machine = machine
        steps = machine.lua.stepsLeft + startupSteps
        self.rights = rights
        self.caller = caller
        self.database = database
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        while steps > 0 {
            if let command = waiting.take() {
                let before: Int = machine.lua.stepsLeft
                let reply: KVReply? = execute(command, isRead: isReading, on: &store)
                if let reply {
                    answer(reply, store.semantics)
                } else if waiting != nil {
                    return nil
                }
                steps -= 1 + (before - machine.lua.stepsLeft) / Self.stepsOfMicrosecond
                continue
            }
            if let work, !store.isReady(for: work, Self.stepsOfPart) { return nil }
            if var work = work.take() {
                // What it is charged must not depend on how much is done at once here.
                var left = Self.stepsOfPart
                let reply = work.proceed(&left, on: &store)
                steps -= max(Self.stepsOfPart - left, store.lookups.takeHandledSteps())
                machine.lua.charge(
                    (Self.stepsOfPart - left)
                        * (isReading ? Self.stepsOfLongRead : Self.stepsOfLongWrite))
                if let reply { answer(reply, store.semantics) } else { self.work = work }
                continue
            }
            // What commands take counts as well: they may take longer than the script.
            let before = machine.lua.stepsLeft
            defer {
                steps -= max(1, (before - machine.lua.stepsLeft) / Self.stepsOfMicrosecond)
            }
            switch machine.lua.run(steps: min(steps, 1 << 32) * Self.stepsOfMicrosecond) {
            case .call(let words):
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
                let taken = self.steps - machine.lua.stepsLeft
                store.scripting.transactionSteps? += taken
                machine.ended(after: store.scripting.transactionSteps ?? taken)
                return KVReply(reply)
            }
        }
        return nil
    }

    private func answer(_ reply: KVReply, _ semantics: Semantics) {
        let reply: KVReply = workspace?.finish(with: reply) ?? reply
        let count = reply.itemCount
        machine.lua.charge(count * Self.stepsOfItem + reply.valueBytes / 4)
        let tooLarge = KVReply.error(isReading ? .replyTooLarge : .replyGone)
        let given = semantics.worded(count > Self.mostItems ? tooLarge : reply)
        machine.lua.answer(LuaReply(given, isRESP3: machine.lua.protocolVersion == 3, semantics))
    }

    /// What `redis.acl_check_cmd` answers.
    private func permission(for words: LuaWords, in store: borrowing KVStore) -> LuaReply {
        guard store.semantics.has(.functions) else { return .boolean(true) }
        charge(for: words)
        let invalid: String = "Invalid command passed to"
        func error(_ text: String) -> LuaReply {
            .error(Array("ERR \(text) redis.acl_check_cmd()".utf8))
        }
        guard let command = CommandID(named: words[0]), store.scripting.knows(command) else {
            return error(invalid)
        }
        guard store.scripting.accepts(command, wordCount: words.count) else {
            return error(
                store.semantics.has(.redis8Scripting) ? "Wrong number of args for" : invalid)
        }
        return .boolean(caller?.refusal(of: command, Array(words), store.semantics) == nil)
    }

    private func charge(for words: LuaWords) {
        machine.lua.charge(Self.stepsOfCommand + words.byteCount / 16 * Self.stepsOfElement)
    }

    /// Carries out a command that the script has called.
    /// - Returns: Its reply; nil if it has only begun.
    /// - Throws: If it may not be called so, in the words of Redis' `scriptCall`.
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
        guard !command.spec.flags.contains(.noscript) else { throw .notInScript }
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
        case .gateway(let own): return try answer(own, Array(words), at: store.now)
        case .transaction: throw .notInScript
        case .read, .storeRead: store.news.noteScriptRead(command, Array(words))
        case .write, .longWrite, .storeWrite, .longStoreWrite:
            guard rights.mayWrite else {
                throw KVError("ERR Write commands are not allowed from read-only scripts.")
            }
            // Who has begun to write is not stopped in the middle of it.
            guard rights.mayAddData || hasWritten || !command.makesDataGrow else {
                throw KVError(
                    "OOM command not allowed when used memory > 'maxmemory', or disks are full")
            }
            hasWritten = true
            machine.lua.charge(command.spec.group.writeSteps)
        }
        if store.semantics.has(.boundedWork) {
            // Each further word may be a key or an element, however short it is.
            let each = command.kind == .read ? Self.stepsOfCommand : command.spec.group.writeSteps
            machine.lua.charge(max(0, words.count - 8) * each / 8)
        }
        command.database = database
        var encoded: KVCommand = try KVCommand(command, words, version: store.version)
        if let caller, command.needsCaller { encoded = encoded.adding(caller: caller) }
        if command.spec.usesIndexes, store.isSharded {
            throw KVError("ERR scripts cannot use the indexes of a sharded cluster")
        }
        if let sharding = store.sharding {
            try sharding.checkSlot(ofScriptCall: encoded)
            workspace = sharding.workspace
        }
        return execute(encoded, isRead: command.kind == .read, on: &store)
    }

    private mutating func execute(
        _ command: KVCommand, isRead: Bool, on store: inout KVStore
    ) -> KVReply? {
        let passed = store.lookups.passed
        let turn = callCount
        isReading = isRead
        let reply = command.withCall(at: store.now) { call -> KVReply in
            call.turn = turn
            call.follow(store.version)
            guard workspace?.admit(&call, isStarting: true, in: &store) ?? true else {
                return .null
            }
            guard store.isReady(for: call) else {
                waiting = command
                return .null
            }
            // What takes long is only begun: how much is done of it at once must not differ between members.
            guard isRead else { return store.execute(&call, isInTransaction: true, steps: 0) }
            let answer = store.answer(&call)
            guard !answer.isFound || answer.byteCount <= Self.longestAnswer else {
                return .error(.replyTooLarge)
            }
            guard let long = LoggedAnswer(answer, isInTransaction: true, store.semantics) else {
                return KVReply(answer)
            }
            store.unfinished = long
            return .null
        }
        machine.lua.charge((store.lookups.passed - passed) * Self.stepsOfElement)
        work = store.unfinished.take()
        return work == nil && waiting == nil ? reply : nil
    }

    /// Answers a command that is the gateway's elsewhere.
    private mutating func answer(
        _ command: GatewayCommand, _ words: [[UInt8]], at now: Int64
    ) throws(KVError) -> KVReply {
        switch command {
        case .ping where words.count == 1: return .marked(Array("PONG".utf8), .status)
        case .ping where words.count == 2, .echo: return .bytes(words[1])
        case .time:
            return .array(
                [now / 1000, now % 1000 * 1000].map { .bytes(Array(String($0).utf8)) })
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
            .snapshot, .scrub, .region, .ship, .moveLeader, .member, .acl, .subscribe, .unsubscribe,
            .psubscribe,
            .punsubscribe, .ssubscribe, .sunsubscribe,
            .pubsub, .follow, .sentinel, .cluster, .role, .operations, .browser, .group, .forward:
            throw .notInScript
        }
    }
}

extension KVError {
    /// As Redis says it.
    fileprivate init(inScript refusal: Refusal) {
        let reason =
            switch refusal {
            case .command: "can't run this command or subcommand"
            case .key:
                "can't access at least one of the keys mentioned in the command arguments"
            case .channel: "can't publish to the channel mentioned in the command"
            case .option(let name): "may not use \(name), which reads any key"
            }
        self.init("ERR The user executing the script \(reason)")
    }

    fileprivate static let notInScript = KVError(
        "ERR This Redis command is not allowed from script")
}
