// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftLua

/// The Lua machine that runs a store's scripts, one at a time. It is not replicated state.
final class ScriptMachine {
    /// The script or function that a client has called.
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
    /// See ``StoreFeature/loadedLibraries``.
    var keepsLibrariesLoaded: Bool = false
    /// The steps that the latest start was charged for a library that was already loaded. They took no time.
    private(set) var skippedSteps: Int = 0
    /// The limits of a test, which replace the settings.
    private let fixedLimits: LuaLimits?
    private let hashSeed: UInt64
    /// The index of the newest log entry that ran a script, and the position of its latest script within that entry.
    /// Unused from ``StoreFeature/independentCommands`` on.
    private var latest = (index: LogIndex.zero, place: UInt64(0))

    /// - Parameter secret: Keys the hashes of Lua's strings and tables, so that a client cannot choose colliding keys.
    init(_ limits: LuaLimits? = nil, secret: PlaceSecret = .none) {
        fixedLimits = limits
        var random = SplitMix64(seed: ~secret.rawValue)
        hashSeed = random.next()
        lua = LuaMachine(limits: limits ?? LuaLimits(), seed: hashSeed, hasRedis8Libraries: true)
    }

    /// Selects the rules and the libraries for the scripts that start from now on.
    func use(_ revision: LuaRevision, hasRedis8Libraries: Bool, limits: LuaLimits = LuaLimits()) {
        if lua.hasRedis8Libraries != hasRedis8Libraries {
            lua = LuaMachine(limits: limits, seed: hashSeed, hasRedis8Libraries: hasRedis8Libraries)
        }
        lua.revision = revision
        lua.limits = fixedLimits ?? limits
    }

    /// - Parameter spent: Steps that other scripts of its transaction have taken.
    /// - Returns: The steps of starting that count against the transaction too.
    func start(
        _ program: Program, keyCount: Int, argumentCount: Int, from call: inout CommandCall,
        seed random: UInt64, spent: Int, sharing values: LongValues
    ) -> Int {
        skippedSteps = 0
        switch program {
        case .script(let script):
            unsafe lua.start(
                script, keyCount: keyCount, argumentCount: argumentCount, random: random,
                spent: spent
            ) {
                unsafe call.next().buffer
            } long: {
                unsafe values.bytes(of: ByteView($0))
            }
        case .function(let function, let library):
            unsafe skippedSteps = lua.start(
                function, of: library, staysLoaded: keepsLibrariesLoaded, keyCount: keyCount,
                argumentCount: argumentCount, random: random, spent: spent
            ) {
                unsafe call.next().buffer
            } long: {
                unsafe values.bytes(of: ByteView($0))
            }
        }
        return lua.revision == .original ? 0 : max(0, lua.limits.steps - spent) - lua.stepsLeft
    }

    /// Returns the seed of `math.random` for the next script. It differs for each script, and is the same on all members.
    func nextSeed(in keyspace: borrowing Keyspace) -> UInt64 {
        let (index, fixed): (LogIndex, UInt64?) = (
            keyspace.clock.index, keyspace.clock.repeatable?.commandSeed
        )
        guard keyspace.semantics.lacks(.independentCommands) else {
            // Groups have entries with the same index and time.
            let group: UInt64 = UInt64(keyspace.sharding?.slots.group ?? 0)
            return fixed ?? ValueDigest.seed(keyspace.commandSeed, group)
        }
        if let fixed { return fixed & 0xFFFF_FFFF }
        latest = (index, index == latest.index ? latest.place + 1 : 0)
        return ValueDigest.seed(index.rawValue, latest.place) & 0xFFFF_FFFF
    }
}
