// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// What a metatable can say about the values that have it.
enum Metamethod: UInt8, CaseIterable {
    case index, newindex, call, add, sub, mul, div, mod, pow, unm, concat, eq, lt, le, tostring,
        metatable

    static let names: [String] = allCases.map { "__\($0)" }
}

// What instructions do when it is not the simple case.
extension LuaMachine {
    static var longestChain: Int { 100 }

    /// What a value's metatable has for an operation; nil if nothing.
    func metamethod(_ name: Metamethod, of value: Value) -> Value {
        let metatable = metatable(of: value)
        guard !metatable.isNil else { return .nil }
        return heap.tables[metatable.index][hashed: world.metamethods[Int(name.rawValue)]]
    }

    func metatable(of value: Value) -> Value {
        if value.isTable { return heap.tables[value.index].metatable }
        return value.isString ? world.stringMetatable : .nil
    }

    /// `stack[target] = object[key]`
    mutating func index(_ object: Value, _ key: Value, into target: Int) throws(Fault) {
        var object = object
        for _ in 0..<Self.longestChain {
            if object.isTable {
                let value = heap.get(object, key)
                if !value.isNil || heap.tables[object.index].metatable.isNil {
                    stack[target] = value
                    return
                }
            }
            let handler = metamethod(.index, of: object)
            if handler.isNil {
                guard object.isTable else { throw typeFault("index", object) }
                stack[target] = .nil
                return
            }
            if handler.isFunction {
                let then = Continuation(kind: .values, target: target, wanted: 1)
                return try callMetamethod(handler, (object, key), nil, then)
            }
            try surcharge(2)
            object = handler
        }
        throw fault("loop in gettable")
    }

    /// `object[key] = value`
    mutating func setIndex(_ object: Value, _ key: Value, _ value: Value) throws(Fault) {
        var object = object
        for _ in 0..<Self.longestChain {
            let handler: Value
            if object.isTable {
                let metatable = heap.tables[object.index].metatable
                handler =
                    metatable.isNil || !heap.get(object, key).isNil
                    ? .nil : metamethod(.newindex, of: object)
                if handler.isNil { return try store(object, key, value, isNative: false) }
            } else {
                handler = metamethod(.newindex, of: object)
                if handler.isNil { throw typeFault("index", object) }
            }
            if handler.isFunction {
                let then = Continuation(kind: .values, target: 0, wanted: 0)
                return try callMetamethod(handler, (object, key), value, then)
            }
            try surcharge(2)
            object = handler
        }
        throw fault("loop in settable")
    }

    /// Gives a key of a table a value, as `rawset` does.
    /// - Parameter isNative: Whether a native function wants it; then errors have no place.
    mutating func store(
        _ table: Value, _ key: Value, _ value: Value, isNative: Bool = true
    ) throws(Fault) {
        if key.isNil || key.isNumber && key.double.isNaN {
            throw fault("table index is \(key.isNil ? "nil" : "NaN")", hasPlace: !isNative)
        }
        try checkWritable(table, isNative: isNative)
        try heap.set(table, key, value)
    }

    mutating func checkWritable(_ table: Value, isNative: Bool = true) throws(Fault) {
        guard !heap.tables[table.index].isReadOnly || heap.makeWritable(table) else {
            throw fault("Attempt to modify a readonly table", hasPlace: !isNative)
        }
    }

    /// Collects if there is reason to. Called between two instructions only.
    @inline(__always)
    mutating func settle() throws(Fault) {
        if heap.bytes > heap.threshold { try collect() }
    }

    private mutating func collect() throws(Fault) {
        let frame = frames[frames.count - 1]
        let end = min(
            stack.count, max(top, frame.base + functions[frame.function].registerCount))
        for index in 0..<end { heap.reach(stack[index]) }
        // What is left there of finished calls must not be taken for a value later.
        for index in end..<stack.count { stack[index] = .nil }
        for index in 0..<frames.count {
            let frame = frames[index]
            heap.reach(frame.kind == .resume ? .coroutine(frame.closure) : .closure(frame.closure))
        }
        for index in 0..<constants.count {
            let range = constants[index]
            heap.budget.surchargeUnchecked(1 + range.count / 4)
            for place in 0..<range.count { unsafe heap.reach(range.base[place]) }
        }
        heap.reach(world.globals)
        heap.reach(world.stringMetatable)
        heap.budget.surchargeUnchecked((stack.count + frames.count) / 4)
        do throws(Fault) {
            try heap.collect()
        } catch {
            if heap.budget.isStrict { chargeCollection() }
            throw error
        }
        chargeCollection()
    }

    private mutating func chargeCollection() {
        stepsLeft -= 10_000 + heap.takeTakings() * 40
    }

    // MARK: Tables

    mutating func makeTable(positions: Int, keys: Int) throws(Fault) -> Value {
        let table = try heap.table()
        try surcharge(keys / 4)
        if positions > 0 { heap.tables[table.index].reserve(positions) }
        if keys > 0 { heap.tables[table.index].reserve(entries: keys) }
        try heap.account(table, 0)
        return table
    }

    mutating func setList(
        _ table: Value, from first: Int, stackFrom start: Int, count: Int
    ) throws(Fault) {
        guard count > 0 else { return }
        let before = heap.tables[table.index].bytes
        unsafe heap.tables[table.index].set(from: first, stack.pointer(at: start), count: count)
        try heap.account(table, before)
    }

    /// The entry behind a key in the order of `pairs`; nothing behind the last.
    mutating func next(_ table: Value, _ key: Value) throws(Fault) -> Table.Entry? {
        var (cursor, passed): (Int, Int) = (tableCursor, 0)
        defer { tableCursor = cursor }
        guard
            let entry = heap.tables[table.index].entry(after: key, cursor: &cursor, passed: &passed)
        else {
            throw fault("invalid key to 'next'")
        }
        try prepay(8 + passed / 8)
        return entry
    }

    mutating func length(_ value: Value) throws(Fault) -> Value {
        if value.isTable { return Value(heap.tables[value.index].length) }
        if value.isString { return Value(heap.texts[value.index].count) }
        throw typeFault("get length of", value)
    }

    // MARK: Arithmetic

    /// The number that a value is, or that a string spells.
    mutating func number(_ value: Value) throws(Fault) -> Double? {
        if value.isNumber { return value.double }
        guard value.isString else { return nil }
        let text = heap.bytes(of: value)
        try prepay(text.count > 15 ? 300 + text.count * 2 : 30)
        return NumberText.parse(text)
    }

    /// `stack[target] = left … right`
    mutating func arithmetic(
        _ opcode: Opcode, _ left: Value, _ right: Value, into target: Int
    ) throws(Fault) {
        if let x = try number(left), let y = try number(right) {
            let result = Self.compute(opcode, x, y)
            if opcode == .power {
                stepsLeft -= y == y.rounded() ? 20 : 300
                // These whole powers need a logarithm too.
                let isExtreme = abs(y) > 1024 || !(0x1p-900...0x1p900).contains(abs(result))
                if y == y.rounded(), isExtreme { try surcharge(280) }
            }
            stack[target] = Value(result)
            return
        }
        let name = Self.metamethod(of: opcode)
        var handler = metamethod(name, of: left)
        if handler.isNil { handler = metamethod(name, of: right) }
        guard !handler.isNil else {
            throw typeFault("perform arithmetic on", try number(left) == nil ? left : right)
        }
        try callMetamethod(
            handler, (left, right), nil, Continuation(kind: .values, target: target, wanted: 1))
    }

    private static func compute(_ opcode: Opcode, _ x: Double, _ y: Double) -> Double {
        switch opcode {
        case .add: x + y
        case .subtract: x - y
        case .multiply: x * y
        case .divide: x / y
        case .modulo: x - (x / y).rounded(.down) * y
        case .power: Maths.power(x, y)
        case _: -x
        }
    }

    private static func metamethod(of opcode: Opcode) -> Metamethod {
        switch opcode {
        case .add: .add
        case .subtract: .sub
        case .multiply: .mul
        case .divide: .div
        case .modulo: .mod
        case .power: .pow
        case _: .unm
        }
    }

    /// Checks the three numbers of a loop, and puts the first one step back.
    /// - Returns: True if one of them was a string.
    mutating func prepareLoop(_ registers: Registers, _ first: Int) throws(Fault) -> Bool {
        var hasConverted = false
        for (index, name) in ["initial value", "limit", "step"].enumerated() {
            if registers[first + index].isString { hasConverted = true }
            guard let number = try number(registers[first + index]) else {
                throw fault("'for' \(name) must be a number")
            }
            registers[first + index] = Value(number)
        }
        registers[first] = Value(registers[first].double - registers[first + 2].double)
        return hasConverted
    }

    // MARK: Comparison

    /// Compares two tables that are not the same.
    mutating func equal(_ x: Value, _ y: Value, says expected: Int) throws(Fault) {
        let handler = metamethod(.eq, of: x)
        guard !handler.isNil, handler == metamethod(.eq, of: y) else {
            return decide(false, says: expected)
        }
        try callMetamethod(
            handler, (x, y), nil, Continuation(kind: .comparison, target: expected))
    }

    /// Compares what are not two numbers by `<` or `<=`.
    mutating func compare(
        _ opcode: Opcode, _ x: Value, _ y: Value, says expected: Int
    ) throws(Fault) {
        if x.isString, y.isString {
            let (x, y) = (heap.bytes(of: x), heap.bytes(of: y))
            stepsLeft -= min(x.count, y.count) / 8
            let order = x.compare(y)
            return decide(opcode == .less ? order < 0 : order <= 0, says: expected)
        }
        if x.kind == y.kind {
            let handler = metamethod(opcode == .less ? .lt : .le, of: x)
            if !handler.isNil, handler == metamethod(opcode == .less ? .lt : .le, of: y) {
                return try callMetamethod(
                    handler, (x, y), nil, Continuation(kind: .comparison, target: expected))
            }
            let less = metamethod(.lt, of: x)
            if opcode == .lessOrEqual, !less.isNil, less == metamethod(.lt, of: y) {
                // x <= y is as good as not (y < x).
                return try callMetamethod(
                    less, (y, x), nil, Continuation(kind: .comparison, target: 1 - expected))
            }
        }
        if x.typeName == y.typeName {
            throw operationFault("attempt to compare two \(x.typeName) values")
        }
        throw operationFault("attempt to compare \(x.typeName) with \(y.typeName)")
    }

    // MARK: Concatenation

    /// `stack[target] =` all that stands from `first` to `last`, one behind the other.
    mutating func concatenate(
        from first: Int, through last: Int, into target: Int
    ) throws(Fault) {
        discardOutput()
        for index in first...last {
            let value = stack[index]
            if value.isString {
                let bytes = heap.bytes(of: value)
                try reserveOutput(bytes.count)
                output.append(bytes)
            } else if value.isNumber {
                try write(value.double)
            } else {
                return try concatenateOthers(from: first, through: last, into: target)
            }
        }
        stack[target] = try takeOutput()
    }

    private mutating func concatenateOthers(
        from first: Int, through last: Int, into target: Int
    ) throws(Fault) {
        discardOutput()
        var handler = Value.nil
        for index in (first...last).reversed() where handler.isNil {
            handler = metamethod(.concat, of: stack[index])
        }
        guard !handler.isNil else {
            let wrong = (first...last).last { !stack[$0].isString && !stack[$0].isNumber } ?? last
            throw typeFault("concatenate", stack[wrong])
        }
        let then = Continuation(kind: .values, target: target, wanted: 1)
        if last == first + 1 {
            let left = metamethod(.concat, of: stack[first])
            return try callMetamethod(
                left.isNil ? handler : left, (stack[first], stack[last]), nil, then)
        }
        // Pair by pair from the right, as a function in Lua does best.
        let slot = top(behind: last)
        try prepareStack(slot + last - first + 2)
        stack[slot] = world.functions[BuiltIn.concatenate.rawValue]
        try move(from: first, to: slot + 1, count: last - first + 1)
        _ = try call(at: slot, count: last - first + 1, then)
    }

    private func top(behind place: Int) -> Int {
        let frame = frames[frames.count - 1]
        return max(place + 1, frame.base + functions[frame.function].registerCount)
    }
}
