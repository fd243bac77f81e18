// SPDX-License-Identifier: Apache-2.0

/// The tables of functions that scripts find. A function is known to a script by its case's name, in
/// snake case.
enum Library: UInt8, CaseIterable {
    case base, string, table, math, coroutine, bit, `struct`, cjson, cmsgpack, redis
    /// What scripts get in their hands, but find under no name.
    case hidden

    /// For each library, its name and those of its functions in Lua. Reflection is too slow to repeat for each heap.
    fileprivate static let names: [(library: String, functions: [String])] = allCases.map {
        ("\($0)", $0.functions.map(snakeCase))
    }

    private static func snakeCase(_ name: String) -> String {
        name.map { $0.isUppercase ? "_" + $0.lowercased() : String($0) }.joined()
    }

    private var functions: [String] {
        switch self {
        case .base: BaseFunction.allCases.map { "\($0)" }
        case .string: StringFunction.allCases.map { "\($0)" }
        case .table: TableFunction.allCases.map { "\($0)" }
        case .math: MathFunction.allCases.map { "\($0)" }
        case .coroutine: CoroutineFunction.allCases.map { "\($0)" }
        case .bit: BitFunction.allCases.map { "\($0)" }
        case .struct: StructFunction.allCases.map { "\($0)" }
        case .cjson: JSONFunction.allCases.map { "\($0)" }
        case .cmsgpack: MessagePackFunction.allCases.map { "\($0)" }
        case .redis: RedisFunction.allCases.map { "\($0)" }
        case .hidden: []
        }
    }

    /// A function as a value: the library, and the function's place in it.
    func value(_ function: UInt8) -> Value { .native(UInt16(rawValue) << 8 | UInt16(function)) }
}

enum HiddenFunction: UInt8 {
    /// What `ipairs` gives to a loop.
    case nextPosition
    /// Finds a pattern for `gsub` and `gmatch`.
    case search
    case missingGlobal
    /// `os.clock`, which only a machine for Redis 8.8 names.
    case clock
    /// `cjson.decode_array_with_array_mt`, likewise.
    case markArrays
}

/// What exists before any script, and stays as it is.
struct World {
    var globals = Value.nil
    var stringMetatable = Value.nil
    /// The names of ``Metamethod``, `__index` and so on.
    var metamethods: [Value] = []
    /// The closures of ``BuiltIn``.
    var functions: [Value] = []
    var outOfMemory = Value.nil
    var err = Value.nil
    /// The names `KEYS` and `ARGV`.
    var keys = Value.nil
    var arguments = Value.nil
    /// The metatable that marks a table as a JSON array, and the key that says so. Both are nil before Redis 8.8.
    var arrayMetatable = Value.nil
    var arrayMark = Value.nil
    /// By ``Value/Kind``.
    var typeNames: [Value] = []

    // How much of each the world has; what is beyond belongs to a script.
    var functionCount = 0
    var programCount = 0
}

extension LuaMachine {
    static var next: Value { Library.base.value(BaseFunction.next.rawValue) }
    static var nextPosition: Value {
        Library.hidden.value(HiddenFunction.nextPosition.rawValue)
    }

    /// Makes what a script finds when it begins. Then all tables are closed: no script can change
    /// what the next one sees.
    mutating func createWorld() {
        do throws(Fault) {
            try prepareStack(64)
            world.globals = try heap.table()
            for name in Metamethod.names { world.metamethods.append(try heap.string(name)) }
            world.err = try heap.string("err")
            world.outOfMemory = try heap.string("not enough memory")
            for kind in Value.Kind.allCases { world.typeNames.append(try heap.string(kind.name)) }
            for library in Library.allCases where library != .hidden { try create(library) }
            try addConstants()
            for builtIn in BuiltIn.allCases {
                let program = BuiltIn.programs[builtIn.rawValue]
                world.functions.append(try load(program, isBuiltIn: true))
            }
            world.keys = try heap.string("KEYS")
            world.arguments = try heap.string("ARGV")
            forgetArguments()
            try closeTables()
        } catch {
            preconditionFailure("the world fits into any memory: \(error)")
        }
        world.functionCount = functions.count
        world.programCount = programs.count
        heap.pin(limit: limits.memory)
    }

    private mutating func create(_ library: Library) throws(Fault) {
        let table = library == .base ? world.globals : try heap.table()
        let (own, functions): (String, [String]) = Library.names[Int(library.rawValue)]
        for (index, name) in functions.enumerated() {
            try heap.set(table, name, library.value(UInt8(index)))
        }
        if library != .base { try heap.set(world.globals, own, table) }
    }

    private mutating func addConstants() throws(Fault) {
        let globals = world.globals
        try heap.set(globals, "_G", globals)
        try heap.set(globals, "_VERSION", heap.string("Lua 5.1"))
        func library(_ name: String) throws(Fault) -> Value {
            heap.get(globals, try heap.string(name))
        }
        let math = try library("math")
        try heap.set(math, "pi", Value(Double.pi))
        try heap.set(math, "huge", Value(Double.infinity))
        try heap.set(math, "mod", heap.get(math, heap.string("fmod")))
        let string = try library("string")
        try heap.set(string, "gfind", heap.get(string, heap.string("gmatch")))
        world.stringMetatable = try heap.table()
        try heap.set(world.stringMetatable, "__index", string)
        try heap.set(library("cjson"), "null", .null)
        let redis = try library("redis")
        for (name, number) in RedisFunction.constants {
            try heap.set(redis, name, Value(number))
        }
        try heap.set(redis, "REDIS_VERSION", heap.string("7.0.15"))
        if hasRedis8Libraries { try addRedis8(to: redis, json: library("cjson")) }
    }

    private mutating func addRedis8(to redis: Value, json: Value) throws(Fault) {
        try heap.set(redis, "REDIS_VERSION", heap.string("8.8.0"))
        try heap.set(redis, "REDIS_VERSION_NUM", Value(0x08_0800))
        try heap.set(world.globals, "server", redis)
        let os: Value = try heap.table()
        try heap.set(os, "clock", Library.hidden.value(HiddenFunction.clock.rawValue))
        try heap.set(world.globals, "os", os)
        try heap.set(
            json, "decode_array_with_array_mt",
            Library.hidden.value(HiddenFunction.markArrays.rawValue))
        world.arrayMark = try heap.string("__is_cjson_array")
        world.arrayMetatable = try heap.table()
        try heap.set(world.arrayMetatable, world.arrayMark, .true)
    }

    /// Makes all tables read-only, and reading a global that does not exist an error.
    private mutating func closeTables() throws(Fault) {
        let guardian = try heap.table()
        try heap.set(
            guardian, "__index", Library.hidden.value(HiddenFunction.missingGlobal.rawValue))
        heap.tables[world.globals.index].metatable = guardian
        for index in 0..<heap.tables.count { heap.tables[index].isReadOnly = true }
    }

    /// Forgets all that a script has left.
    mutating func reset() {
        frames.truncate(to: 0)
        stack.truncate(to: 0)
        top = 0
        request = nil
        waitingFault = nil
        isRunning = false
        protocolVersion = 2
        coroutineFrame = nil
        jsonOptions = JSONOptions()
        while constants.count > world.functionCount {
            unsafe heap.arena.free(constants.removeLast().base)
        }
        functions.truncate(to: world.functionCount)
        while programs.count > world.programCount { programs.removeLast() }
        output.truncate(to: 0)
        output.shrink(to: 1024)
        forgetArguments()
        heap.reset()
        if activeLibrary != nil { leaveLibrary() }
    }

    private mutating func forgetArguments() {
        heap.tables[world.globals.index].set(world.keys, .false)
        heap.tables[world.globals.index].set(world.arguments, .false)
    }

    /// Calls a native function.
    mutating func native(_ function: Value, _ call: Call) throws(Fault) -> Outcome {
        let code = UInt8(truncatingIfNeeded: function.index)
        switch Library(rawValue: UInt8(truncatingIfNeeded: function.index >> 8)) {
        case .base:
            if let function = BaseFunction(rawValue: code) { return try base(function, call) }
        case .string:
            if let function = StringFunction(rawValue: code) { return try string(function, call) }
        case .table:
            if let function = TableFunction(rawValue: code) { return try table(function, call) }
        case .math:
            if let function = MathFunction(rawValue: code) { return try math(function, call) }
        case .coroutine:
            if let function = CoroutineFunction(rawValue: code) {
                return try coroutine(function, call)
            }
        case .bit: if let function = BitFunction(rawValue: code) { return try bit(function, call) }
        case .struct:
            if let function = StructFunction(rawValue: code) {
                return try structure(function, call)
            }
        case .cjson:
            if let function = JSONFunction(rawValue: code) { return try json(function, call) }
        case .cmsgpack:
            if let function = MessagePackFunction(rawValue: code) {
                return try messagePack(function, call)
            }
        case .redis:
            if let function = RedisFunction(rawValue: code) { return try redis(function, call) }
        case .hidden:
            if let function = HiddenFunction(rawValue: code) { return try hidden(function, call) }
        case nil: break
        }
        preconditionFailure("native function \(function.index)")
    }

    private mutating func hidden(
        _ function: HiddenFunction, _ call: Call
    ) throws(Fault) -> Outcome {
        switch function {
        case .nextPosition:
            let list = try tableArgument(call, 1)
            let position = try integerArgument(call, 2) + 1
            let value = heap.get(list, Value(position))
            if value.isNil { return try one(.nil) }
            try push(Value(position))
            try push(value)
            return .results(2)
        case .search: return try search(call)
        // Replicas must read the same time, so the clock counts steps: about 200 million take a second.
        case .clock: return try one(Value(Double(limits.steps - stepsLeft - withheldSteps) / 2e8))
        case .markArrays:
            if call.count > 0 { jsonOptions.marksArrays = argument(call, 1).isTrue }
            return try one(Value(jsonOptions.marksArrays))
        case .missingGlobal:
            let bytes = try chargedText(of: argument(call, 2))
            try surcharge(bytes.count)
            let name = String(decoding: bytes, as: UTF8.self)
            throw fault("Script attempted to access nonexistent global variable '\(name)'")
        }
    }
}
