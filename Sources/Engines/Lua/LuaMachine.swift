// SPDX-License-Identifier: Apache-2.0

/// Runs Lua 5.1 as Redis' scripts know it: the same text and the same answers have the same effect
/// on every machine.
///
/// It does nothing by itself. Whoever drives it takes each ``LuaEvent`` and goes on:
///
///     machine.start(script, keys: keys, arguments: arguments, random: 7)
///     while true {
///         switch machine.run(steps: 100_000) {
///         case .call(let command): machine.answer(execute(command))
///         case .mayCall(let command): machine.answer(.boolean(allows(command)))
///         case .log, .paused: continue
///         case .finished(let reply): return reply
///         }
///     }
///
/// Nothing that a script does is left for the next, so one machine can run many scripts in turn, and
/// a new one does the same as an old one.
public struct LuaMachine: ~Copyable {
    var heap: Heap
    var stack: Block<Value>
    var frames = Block<Frame>()
    var functions = Block<LoadedFunction>()
    var programs: [Program] = []
    var constants = Block<ConstantRange>()
    /// The end of a list of values whose length nobody knew before: open results, and those of
    /// native functions.
    var top = 0
    /// How many steps the script may still make.
    public internal(set) var stepsLeft: Int {
        @inline(__always) get { heap.budget.left }
        @inline(__always) set { heap.budget.left = newValue }
    }
    /// The rules for the scripts that start from now on.
    public var revision = LuaRevision.boundedCompilation
    /// True if scripts get the libraries, conversions and messages of Redis 8.8; false for those of Redis 7.0.
    ///
    /// It is fixed for a machine, because scripts can observe how much memory the libraries take.
    package let hasRedis8Libraries: Bool
    /// The limits of the scripts that start from now on.
    package var limits: LuaLimits
    /// Whether the last script has ended with an error that Redis would not have raised.
    package private(set) var endedAtLimit: Bool = false
    var metLimits: LimitRecord = LimitRecord()
    /// The tables around the part of the result that is being converted.
    var replyPath: [Int] = []
    var listAnswer: ListAnswer = ListAnswer()
    /// The steps that the running native function must not use.
    var withheldSteps: Int = 0
    /// See ``Table/entry(after:cursor:passed:)``.
    var tableCursor: Int = 0
    /// Built while native functions make a string.
    var output = Block<UInt8>()

    /// The storage of the last command, for the next.
    var spareWords: LuaWords.Storage = LuaWords.Storage()
    /// The values that exist before any script.
    var world = World()
    var random = Random(seed: 0)
    var jsonOptions = JSONOptions()
    /// The frame of the coroutine that runs, if one does.
    var coroutineFrame: Int?
    /// What the host has been asked for: where its answer goes, and whether an error is raised.
    var request: (then: Continuation, raises: Bool)?
    /// An error that came up between two runs.
    var waitingFault: Fault?
    var isRunning = false
    var libraries: LoadedLibraries = LoadedLibraries()
    /// The library whose heap is in use. It holds this machine's own heap meanwhile.
    var activeLibrary: LoadedLibrary?
    /// True while a library registers its functions in order to stay loaded. The end of that run resets nothing.
    var isLoadingLibrary: Bool = false
    /// What errors call the script.
    var name = ""

    /// Which version of RESP the script has chosen for the replies to its commands: 2 or 3.
    public internal(set) var protocolVersion = 2

    /// Makes a machine that is ready for ``start(_:keys:arguments:random:)``.
    /// - Parameters:
    ///   - limits: What each script may use.
    ///   - seed: Something that strangers don't know, against keys made to collide. It has no effect
    ///     that a script can see.
    public init(limits: LuaLimits = LuaLimits(), seed: UInt64 = 0x51AF_3C69_2B8E_D047) {
        self.init(limits: limits, seed: seed, hasRedis8Libraries: false)
    }

    package init(limits: LuaLimits, seed: UInt64, hasRedis8Libraries: Bool) {
        self.init(
            limits: limits, seed: seed, hasRedis8Libraries: hasRedis8Libraries,
            stackCapacity: Self.stackSize)
    }

    /// - Parameter stackCapacity: ``stackSize``, unless the machine never runs a script.
    init(limits: LuaLimits, seed: UInt64, hasRedis8Libraries: Bool, stackCapacity: Int) {
        self.hasRedis8Libraries = hasRedis8Libraries
        self.limits = limits
        heap = Heap(seed: seed)
        stack = Block(capacity: stackCapacity)
        createWorld()
    }

    deinit {
        for index in 0..<constants.count { unsafe heap.arena.free(constants[index].base) }
    }

    static var stackSize: Int { 200_000 }
    static var mostFrames: Int { 20_000 }

    /// Makes a script ready to run; one that has not finished is forgotten.
    /// - Parameters:
    ///   - keys: What the script sees as `KEYS`.
    ///   - arguments: What it sees as `ARGV`.
    ///   - random: Where `math.random` begins.
    ///   - spent: How many of its steps others have taken that it has to share them with.
    public mutating func start(
        _ script: LuaScript, keys: [[UInt8]], arguments: [[UInt8]], random: UInt64 = 0,
        spent: Int = 0
    ) {
        let words: LuaWords = LuaWords(keys + arguments)
        var index: Int = 0
        unsafe start(
            script, keyCount: keys.count, argumentCount: arguments.count, random: random,
            spent: spent
        ) {
            defer { index += 1 }
            return unsafe words.word(at: index)
        } long: {
            unsafe Array($0)
        }
        extendLifetime(words)
    }

    /// The same without copies of the keys and arguments.
    /// - Parameters:
    ///   - next: Returns the keys and then the arguments, one for each call.
    ///   - long: Returns an array with the bytes of a long argument, which the script shares.
    package mutating func start(
        _ script: LuaScript, keyCount: Int, argumentCount: Int, random: UInt64, spent: Int,
        next: () -> UnsafeRawBufferPointer, long: (UnsafeRawBufferPointer) -> [UInt8]
    ) {
        start(named: script.digest, random: random, spent: spent) { machine throws(Fault) in
            let keys: Value = try unsafe machine.list(count: keyCount, next, long)
            try machine.heap.set(machine.world.globals, machine.world.keys, keys)
            let arguments: Value = try unsafe machine.list(count: argumentCount, next, long)
            try machine.heap.set(machine.world.globals, machine.world.arguments, arguments)
            try machine.push(machine.load(script.program))
        }
    }

    /// - Parameter prepare: Pushes what is to be called, and its arguments.
    mutating func start(
        named name: String, random: UInt64, spent: Int,
        _ prepare: (inout LuaMachine) throws(Fault) -> Void
    ) {
        if isRunning { reset() }
        heap.budget.revision = revision
        heap.allow(limits.memory)
        metLimits = LimitRecord()
        stepsLeft = limits.steps - min(spent, limits.steps)
        self.name = name
        self.random = Random(seed: random)
        isRunning = true
        do throws(Fault) {
            if stepsLeft == 0 { throw .outOfSteps }
            try prepareStack(64)
            try prepare(&self)
            _ = try call(at: 0, count: top - 1, Continuation(kind: .host, target: 0))
        } catch {
            waitingFault = error
        }
    }

    mutating func list(_ items: [[UInt8]]) throws(Fault) -> Value {
        let table = try heap.table()
        for (index, item) in items.enumerated() {
            try surcharge(10)
            try heap.set(table, at: index + 1, heap.string(item))
        }
        return table
    }

    mutating func list(
        count: Int, _ next: () -> UnsafeRawBufferPointer,
        _ long: (UnsafeRawBufferPointer) -> [UInt8]
    ) throws(Fault) -> Value {
        let table: Value = try heap.table()
        for index in 0..<count {
            try surcharge(10)
            let word: UnsafeRawBufferPointer = unsafe next()
            let string: Value =
                try unsafe word.count > SharedStrings.threshold
                ? heap.string(long(word)) : heap.string(ByteView(word))
            try heap.set(table, at: index + 1, string)
        }
        return table
    }

    /// Runs until the script needs its host, but about so many steps at most.
    /// - Precondition: A script was started, has not finished, and waits for no answer.
    public mutating func run(steps: Int = .max) -> LuaEvent {
        precondition(isRunning && request == nil, "a script that is ready to run")
        let pause = steps >= stepsLeft ? 0 : stepsLeft - steps
        var fault = waitingFault
        waitingFault = nil
        while true {
            let hasFailed = fault != nil
            if let caught = fault {
                fault = nil
                do throws(Fault) {
                    if let stop = try unwind(caught) { return event(of: stop) }
                } catch {
                    fault = error
                    continue
                }
            }
            // A call that fails or waits for the host bypasses the check in `execute`.
            if heap.budget.isStrict {
                if stepsLeft <= 0 {
                    fault = .outOfSteps
                    continue
                }
                if hasFailed, stepsLeft <= pause { return .paused }
            }
            do throws(Fault) {
                return event(of: try execute(pausingAt: pause))
            } catch {
                fault = error
            }
        }
    }

    /// Gives the script the reply to the command that it has called.
    /// - Precondition: The last event was ``LuaEvent/call(_:)`` or ``LuaEvent/mayCall(_:)``.
    public mutating func answer(_ reply: LuaReply) {
        guard let request else { preconditionFailure("an answer that nobody waits for") }
        self.request = nil
        do throws(Fault) {
            let value = try value(of: reply)
            if case .error = reply, request.raises { throw .error(value) }
            try push(value)
            _ = try deliver(from: top - 1, count: 1, request.then)
        } catch {
            waitingFault = error
        }
    }

    /// True if the script's call is a statement, so that only an error in the reply can affect the script.
    package mutating func ignoresAnswer() -> Bool {
        request?.then.kind == .values && request?.then.wanted == 0
    }

    /// ``stepsLeft`` for a hot path. A getter that does not mutate makes another module copy the machine.
    package mutating func remainingSteps() -> Int { stepsLeft }

    /// Takes steps away from the script, for what its host does for it: nobody is to wait longer for that.
    public mutating func charge(_ steps: Int) { stepsLeft -= min(steps, limits.steps) }

    private mutating func event(of stop: consuming Stop) -> LuaEvent {
        let event: LuaEvent
        switch stop {
        case .event(let other): event = other
        case .finished(let count):
            if isLoadingLibrary { return .finished(.null) }
            event = .finished(reply(of: count > 0 ? stack[top - count] : .nil))
        }
        if case .finished(let reply) = event {
            endedAtLimit = metLimits.explains(reply)
            reset()
        }
        return event
    }
}

/// Why a machine has stopped for its host.
public enum LuaEvent: Sendable, Equatable {
    /// The script calls a command with arguments; go on with ``LuaMachine/answer(_:)``.
    case call(LuaWords)
    /// The script asks whether its user may call a command; the answer is a boolean.
    case mayCall(LuaWords)
    /// The script has something for the log; the levels are 0 for debug to 3 for warning.
    case log(level: Int, [UInt8])
    /// The steps of this turn are made.
    case paused
    /// The script has ended, with its reply.
    case finished(LuaReply)
}
