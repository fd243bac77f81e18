// SPDX-License-Identifier: Apache-2.0

package import Raft
internal import SwiftRaftLua

extension CommandSpec {
    static let scripts: [CommandSpec] = [
        run(
            300, "eval", since: "2.6.0", "Run a Lua script",
            syntax: "script key-count [key ...] [argument ...]", sent),
        run(
            301, "evalsha", since: "2.6.0", "Run a cached script by its SHA-1",
            syntax: "sha1 key-count [key ...] [argument ...]",
            named),
        run(
            302, "eval_ro", mayWrite: false, since: "7.0.0", "Run a read-only Lua script",
            syntax: "script key-count [key ...] [argument ...]",
            sent),
        run(
            303, "evalsha_ro", mayWrite: false, since: "7.0.0",
            "Run a cached read-only script by its SHA-1",
            syntax: "sha1 key-count [key ...] [argument ...]", named),
        .write(
            304, "script", -2, .noscript, .scripting, since: "2.6.0",
            "Manage the script cache",
            syntax: """
                LOAD script
                EXISTS sha1 [sha1 ...]
                FLUSH [ASYNC | SYNC]
                """,
            keys: .none,
            complexity: "O(N) where N is the length of the text or the number asked for.",
            from: KVStore.scriptVersion,
            check: { call throws(KVError) in
                if case .load(let text) = try call.scriptRequest(),
                    text.count > ScriptCache.longestText
                {
                    throw .scriptTooLong
                }
                return .small
            }
        ) { store, call throws(KVError) in
            switch try call.scriptRequest() {
            case .load(let text):
                return .bytes(Array(try store.script(withText: text.bytes).digest.utf8))
            case .exists:
                var replies: [KVReply] = []
                while !call.isEmpty {
                    let isThere = store.scripts.contains(call.next().text.lowercased())
                    replies.append(.integer(isThere ? 1 : 0))
                }
                return .array(replies)
            case .flush:
                store.scripts = ScriptCache()
                store.sharding?.scriptFlushes += 1
                return .ok
            }
        }.spanning,
    ]

    /// Finds what the first argument means.
    typealias Find = @Sendable (inout KVStore, ByteView) throws(KVError) -> ScriptMachine.Program

    private static let sent: Find = { store, text throws(KVError) in
        .script(try store.script(withText: text.bytes))
    }

    private static let named: Find = { store, name throws(KVError) in
        guard let script = store.scripts.use(named: name.text.lowercased()) else {
            throw KVError("NOSCRIPT No matching script. Please use EVAL.")
        }
        return .script(script)
    }

    /// An entry for a command that runs a script or a function.
    static func run(
        _ number: UInt16, _ name: StaticString, mayWrite: Bool = true, since: StaticString,
        _ summary: StaticString, syntax: StaticString,
        from version: MachineVersion = KVStore.scriptVersion,
        _ find: @escaping Find
    ) -> CommandSpec {
        .longWrite(
            number, name, -3, mayWrite ? [.noscript, .denyoom, .expands] : .noscript, .scripting,
            since: since, summary, syntax: syntax, keys: .none,
            complexity: "Depends on the script.",
            from: version,
            check: { call throws(KVError) in
                guard call.next().count <= ScriptCache.longestText else { throw .scriptTooLong }
                _ = try call.keyCount()
                return .values
            }
        ) { store, call throws(KVError) in
            let text = call.next()
            let keyCount = try call.keyCount()
            var words: [[UInt8]] = []
            while !call.isEmpty { words.append(call.next().bytes) }
            let caller = try store.caller(of: call.command, &words)
            guard keyCount <= words.count else { throw .syntax }
            let script = try find(&store, text)
            let rights = try ScriptRun.Rights(
                script.flags, mayWrite: mayWrite, lacksRoom: call.command.lacksRoom)
            let machine = store.machineForScripts()
            let startupSteps = machine.start(
                script, keys: Array(words[..<keyCount]), arguments: Array(words[keyCount...]),
                at: store.index, spent: store.scriptSteps ?? 0)
            store.lookups.handledBytes += startupSteps / ScriptRun.stepsOfMicrosecond * 1024
            return ScriptRun(
                on: machine, rights, for: caller, database: call.command.database,
                startupSteps: startupSteps)
        }.spanning
    }
}

extension CommandCall {
    /// Takes the number of keys; so many arguments follow.
    fileprivate mutating func keyCount() throws(KVError) -> Int {
        let number = try integer()
        guard number <= count else {
            throw KVError("ERR Number of keys can't be greater than number of args")
        }
        guard number >= 0 else { throw KVError("ERR Number of keys can't be negative") }
        return Int(number)
    }

    fileprivate enum ScriptRequest {
        case load(ByteView)
        /// The names follow.
        case exists
        case flush
    }

    fileprivate mutating func scriptRequest() throws(KVError) -> ScriptRequest {
        let word = next().text
        switch word.lowercased() {
        case "load" where count == 1: return .load(next())
        case "exists" where !isEmpty:
            guard arguments.count <= 1 << 20 else {
                throw KVError(
                    "TOOLARGE SCRIPT EXISTS takes at most 1 MiB of digests; send fewer at a time")
            }
            return .exists
        case "flush":
            guard isEmpty || take("ASYNC") || take("SYNC"), isEmpty else {
                throw KVError("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
            }
            return .flush
        case "kill" where isEmpty: throw .noScriptRuns
        case "load", "exists", "kill":
            throw KVError(
                "ERR wrong number of arguments for 'script|\(word.lowercased())' command")
        case _: throw KVError("ERR unknown subcommand '\(word)'. Try SCRIPT HELP.")
        }
    }
}

extension KVStore {
    /// The machine version that knows of scripts.
    package static let scriptVersion: MachineVersion = 4

    /// Takes off the arguments for whom a script runs, if he may not do everything.
    ///
    /// It is looked up here, on all members at the same place in the log.
    fileprivate func caller(
        of command: CommandID, _ words: inout [[UInt8]]
    ) throws(KVError) -> User? {
        guard command.hasCaller, let name = words.popLast() else { return nil }
        guard let user = users.user(named: name) else {
            throw KVError("NOPERM the user was deleted; not executed")
        }
        return user
    }

    mutating func machineForScripts() -> ScriptMachine {
        let machine = scriptMachine ?? ScriptMachine(secret: secret)
        machine.use(luaRevision, isRedis8: semantics.isRedis8)
        scriptMachine = machine
        return machine
    }

    /// The rules for scripts, and the wording of their errors, in the machine version in force.
    var luaRevision: LuaRevision {
        if version >= Self.boundedInputVersion { return .boundedCompilation }
        return version >= Self.boundedWorkVersion ? .boundedWork : .original
    }

    /// The script with this text, from the cache or newly compiled. Compiling takes about 0.1 µs for a byte.
    fileprivate mutating func script(withText text: [UInt8]) throws(KVError) -> LuaScript {
        if let script = scripts.use(withText: text) { return script }
        lookups.handledBytes += text.count * 100
        let revision: LuaRevision = luaRevision
        let microseconds: Int = text.count / 10
        if revision != .original { try chargeAsScript(microseconds: microseconds) }
        let script: LuaScript = try compile(prepaid: microseconds) { meter throws(KVError) in
            try ScriptCache.compile(text, in: revision, meter: &meter)
        }
        scripts.add(script, text: text)
        return script
    }

    /// Runs the compiler, and charges for the work that exceeds the prepaid microseconds, also if it fails.
    mutating func compile<Compiled>(
        prepaid: Int, _ body: (inout CompileMeter) throws(KVError) -> Compiled
    ) throws(KVError) -> Compiled {
        var meter: CompileMeter = CompileMeter()
        let result: Result<Compiled, KVError> = Result { () throws(KVError) in try body(&meter) }
        let excess: Int = meter.steps / ScriptRun.stepsOfMicrosecond - prepaid
        if excess > 0, luaRevision == .boundedCompilation {
            lookups.handledBytes += excess * 1024
            try chargeAsScript(
                microseconds: meter.steps / ScriptRun.stepsOfMicrosecond, prepaid: prepaid)
        }
        return try result.get()
    }

    /// Counts work that is about to be done as if a script had taken as long.
    /// - Parameter prepaid: The microseconds of this work that were already counted.
    mutating func chargeAsScript(microseconds: Int, prepaid: Int = 0) throws(KVError) {
        let steps = microseconds * ScriptRun.stepsOfMicrosecond
        scriptSteps? += steps - prepaid * ScriptRun.stepsOfMicrosecond
        let taken = min(scriptSteps ?? steps, LuaLimits().steps)
        machineForScripts().ended(after: taken)
        guard scriptSteps ?? 0 <= LuaLimits().steps else {
            throw .transactionOutOfSteps(luaRevision)
        }
    }

    /// Microseconds that the next script may take, going by those of late.
    package var expectedScriptTime: Int { scriptMachine?.expectedTime ?? ScriptMachine.longestTime }

    /// How many scripts clients may name.
    package var scriptCount: Int { scripts.count }

    /// Whether a script may call a command with so many words in the machine version in force.
    func accepts(_ command: CommandID, wordCount: Int) -> Bool {
        command.spec.wordCounts.contains(wordCount)
            && (semantics.isRedis8 || command.version(ofWords: wordCount) < Self.redis8Version)
    }

    /// Whether all members know a command that a script calls.
    func knows(_ command: CommandID) -> Bool {
        // Clients can use these commands under any version, but older members' scripts do not know them.
        switch command.spec.action {
        case .gateway(.operations), .gateway(.replconf), .gateway(.sync), .gateway(.psync):
            return version >= Self.redis8Version
        case .gateway(.group), .gateway(.forward): return version >= Self.shardingVersion
        case .gateway(.scrub): return version >= Self.selfHealingVersion
        case .gateway, .read, .write, .longWrite, .transaction:
            return command.spec.version <= max(version, Self.scriptVersion)
        }
    }
}
