// SPDX-License-Identifier: Apache-2.0

/// A text that registers functions, as `FUNCTION LOAD` takes it.
///
/// Each call finds the library as its text has left it. So its variables keep nothing from one call to the next, which a
/// machine that was started later could not know.
public struct LuaLibrary: Sendable {
    /// What the first line calls it: `#!lua name=…`.
    public let name: String
    /// In the order in which they were registered; at least one.
    public let functions: [Function]
    let program: Program
    /// The same program with Valkey's name `server` for `redis`; nil if the text does not contain that word.
    let aliasedProgram: Program?

    /// What `redis.register_function` was told.
    public struct Function: Sendable {
        /// Letters, digits and underscores.
        public let name: String
        /// What its author says of it.
        public let description: [UInt8]?
        /// What it promises or asks for.
        public let flags: LuaScript.Flags
    }

    /// How many steps a text may take to register its functions: a millisecond or two, without a pause.
    static func steps(in revision: LuaRevision) -> Int {
        switch revision {
        case .original: 250_000
        case .boundedWork, .boundedCompilation, .largeScripts: 500_000
        }
    }

    private static func timeout(in revision: LuaRevision) -> LuaSyntaxError {
        let steps = steps(in: revision)
        let reason =
            switch revision {
            case .original: "a library has \(steps) steps to register its functions"
            case .boundedWork, .boundedCompilation, .largeScripts:
                "the library took more than \(steps) steps to register its functions. Move the work into the functions"
            }
        return LuaSyntaxError("FUNCTION LOAD timeout: \(reason)", isLimit: true)
    }

    /// Compiles a text and has it register its functions.
    /// - Parameters:
    ///   - text: The source code.
    ///   - machine: Where it runs meanwhile.
    ///   - meter: Counts the work of compiling.
    /// - Throws: ``LuaSyntaxError`` if it is no program, fails, or registers nothing.
    /// - Complexity: O(*n*) in the length of the text.
    public init(_ text: [UInt8], on machine: inout LuaMachine, meter: inout CompileMeter)
        throws(LuaSyntaxError)
    {
        let head = text.prefix { $0 != ASCII.lineFeed }
        if let plain = Self.plainName(in: head) {
            name = plain
        } else {
            name = try Self.name(in: String(decoding: head, as: UTF8.self))
        }
        // The declaration replaces the first line, so that the others keep their numbers.
        func source(after declaration: String, locals: Int) -> Source {
            Source(
                text: Array(declaration.utf8) + text[head.endIndex...], name: "user_function",
                hostLocals: locals)
        }
        let revision: LuaRevision = machine.revision
        do throws(SyntaxFault) {
            program = try Program.compile(
                source(after: "local redis = ...;", locals: 1), in: revision, meter: &meter)
        } catch {
            throw LuaSyntaxError(
                message: Array("ERR Error compiling function: ".utf8) + error.message)
        }
        let aliased: Program? =
            Self.mentionsServer(text)
            ? try? Program(
                source(after: "local redis, server = ..., ...;", locals: 2), in: program.dialect,
                meter: &meter) : nil
        aliasedProgram = aliased
        // A library must register the same functions when it is restored from a snapshot, which names no revision.
        if revision != .original { machine.revision = .boundedWork }
        defer { machine.revision = revision }
        let spent = max(0, machine.limits.steps - Self.steps(in: machine.revision))
        machine.start(named: name, random: 0, spent: spent) {
            [program] machine throws(Fault) in
            try machine.pushRegistrar(of: program, aliased: aliased)
        }
        functions = try Self.registered(on: &machine).map(Function.init)
        guard !functions.isEmpty else { throw LuaSyntaxError("No functions registered") }
    }

    private static func mentionsServer(_ text: [UInt8]) -> Bool {
        text.indices.contains {
            text[$0] == UInt8(ascii: "s") && text[$0...].starts(with: "server".utf8)
        }
    }

    /// The name in a first line of the usual form, without the cost of splitting Unicode text.
    private static func plainName(in head: ArraySlice<UInt8>) -> String? {
        let opening: String.UTF8View = "#!lua name=".utf8
        guard head.starts(with: opening) else { return nil }
        return try? name(Array(head.dropFirst(opening.count)), of: "Library")
    }

    private static func name(in head: String) throws(LuaSyntaxError) -> String {
        let words = head.split { $0.isWhitespace }
        guard head.hasPrefix("#!") else { throw LuaSyntaxError("Missing library metadata") }
        guard words[0].lowercased() == "#!lua" else {
            throw LuaSyntaxError("Engine '\(words[0].dropFirst(2))' not found")
        }
        if let other = words.dropFirst().first(where: { !$0.hasPrefix("name=") }) {
            throw LuaSyntaxError("Invalid metadata value given: \(other)")
        }
        guard words.count > 1 else { throw LuaSyntaxError("Library name was not given") }
        guard words.count == 2 else {
            throw LuaSyntaxError("Invalid metadata value, name argument was given multiple times")
        }
        return try name(
            words[1].utf8.dropFirst(5).filter { $0 != UInt8(ascii: "\"") }, of: "Library")
    }

    fileprivate static func name(_ bytes: [UInt8], of kind: String) throws(LuaSyntaxError) -> String
    {
        guard !bytes.isEmpty, bytes.allSatisfy({ ASCII.isLetter($0) || ASCII.isDigit($0) }) else {
            throw LuaSyntaxError(
                "\(kind) names can only contain letters, numbers, or underscores(_) and must be at least one character long"
            )
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private static func registered(on machine: inout LuaMachine) throws(LuaSyntaxError)
        -> [LuaReply]
    {
        switch finishRegistering(on: &machine) {
        case .array(let functions): return functions
        case .error(machine.revision.stepLimitError): throw timeout(in: machine.revision)
        case .error(let message):
            throw LuaSyntaxError(
                message: Array("ERR Error registering functions: ".utf8) + message,
                isLimit: machine.endedAtLimit)
        case _: return []
        }
    }

    /// Runs a library's text to its end, and refuses its commands.
    static func finishRegistering(on machine: inout LuaMachine) -> LuaReply {
        while true {
            switch machine.run() {
            case .log, .paused: continue
            case .call, .mayCall:
                machine.answer(.error(Array("ERR only functions can call commands".utf8)))
            case .finished(let reply): return reply
            }
        }
    }

    /// Runs a library. Then it calls one of its functions, or lists for each the name, the description and the flags.
    fileprivate static let registrar = makeRegistrar(isRedis8: false, ending: callOrList)
    fileprivate static let redis8Registrar = makeRegistrar(isRedis8: true, ending: callOrList)

    /// Runs a library, and returns a function that calls one of its functions by name.
    static let loader: Program = makeRegistrar(isRedis8: true) {
        """
        \($0)
        return function(wanted, keys, arguments)
          \(missingFunctionCheck)
          return callbacks[wanted](keys, arguments)
        end
        """
    }

    private static func callOrList(_ preparation: String) -> String {
        """
        if not wanted then return list end
        \(missingFunctionCheck)
        \(preparation)
        return callbacks[wanted](keys, arguments)
        """
    }

    private static let missingFunctionCheck: String = """
        if not callbacks[wanted] then
          error('the library must register the same functions each time that it runs')
        end
        """

    /// - Parameters:
    ///   - isRedis8: A library still sees version 7.0.15 while it registers its functions: a replica that loads the
    ///     library again from a snapshot must get the functions that the others got before an upgrade.
    ///   - ending: Gets the code that prepares `redis` for a call, and returns the code that follows the library's.
    private static func makeRegistrar(isRedis8: Bool, ending: (String) -> String) -> Program {
        let version: String =
            isRedis8
            ? "REDIS_VERSION = '7.0.15', REDIS_VERSION_NUM = 0x07000F"
            : "REDIS_VERSION = redis.REDIS_VERSION, REDIS_VERSION_NUM = redis.REDIS_VERSION_NUM"
        let preparation: String = """
            own.register_function, own.call = nil, redis.call
            \(isRedis8 ? "own.REDIS_VERSION, own.REDIS_VERSION_NUM = nil, nil" : "")
            setmetatable(own, {__index = redis})
            """
        return Program(
            builtIn: """
                local library, wanted, keys, arguments = ...
                local callbacks, list, room = {}, {}, 262144
                local own = {
                  log = redis.log, LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
                  \(version)}
                local function check(value, kind, what)
                  if type(value) ~= kind then
                    error(what .. ' argument given to redis.register_function must be a ' .. kind)
                  end
                  if kind == 'string' then room = room - #value end
                  if room < 0 then error('names and descriptions of functions are too long') end
                  return value
                end
                function own.register_function(name, callback)
                  local description, flags = false, {}
                  if type(name) == 'table' then
                    local named = name
                    for key, value in next, named do
                      if key == 'function_name' then name = value
                      elseif key == 'callback' then callback = value
                      elseif key == 'description' then description = check(value, 'string', key)
                      elseif key == 'flags' then
                        for i, flag in ipairs(check(value, 'table', key)) do
                          flags[i] = check(flag, 'string', 'flag')
                        end
                      else error('unknown argument given to redis.register_function') end
                    end
                  end
                  if callbacks[check(name, 'string', 'function_name')] then
                    error('Function already exists in the library')
                  end
                  callbacks[name] = check(callback, 'function', 'callback')
                  list[#list + 1] = {name, description, flags}
                end
                library(own)
                \(ending(preparation))
                """, name: "registrar")
    }
}

extension LuaLibrary.Function {
    fileprivate init(_ listed: LuaReply) throws(LuaSyntaxError) {
        guard case .array(let parts) = listed, parts.count == 3, case .bulk(let name) = parts[0],
            case .array(let words) = parts[2]
        else { throw LuaSyntaxError("Error registering functions: invalid registration") }
        self.name = try LuaLibrary.name(name, of: "Function")
        description = if case .bulk(let text) = parts[1] { text } else { nil }
        var flags: LuaScript.Flags = []
        for case .bulk(let word) in words {
            guard let flag = LuaScript.Flags(named: String(decoding: word, as: UTF8.self)) else {
                throw LuaSyntaxError("unknown flag given")
            }
            flags.insert(flag)
        }
        self.flags = flags
    }
}

extension LuaMachine {
    /// Makes a function ready to run, as ``start(_:keys:arguments:random:spent:)`` does a script.
    /// - Parameters:
    ///   - library: The one that has registered it.
    ///   - keys: Its first argument.
    ///   - arguments: Its second.
    ///   - random: Where `math.random` begins.
    ///   - spent: How many of its steps others have taken that it has to share them with.
    public mutating func start(
        _ function: LuaLibrary.Function, of library: LuaLibrary, keys: [[UInt8]],
        arguments: [[UInt8]], random: UInt64 = 0, spent: Int = 0
    ) {
        start(named: function.name, random: random, spent: spent) { machine throws(Fault) in
            try machine.pushRegistrar(of: library.program, aliased: library.aliasedProgram)
            try machine.push(machine.heap.string(function.name))
            try machine.push(machine.list(keys))
            try machine.push(machine.list(arguments))
        }
    }

    mutating func pushRegistrar(of program: Program, aliased: Program?) throws(Fault) {
        try push(
            load(
                hasRedis8Libraries ? LuaLibrary.redis8Registrar : LuaLibrary.registrar,
                isBuiltIn: true))
        try push(load(hasRedis8Libraries ? aliased ?? program : program))
    }
}
