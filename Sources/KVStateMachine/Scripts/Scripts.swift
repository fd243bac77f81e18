// SPDX-License-Identifier: Apache-2.0

enum ScriptCommands: CommandFamily {
    /// The number of `SCRIPT`.
    static var cacheNumber: UInt16 { 304 }
    fileprivate static var maximumDigestBytes: Int { 1 << 20 }

    static let all: [CommandSpec] = [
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
        .storeWrite(
            cacheNumber, "script", -2, .noscript, .scripting, since: "2.6.0",
            "Manage the script cache",
            syntax: """
                LOAD script
                EXISTS sha1 [sha1 ...]
                FLUSH [ASYNC | SYNC]
                """,
            keys: .none,
            complexity: "O(N) where N is the length of the text or the number asked for.",
            from: .scripts,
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
                let isCopy: Bool = store.slots?.group ?? .directory != .directory
                return .bytes(Array(try store.scripting.load(text.bytes, isCopy: isCopy).utf8))
            case .exists: return store.findScripts(namedIn: &call)
            case .flush:
                store.scripting.scripts = ScriptCache()
                store.sharding?.scriptFlushes += 1
                return .ok
            }
        }
        .containing(
            .init("load", 3, "noscript stale", .scripting, tips: [.toAllNodes, .allSucceed]),
            .init("exists", -3, "noscript", .scripting, tips: [.toAllShards, .logicalAnd]),
            .init("flush", -2, "noscript", .scripting, tips: [.toAllNodes, .allSucceed]),
            .init(
                "kill", 2, "noscript allow_busy", .scripting, tips: [.toAllShards, .oneSucceeds]),
            .init("help", 2, "loading stale", .scripting)
        ),
    ]

    /// Resolves the first argument, which is a script's text, its SHA-1 or a function name, to the program to run.
    typealias Find = @Sendable (inout KVStore, ByteView) throws(KVError) -> ScriptMachine.Program

    private static let sent: Find = { store, text throws(KVError) in
        .script(try store.scripting.script(withText: text.bytes))
    }

    private static let named: Find = { store, name throws(KVError) in
        // Clients nearly always send lowercase digits.
        if let script = store.scripting.scripts.use(named: name.text) { return .script(script) }
        guard let script = try store.scripting.script(named: name.text) else {
            store.scripting.times.noteOtherWork(steps: 0)
            throw KVError("NOSCRIPT No matching script. Please use EVAL.")
        }
        return .script(script)
    }

    /// Creates the command entry for a command that runs a script or a function.
    static func run(
        _ number: UInt16, _ name: StaticString, mayWrite: Bool = true, since: StaticString,
        _ summary: StaticString, syntax: StaticString,
        from feature: StoreFeature = .scripts,
        _ find: @escaping Find
    ) -> CommandSpec {
        .longStoreWrite(
            number, name, -3, mayWrite ? [.noscript, .denyoom, .expands] : .noscript, .scripting,
            since: since, summary, syntax: syntax, keys: .none,
            complexity: "Depends on the script.",
            from: feature,
            check: { call throws(KVError) in
                guard call.next().count <= ScriptCache.longestText else { throw .scriptTooLong }
                _ = try call.keyCount()
                return .values
            }
        ) { store, call throws(KVError) in
            let isBanned: Bool =
                store.scripting.growthBan.take()?.applies(to: call, at: store.index) ?? false
            let text = call.next()
            let keyCount = try call.keyCount()
            var wordCount: Int = call.count
            let caller: User? = try caller(of: call, &wordCount, among: store.users)
            guard keyCount <= wordCount else { throw .syntax }
            store.scripting.times.current = ValueDigest(text).rawValue
            let script = try find(&store, text)
            let rights = try ScriptRights(
                script.flags, mayWrite: mayWrite, lacksRoom: call.command.lacksRoom || isBanned)
            let machine = store.scripting.preparedMachine(
                store.scripting.settings.limits(at: store.now, within: store.limits))
            let startupSteps = machine.start(
                script, keyCount: keyCount, argumentCount: wordCount - keyCount, from: &call,
                seed: machine.nextSeed(in: store.databases.first),
                spent: store.scripting.transactionSteps ?? 0, sharing: store.allocator.longValues)
            store.lookups.handledBytes +=
                (startupSteps - machine.skippedSteps) / ScriptRun.stepsOfMicrosecond * 1024
            return ScriptRun(
                on: machine, rights, for: caller, database: call.command.database,
                startupSteps: startupSteps)
        }
        .using(KeySpec(.counted(2), mayWrite ? .update : .read)).loading(.script)
        .reporting(
            flags: mayWrite
                ? "noscript stale skip_monitor no_mandatory_keys"
                : "readonly noscript stale skip_monitor no_mandatory_keys")
    }
}

extension CommandCall {
    /// Parses the number of keys, and checks that at least that many arguments follow.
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
            guard arguments.count <= ScriptCommands.maximumDigestBytes else {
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

extension ScriptCommands {
    /// Excludes the name of a restricted user from the word count, and looks the user up. All members do so at the same log index.
    private static func caller(
        of call: CommandCall, _ wordCount: inout Int, among users: UserTable
    ) throws(KVError) -> User? {
        guard call.command.hasCaller, wordCount > 0 else { return nil }
        wordCount -= 1
        var rest: CommandCall = call
        for _ in 0..<wordCount { _ = rest.next() }
        let name: [UInt8] = rest.next().bytes
        guard let user = users.user(named: name) else {
            throw KVError("NOPERM the user was deleted; not executed")
        }
        return user
    }
}

extension KVStore {
    /// Answers `SCRIPT EXISTS` outside the log.
    /// - Returns: nil for any other command.
    func findScripts(askedBy call: CommandCall) -> KVReply? {
        var rest: CommandCall = call
        guard call.command.spec.number == ScriptCommands.cacheNumber, rest.take("EXISTS"),
            !rest.isEmpty, call.arguments.count <= ScriptCommands.maximumDigestBytes
        else { return nil }
        return findScripts(namedIn: &rest)
    }

    fileprivate func findScripts(namedIn call: inout CommandCall) -> KVReply {
        var replies: [KVReply] = []
        while !call.isEmpty {
            // Clients nearly always send lowercase digits.
            let name: String = call.next().text
            let isThere: Bool =
                scripting.scripts.contains(name) || scripting.scripts.contains(name.lowercased())
            replies.append(.integer(isThere ? 1 : 0))
        }
        return .array(replies)
    }
}
