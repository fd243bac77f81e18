// SPDX-License-Identifier: Apache-2.0

extension LuaMachine {
    /// A call of a native function, whose arguments are on the stack.
    struct Call {
        let first: Int
        let count: Int
        let then: Continuation
    }

    /// What a native function has come to.
    enum Outcome {
        /// So many results below `top`.
        case results(Int)
        /// The function that stands at a place is to be called instead, with so many arguments.
        case call(at: Int, count: Int, Continuation)
        /// Something else goes on.
        case switched
        /// The host has to answer.
        case question(LuaEvent)
        /// The host is told something; there are no results.
        case notice(LuaEvent)
    }

    /// Makes sure that the stack reaches to a place.
    @inline(__always)
    mutating func prepareStack(_ end: Int) throws(Fault) {
        if end > stack.count { try extendStack(end) }
    }

    private mutating func extendStack(_ end: Int) throws(Fault) {
        guard end <= Self.stackSize else { throw limitFault("stack overflow") }
        stack.append(.nil, count: end - stack.count)
    }

    @inline(__always)
    mutating func push(_ value: Value) throws(Fault) {
        try prepareStack(top + 1)
        stack[top] = value
        top += 1
    }

    mutating func move(from: Int, to target: Int, count: Int) throws(Fault) {
        guard from != target else { return }
        if count > 4 { try surcharge(count / 4) }
        try prepareStack(target + count)
        if target < from {
            for index in 0..<count { stack[target + index] = stack[from + index] }
        } else {
            for index in (0..<count).reversed() { stack[target + index] = stack[from + index] }
        }
    }

    // MARK: Calling

    /// Has a closure begin with the arguments behind it.
    @inline(__always)
    mutating func enter(
        _ closure: Int, at slot: Int, count: Int, _ then: Continuation
    ) throws(Fault) {
        let index = heap.closures[closure].function
        let function = functions[index]
        let parameters = function.parameterCount
        var base = slot + 1
        var extra = 0
        if function.isVariadic {
            base += count
            extra = max(0, count - parameters)
        }
        try prepareStack(base + max(function.registerCount, parameters))
        guard frames.count < Self.mostFrames else { throw fault("stack overflow") }
        if function.isVariadic {
            // The rest stays below, right before the registers.
            for index in 0..<min(parameters, count) {
                stack[base + index] = stack[slot + 1 + index]
            }
        }
        var missing = count
        while missing < parameters {
            stack[base + missing] = .nil
            missing += 1
        }
        frames.append(
            Frame(
                kind: .function, function: index, closure: closure, slot: slot, base: base,
                extra: extra, next: function.start, then: then))
    }

    /// Calls what stands at a place, whatever it is, with the arguments behind it.
    /// - Returns: What the host has to know first, if anything.
    mutating func call(
        at slot: Int, count: Int, _ then: Continuation
    ) throws(Fault) -> Stop? {
        var (slot, count, then) = (slot, count, then)
        for _ in 0..<200 {
            let function = stack[slot]
            switch function.kind {
            case .closure:
                try enter(function.index, at: slot, count: count, then)
                return nil
            case .native:
                top = slot + 1 + count
                stepsLeft -= 8
                try prepareStack(top + 64)
                switch try boundedNative(function, Call(first: slot + 1, count: count, then: then))
                {
                case .results(let results):
                    return try deliver(from: top - results, count: results, then)
                case .call(let newSlot, let newCount, let newThen):
                    (slot, count, then) = (newSlot, newCount, newThen)
                case .switched: return nil
                case .question(let event): return .event(event)
                case .notice(let event):
                    return try deliver(from: top, count: 0, then) ?? .event(event)
                }
            case .number, .nil, .boolean, .null, .string, .table, .coroutine, .cell:
                let handler = metamethod(.call, of: function)
                guard handler.isFunction else { throw typeFault("call", function) }
                try move(from: slot, to: slot + 1, count: count + 1)
                stack[slot] = handler
                count += 1
            }
        }
        throw fault("C stack overflow")
    }

    /// Calls a native function. It cannot pause, so it gets only a part of a large step limit.
    @inline(__always)
    private mutating func boundedNative(_ function: Value, _ call: Call) throws(Fault) -> Outcome {
        withheldSteps = max(0, stepsLeft - max(100_000_000, limits.steps / 4))
        stepsLeft -= withheldSteps
        defer { stepsLeft += withheldSteps }
        return try native(function, call)
    }

    /// Calls a function in the place of the one that runs.
    mutating func tailCall(at slot: Int, count: Int) throws(Fault) -> Stop? {
        let function = stack[slot]
        guard function.isClosure else {
            // The next instruction returns what comes of it.
            return try call(at: slot, count: count, Continuation(kind: .values, target: slot))
        }
        let frame = frames.removeLast()
        try move(from: slot, to: frame.slot, count: count + 1)
        try enter(function.index, at: frame.slot, count: count, frame.then)
        return nil
    }

    /// Calls a function with values, above all that is in use.
    mutating func callMetamethod(
        _ handler: Value, _ values: (Value, Value), _ third: Value? = nil, _ then: Continuation
    ) throws(Fault) {
        let frame = frames[frames.count - 1]
        let slot = frame.base + functions[frame.function].registerCount
        top = slot
        try push(handler)
        try push(values.0)
        try push(values.1)
        if let third { try push(third) }
        // `redis.call` can be a metamethod, too, but who needs it?
        if try call(at: slot, count: third == nil ? 2 : 3, then) != nil {
            request = nil
            throw limitFault("attempt to yield across metamethod/C-call boundary")
        }
    }

    // MARK: Returning

    /// Gives the results of a call, whose frame is gone, to whoever wants them.
    /// - Returns: Something if the host wants them.
    mutating func deliver(
        from: Int, count: Int, _ then: Continuation
    ) throws(Fault) -> Stop? {
        var (from, count, then) = (from, count, then)
        while true {
            switch then.kind {
            case .values:
                let wanted = then.wanted == Continuation.all ? count : then.wanted
                try move(from: from, to: then.target, count: min(count, wanted))
                if wanted > count {
                    try prepareStack(then.target + wanted)
                    for index in count..<wanted { stack[then.target + index] = .nil }
                }
                if then.wanted == Continuation.all { top = then.target + count }
                return nil
            case .comparison:
                decide(count > 0 && stack[from].isTrue, says: then.target)
                return nil
            case .guarded:
                let frame = frames.removeLast()
                if frame.kind == .resume { leaveCoroutine(frame, .dead) }
                try move(from: from, to: frame.slot + 1, count: count)
                stack[frame.slot] = .true
                (from, count, then) = (frame.slot, count + 1, frame.then)
            case .handled:
                let frame = frames.removeLast()
                stack[frame.slot + 1] = count > 0 ? stack[from] : .nil
                stack[frame.slot] = .false
                (from, count, then) = (frame.slot, 2, frame.then)
            case .host:
                top = from + count
                return .finished(count)
            }
        }
    }

    /// Has the jump behind a comparison be taken, or left out.
    mutating func decide(_ truth: Bool, says expected: Int) {
        if truth != (expected == 1) { frames[frames.count - 1].next.jump(1) }
    }

    /// Gives an error to the nearest `pcall`, `xpcall` or `resume`, whose caller goes on.
    /// - Returns: What the host has to know: the script's reply if there is none.
    mutating func unwind(_ fault: Fault) throws(Fault) -> Stop? {
        let error: Value
        switch fault {
        case .error(let value): error = value
        case .outOfMemory:
            error = world.outOfMemory
            noteLimit(Array("not enough memory".utf8))
        case .outOfSteps: return .event(.finished(limitReply(heap.budget.revision.stepLimitError)))
        }
        discardOutput()
        try surcharge(framesAboveScript)
        let place = placeOfError
        while frames.count > 0 {
            let frame = frames.removeLast()
            switch frame.kind {
            case .function: continue
            case .resume: leaveCoroutine(frame, .dead)
            case .pcall, .handler: break
            case .xpcall:
                frames.append(frame)
                frames[frames.count - 1].kind = .handler
                // A coroutine that overflowed the stack while it was resumed has only its saved values there.
                try prepareStack(frame.slot + 3)
                stack[frame.slot + 1] = stack[frame.slot]
                stack[frame.slot + 2] = error
                let then = Continuation(kind: .handled, target: frame.slot + 1)
                return try call(at: frame.slot + 1, count: 1, then)
            }
            stack[frame.slot] = .false
            stack[frame.slot + 1] = frame.kind == .resume ? error : message(of: error)
            return try deliver(from: frame.slot, count: 2, frame.then)
        }
        var reply = finalMessage(error, at: place)
        if case .outOfMemory = fault, revision >= .largeScripts {
            reply += " The limit is script-max-memory, \(limits.memory) bytes.".utf8
        }
        try surcharge(reply.count / 4)
        return .event(.finished(.error(reply)))
    }

    // MARK: Closures

    /// Makes a closure of a function that belongs to the same program as the one that runs.
    mutating func makeClosure(_ i: Instruction, _ registers: Registers) throws(Fault) -> Value {
        let frame = frames[frames.count - 1]
        let running = functions[frame.function]
        let captures = programs[running.program].functions[i.long].captures
        try surcharge(captures.count / 4)
        let outer = heap.closures[frame.closure]
        let closure = try closure(
            frame.function - running.index + i.long, count: captures.count)
        let cells = unsafe heap.closures[closure.index].cells
        for (index, capture) in captures.enumerated() {
            let origin: Int = Int(capture.index)
            unsafe cells[index] =
                !capture.isRegister
                ? outer.cells[origin]
                : origin == i.a ? closure : registers[origin]
        }
        return closure
    }

    /// Makes a closure whose upvalues are still nil.
    @inline(__always)
    mutating func closure(
        _ function: Int, count: Int
    ) throws(Fault) -> Value {
        try heap.charge(Heap.bytes(ofCells: count))
        let cells: UnsafeMutablePointer<Value> = unsafe heap.arena.allocate(values: count)
        return unsafe .closure(
            heap.closures.insert(
                Heap.Closure(function: function, cells: cells, count: count)))
    }

}
