// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftLua
internal import SwiftRaftNumerics

/// Owns the scripts and the functions of a store, and the Lua machine that runs them.
struct ScriptEngine {
    /// The scripts that clients may name.
    var scripts: ScriptCache = ScriptCache()
    /// The functions that clients may call.
    var libraries: FunctionLibraries = FunctionLibraries()
    /// nil until the first script.
    var machine: ScriptMachine?
    /// The steps that the scripts of the current transaction have taken. Together they may take no more than one alone.
    var transactionSteps: Int?
    /// Set by a script that a limit has stopped, until its transaction takes it.
    var limitError: KVError?
    var growthBan: GrowthBan?
    var times: ScriptTimes = ScriptTimes()
    var growth: ScriptGrowth = ScriptGrowth()
    var settings: ScriptSettings = ScriptSettings()
    private var secret: PlaceSecret = .none
    private let clock: LogClock
    private let lookups: Lookups

    init(beside keyspace: borrowing Keyspace) {
        clock = keyspace.clock
        lookups = keyspace.lookups
    }

    mutating func replaceSecret(by secret: PlaceSecret) { (self.secret, machine) = (secret, nil) }

    private var semantics: Semantics { Semantics(clock.version) }

    /// The rules for scripts, and the wording of their errors, in the active machine version.
    var revision: LuaRevision {
        if semantics.has(.scriptSettings) { return .largeScripts }
        if semantics.has(.boundedCompilation) { return .boundedCompilation }
        return semantics.has(.boundedWork) ? .boundedWork : .original
    }

    /// The machine, set up for the active machine version.
    /// - Parameter limits: Those of a script. Function libraries register under the fixed default, also when they are restored.
    mutating func preparedMachine(_ limits: LuaLimits = LuaLimits()) -> ScriptMachine {
        let machine: ScriptMachine = machine ?? ScriptMachine(secret: secret)
        machine.use(
            revision, hasRedis8Libraries: semantics.has(.redis8Scripting),
            limits: semantics.has(.scriptSettings) ? limits : LuaLimits())
        machine.keepsLibrariesLoaded = semantics.has(.loadedLibraries)
        self.machine = machine
        return machine
    }

    /// The script with this text, from the cache or newly compiled.
    mutating func script(withText text: [UInt8]) throws(KVError) -> LuaScript {
        if let script = scripts.use(withText: text) { return script }
        let script: LuaScript = try compile(text)
        if semantics.has(.keptScripts) { scripts.trackOrigins() }
        scripts.add(script, text: text)
        return script
    }

    /// Finds a script whose SHA-1 is not in lowercase, or that this member has not compiled since it restored a snapshot.
    ///
    /// Compiling is not charged, because other members may still have the program.
    mutating func script(named name: String) throws(KVError) -> LuaScript? {
        let name: String = name.lowercased()
        if let script = scripts.use(named: name) { return script }
        guard let text = scripts.kept.text(named: name) else { return nil }
        lookups.handledBytes += text.count * 100
        var meter: CompileMeter = CompileMeter()
        let script: LuaScript = try ScriptCache.compile(text, in: revision, meter: &meter)
        scripts.keep(script, text: text)
        return script
    }

    /// `SCRIPT LOAD`
    /// - Parameter isCopy: True in a data group. The directory has accepted the script, so at the limit it is only cached.
    /// - Returns: The script's SHA-1.
    mutating func load(_ text: [UInt8], isCopy: Bool) throws(KVError) -> String {
        guard semantics.has(.keptScripts) else { return try script(withText: text).digest }
        lookups.handledBytes += text.count * 4
        let name: String = SHA1.hex(text)
        // SHA-1 collisions can be constructed. The first text keeps its name.
        if scripts.kept.text(named: name) != nil { return name }
        guard scripts.kept.hasRoom(for: text) else {
            guard isCopy else { throw .keptScriptsFull }
            return try script(withText: text).digest
        }
        let loaded: LuaScript = try scripts.contains(name) ? script(withText: text) : compile(text)
        scripts.keep(loaded, text: text)
        return name
    }

    /// Compiles a script, and charges for it. That takes about 0.1 µs for a byte.
    private mutating func compile(_ text: [UInt8]) throws(KVError) -> LuaScript {
        lookups.handledBytes += text.count * 100
        let revision: LuaRevision = revision
        let microseconds: Int = text.count / 10
        if revision != .original { try charge(microseconds: microseconds) }
        return try compile(prepaid: microseconds) { meter throws(KVError) in
            try ScriptCache.compile(text, in: revision, meter: &meter)
        }
    }

    /// Runs the compiler, and charges for the work that exceeds the prepaid microseconds, also if it fails.
    mutating func compile<Compiled>(
        prepaid: Int, _ body: (inout CompileMeter) throws(KVError) -> Compiled
    ) throws(KVError) -> Compiled {
        var meter: CompileMeter = CompileMeter()
        let result: Result<Compiled, KVError> = Result { () throws(KVError) in try body(&meter) }
        let excess: Int = meter.steps / ScriptRun.stepsOfMicrosecond - prepaid
        if excess > 0, revision >= .boundedCompilation {
            lookups.handledBytes += excess * 1024
            try charge(microseconds: meter.steps / ScriptRun.stepsOfMicrosecond, prepaid: prepaid)
        }
        return try result.get()
    }

    /// Charges upcoming work as if a script had run for that time.
    /// - Parameter prepaid: The microseconds of this work that were already counted.
    mutating func charge(microseconds: Int, prepaid: Int = 0) throws(KVError) {
        let steps: Int = microseconds * ScriptRun.stepsOfMicrosecond
        transactionSteps? += steps - prepaid * ScriptRun.stepsOfMicrosecond
        let limit: Int = semantics.has(.scriptSettings) ? settings.stepLimit : LuaLimits().steps
        let taken: Int = min(transactionSteps ?? steps, limit)
        times.noteOtherWork(steps: taken)
        guard transactionSteps ?? 0 <= limit else {
            throw .transactionOutOfSteps(revision)
        }
    }

    /// True if a script may call the command with `wordCount` words in the active machine version.
    func accepts(_ command: CommandID, wordCount: Int) -> Bool {
        command.spec.wordCounts.contains(wordCount)
            && (semantics.has(.redis8Scripting)
                || command.version(ofWords: wordCount) < StoreFeature.redis8Commands.version)
    }

    /// Whether a script may call a command in the active machine version. A blocking pop then runs without waiting.
    @inline(__always)
    func allows(_ command: CommandID) -> Bool {
        let flags: CommandFlags = command.spec.flags
        guard flags.contains(.blocking), semantics.lacks(.release4Replies) else {
            return !flags.contains(.noscript)
        }
        return !flags.contains(.noscript) && ![.list, .sortedSet].contains(command.spec.group)
    }

    /// Whether all members know a command that a script calls.
    func knows(_ command: CommandID) -> Bool {
        // Clients can use these commands under any version, but older members' scripts do not know them.
        switch command.spec.action {
        case .gateway(.operations), .gateway(.replconf), .gateway(.sync), .gateway(.psync):
            semantics.has(.redis8Commands)
        case .gateway(.group), .gateway(.forward): semantics.has(.sharding)
        case .gateway(.clock): semantics.has(.release4Commands)
        case .gateway(.scrub): semantics.has(.selfHealing)
        case .gateway(.region), .gateway(.ship): semantics.has(.regions)
        case .gateway, .read, .storeRead, .write, .longWrite, .storeWrite, .longStoreWrite,
            .transaction:
            command.spec.version <= max(clock.version, StoreFeature.scripts.version)
        }
    }
}

extension KVStore {
    /// The microseconds that the scripts of a command or a transaction may take.
    package func expectedScriptTime(of command: CommandID, _ arguments: UnsafeRawBufferPointer)
        -> Int
    {
        scripting.times.expected(of: CommandCall(command, unsafe ByteView(arguments), now: 0))
    }

    /// How many scripts clients may name.
    package var scriptCount: Int { scripting.scripts.count }
}
