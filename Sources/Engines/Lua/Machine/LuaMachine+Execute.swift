// SPDX-License-Identifier: Apache-2.0

extension LuaMachine {
    enum Stop {
        case event(LuaEvent)
        /// The script's function has returned: as many values below `top`.
        case finished(Int)
    }

    /// Runs the function of the uppermost frame, and those that it calls and returns to.
    ///
    /// What the loop needs most is in local variables. Before anything that may look at the frames or
    /// change them, `frames` learns where the function stands; afterwards all is read anew.
    /// - Parameter pause: Stops when no more than so many steps are left.
    mutating func execute(pausingAt pause: Int) throws(Fault) -> Stop {
        // An answer of the host may have been one too many.
        try settle()
        var (base, next, registers, constants, upvalues) = uppermost()
        var steps = stepsLeft

        while true {
            let i = next.fetch()
            steps &-= 1
            switch i.opcode {
            case .move:
                registers[i.a] = registers[i.b]
                continue
            case .loadConstant:
                registers[i.a] = constants[i.long]
                continue
            case .loadNil:
                for index in i.a..<i.a + i.b { registers[index] = .nil }
                continue
            case .makeCell:
                save(next, steps)
                try heap.charge(Heap.cellBytes)
                registers[i.a] = .cell(heap.cells.insert(registers[i.a]))
                try settle()
                steps = stepsLeft
                continue
            case .getCell:
                registers[i.a] = heap.cells[registers[i.b].index]
                continue
            case .setCell:
                heap.cells[registers[i.a].index] = operand(i.b, registers, constants)
                continue
            case .getUpvalue:
                registers[i.a] = upvalues[i.b]
                continue
            case .getUpvalueCell:
                registers[i.a] = heap.cells[upvalues[i.b].index]
                continue
            case .setUpvalue:
                heap.cells[upvalues[i.a].index] = operand(i.b, registers, constants)
                continue

            case .getGlobal:
                let value = heap.tables[world.globals.index][hashed: constants[i.long]]
                if !value.isNil {
                    registers[i.a] = value
                    continue
                }
                save(next, steps)
                try index(world.globals, constants[i.long], into: base + i.a)
            case .setGlobal:
                save(next, steps)
                try setIndex(
                    world.globals, constants[i.long], operand(i.b, registers, constants))
            case .getField:
                let table = registers[i.b]
                if table.isTable {
                    let value = heap.tables[table.index][hashed: constants[i.c]]
                    if !value.isNil || heap.tables[table.index].metatable.isNil {
                        registers[i.a] = value
                        continue
                    }
                }
                save(next, steps)
                try index(table, constants[i.c], into: base + i.a)
            case .getIndex:
                let table = registers[i.b]
                let key = operand(i.c, registers, constants)
                if table.isTable {
                    let value = heap.tables[table.index][key]
                    if !value.isNil || heap.tables[table.index].metatable.isNil {
                        registers[i.a] = value
                        continue
                    }
                }
                save(next, steps)
                try index(table, key, into: base + i.a)
            case .getMethod:
                let object = registers[i.b]
                registers[i.a + 1] = object
                save(next, steps)
                try index(object, constants[i.c], into: base + i.a)
            case .setIndex:
                let table = registers[i.a]
                let key = operand(i.b, registers, constants)
                let value = operand(i.c, registers, constants)
                if table.isTable, heap.tables[table.index].replace(key, value) { continue }
                save(next, steps)
                try setIndex(table, key, value)
            case .newTable:
                save(next, steps)
                registers[i.a] = try makeTable(positions: i.b, keys: i.c)
                try settle()
                steps = stepsLeft
                continue
            case .setList:
                let count = i.b == 0 ? top - base - i.a - 1 : i.b
                save(next, steps - count)
                try setList(registers[i.a], from: i.long, stackFrom: base + i.a + 1, count: count)
                try settle()
                steps = stepsLeft
                if mayContinue(pausingAt: pause) { continue }

            case .add:
                if let (x, y) = numbers(i, registers, constants) {
                    registers[i.a] = Value(x + y)
                    continue
                }
                save(next, steps)
                try arithmetic(i, registers, constants, into: base + i.a)
            case .subtract:
                if let (x, y) = numbers(i, registers, constants) {
                    registers[i.a] = Value(x - y)
                    continue
                }
                save(next, steps)
                try arithmetic(i, registers, constants, into: base + i.a)
            case .multiply:
                if let (x, y) = numbers(i, registers, constants) {
                    registers[i.a] = Value(x * y)
                    continue
                }
                save(next, steps)
                try arithmetic(i, registers, constants, into: base + i.a)
            case .divide:
                if let (x, y) = numbers(i, registers, constants) {
                    registers[i.a] = Value(x / y)
                    continue
                }
                save(next, steps)
                try arithmetic(i, registers, constants, into: base + i.a)
            case .modulo:
                if let (x, y) = numbers(i, registers, constants) {
                    registers[i.a] = Value(x - (x / y).rounded(.down) * y)
                    continue
                }
                save(next, steps)
                try arithmetic(i, registers, constants, into: base + i.a)
            case .power:
                save(next, steps)
                try arithmetic(i, registers, constants, into: base + i.a)
            case .negate:
                let value = registers[i.b]
                if value.isNumber {
                    registers[i.a] = Value(-value.double)
                    continue
                }
                save(next, steps)
                try arithmetic(.negate, value, value, into: base + i.a)
            case .not:
                registers[i.a] = Value(!registers[i.b].isTrue)
                continue
            case .length:
                save(next, steps)
                registers[i.a] = try length(registers[i.b])
                continue
            case .concatenate:
                save(next, steps)
                try concatenate(from: base + i.b, through: base + i.c, into: base + i.a)

            case .jump:
                next.jump(i.long)
                if i.long >= 0 || steps > pause { continue }
                save(next, steps)
            case .equal:
                let (x, y) = operands(i, registers, constants)
                if x == y, !x.isNumber {
                    follow(i.a == 1, &next)
                    continue
                }
                if !x.isTable || !y.isTable {
                    follow((x.isNumber && y.isNumber && x.double == y.double) == (i.a == 1), &next)
                    continue
                }
                save(next, steps)
                try equal(x, y, says: i.a)
            case .less:
                if let (x, y) = numbers(i, registers, constants) {
                    follow((x < y) == (i.a == 1), &next)
                    continue
                }
                save(next, steps)
                let (x, y) = operands(i, registers, constants)
                try compare(.less, x, y, says: i.a)
            case .lessOrEqual:
                if let (x, y) = numbers(i, registers, constants) {
                    follow((x <= y) == (i.a == 1), &next)
                    continue
                }
                save(next, steps)
                let (x, y) = operands(i, registers, constants)
                try compare(.lessOrEqual, x, y, says: i.a)
            case .test:
                follow(registers[i.b].isTrue == (i.a == 1), &next)
                continue

            case .call:
                save(next, steps)
                let slot = base + i.a
                let count = i.b == 0 ? top - slot - 1 : i.b - 1
                let then = Continuation(kind: .values, target: slot, wanted: i.c - 1)
                let function = stack[slot]
                if function.isClosure {
                    try enter(function.index, at: slot, count: count, then)
                } else {
                    if let stop = try call(at: slot, count: count, then) { return stop }
                }
            case .tailCall:
                save(next, steps)
                let slot = base + i.a
                let count = i.b == 0 ? top - slot - 1 : i.b - 1
                if let stop = try tailCall(at: slot, count: count) { return stop }
            case .return:
                let from = base + i.a
                let count = i.b == 0 ? top - from : i.b - 1
                let frame = frames.removeLast()
                stepsLeft = steps
                if frame.then.kind == .values, frame.then.wanted == 1 {
                    stack[frame.then.target] = count > 0 ? registers[i.a] : .nil
                } else {
                    if let stop = try deliver(from: from, count: count, frame.then) { return stop }
                }

            case .prepareLoop:
                save(next, steps)
                let hasConverted = try prepareLoop(registers, i.a)
                next.jump(i.long)
                // The original revision drops the charge for converting a string.
                guard hasConverted, heap.budget.isStrict else { continue }
                save(next, stepsLeft)
            case .loop:
                let step = registers[i.a + 2].double
                let index = registers[i.a].double + step
                let limit = registers[i.a + 1].double
                guard step > 0 ? index <= limit : index >= limit else { continue }
                registers[i.a] = Value(index)
                registers[i.a + 3] = Value(index)
                next.jump(i.long)
                if steps > pause { continue }
                save(next, steps)
            case .iterate:
                save(next, steps)
                if registers[i.a].isNative, try iterate(i, registers) {
                    steps = stepsLeft
                    if mayContinue(pausingAt: pause) { continue }
                    break
                }
                let slot = base + i.a
                for index in 0..<3 { registers[i.a + 3 + index] = registers[i.a + index] }
                let then = Continuation(kind: .values, target: slot + 3, wanted: i.b)
                if let stop = try call(at: slot + 3, count: 2, then) { return stop }
            case .loopIterator:
                guard !registers[i.a + 3].isNil else { continue }
                registers[i.a + 2] = registers[i.a + 3]
                next.jump(i.long)
                if steps > pause { continue }
                save(next, steps)

            case .closure:
                save(next, steps - 4)
                registers[i.a] = try makeClosure(i, registers)
                try settle()
                steps = stepsLeft
                continue
            case .varargs:
                let extra = frames[frames.count - 1].extra
                let wanted = i.b == 0 ? extra : i.b - 1
                steps -= wanted
                save(next, steps)
                try prepareStack(base + i.a + wanted)
                for index in 0..<wanted {
                    stack[base + i.a + index] = index < extra ? stack[base - extra + index] : .nil
                }
                if i.b == 0 { top = base + i.a + wanted }
                continue
            }

            // Whoever comes here has saved.
            try settle()
            steps = stepsLeft
            if steps <= pause {
                if steps <= 0 { throw .outOfSteps }
                return .event(.paused)
            }
            (base, next, registers, constants, upvalues) = uppermost()
        }
    }

    /// False if an instruction that can take many steps must be followed by the check at the end of the loop.
    @inline(__always)
    private func mayContinue(pausingAt pause: Int) -> Bool {
        stepsLeft > pause || !heap.budget.isStrict
    }

    /// Does at once what `pairs` and `ipairs` have a loop do, since there are many.
    /// - Returns: Whether it was one of them.
    @inline(__always)
    private mutating func iterate(_ i: Instruction, _ registers: Registers) throws(Fault) -> Bool {
        let table = registers[i.a + 1]
        guard table.isTable, i.b <= 2 else { return false }
        if registers[i.a] == Self.next {
            let entry = try next(table, registers[i.a + 2])
            registers[i.a + 3] = entry?.key ?? .nil
            registers[i.a + 4] = entry?.value ?? .nil
            return true
        }
        guard registers[i.a] == Self.nextPosition, let position = registers[i.a + 2].integer
        else { return false }
        let value = heap.tables[table.index][position + 1]
        registers[i.a + 3] = value.isNil ? .nil : Value(position + 1)
        registers[i.a + 4] = value
        return true
    }

    /// Notes where the running function stands.
    @inline(__always)
    private mutating func save(_ next: Cursor, _ steps: Int) {
        frames[frames.count - 1].next = next
        stepsLeft = steps
    }

    /// What the loop keeps of the uppermost frame.
    @inline(__always)
    private func uppermost() -> (Int, Cursor, Registers, Constants, Registers) {
        let frame = frames[frames.count - 1]
        return unsafe (
            frame.base, frame.next, Registers(stack.pointer(at: frame.base)),
            functions[frame.function].constants, Registers(heap.closures[frame.closure].cells)
        )
    }

    @inline(__always)
    private func operand(_ code: Int, _ registers: Registers, _ constants: Constants) -> Value {
        code < FunctionCode.firstConstant
            ? registers[code] : constants[code - FunctionCode.firstConstant]
    }

    @inline(__always)
    private func operands(
        _ i: Instruction, _ registers: Registers, _ constants: Constants
    ) -> (Value, Value) {
        (operand(i.b, registers, constants), operand(i.c, registers, constants))
    }

    /// The operands, if both are numbers.
    @inline(__always)
    private func numbers(
        _ i: Instruction, _ registers: Registers, _ constants: Constants
    ) -> (Double, Double)? {
        let (x, y) = operands(i, registers, constants)
        return x.isNumber && y.isNumber ? (x.double, y.double) : nil
    }

    private mutating func arithmetic(
        _ i: Instruction, _ registers: Registers, _ constants: Constants, into target: Int
    ) throws(Fault) {
        let (x, y) = operands(i, registers, constants)
        try arithmetic(i.opcode, x, y, into: target)
    }

    /// Takes the jump that follows, or leaves it out. It never leads back.
    @inline(__always)
    private func follow(_ truth: Bool, _ next: inout Cursor) {
        let jump = next.fetch()
        if truth { next.jump(jump.long) }
    }
}
