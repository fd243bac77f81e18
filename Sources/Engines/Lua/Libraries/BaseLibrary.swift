// SPDX-License-Identifier: Apache-2.0

enum BaseFunction: UInt8, CaseIterable {
    case assert, collectgarbage, error, gcinfo, getmetatable, ipairs, load, loadstring,
        next, pairs, pcall, rawequal, rawget, rawset, select, setmetatable, tonumber,
        tostring, type, unpack, xpcall
}

extension LuaMachine {
    mutating func base(_ function: BaseFunction, _ call: Call) throws(Fault) -> Outcome {
        switch function {
        case .assert:
            guard try valueArgument(call, 1).isTrue else {
                if argument(call, 2).isNil { throw fault("assertion failed!") }
                throw fault(try decoded(stringArgument(call, 2)))
            }
            return .results(call.count)
        case .error:
            let message = argument(call, 1)
            let level = try integerArgument(call, 2, default: 1)
            guard message.isString || message.isNumber, level > 0 else { throw .error(message) }
            let text = try Array(place(ofCaller: level).utf8) + chargedText(of: message)
            throw .error(try heap.string(text))
        case .collectgarbage: return try one(collectGarbage(call))
        case .gcinfo: return try one(Value(heap.bytes / 1024))
        case .getmetatable:
            let metatable = metatable(of: try valueArgument(call, 1))
            let shown = metamethod(.metatable, of: argument(call, 1))
            return try one(shown.isNil ? metatable : shown)
        case .setmetatable: return try setMetatable(call)
        case .ipairs:
            let list = try tableArgument(call, 1)
            try push(Self.nextPosition)
            try push(list)
            try push(Value(0))
            return .results(3)
        case .pairs:
            try push(Self.next)
            try push(try tableArgument(call, 1))
            try push(.nil)
            return .results(3)
        case .next:
            guard let entry = try next(tableArgument(call, 1), argument(call, 2)) else {
                return try one(.nil)
            }
            try push(entry.key)
            try push(entry.value)
            return .results(2)
        case .pcall: return try guarded(.pcall, call)
        case .xpcall: return try guarded(.xpcall, call)
        case .rawequal:
            let (x, y) = (try valueArgument(call, 1), try valueArgument(call, 2))
            return try one(Value(x.isNumber && y.isNumber ? x.double == y.double : x == y))
        case .rawget:
            return try one(heap.get(tableArgument(call, 1), valueArgument(call, 2)))
        case .rawset:
            let table = try tableArgument(call, 1)
            try store(table, valueArgument(call, 2), valueArgument(call, 3))
            return try one(table)
        case .select: return try select(call)
        case .tonumber: return try one(toNumber(call))
        case .tostring:
            let value = try valueArgument(call, 1)
            let handler = metamethod(.tostring, of: value)
            guard handler.isNil else {
                let slot = top
                try push(handler)
                try push(value)
                return .call(at: slot, count: 1, call.then)
            }
            if value.isNumber { return try one(string(of: value.double)) }
            if value.isString { return try one(value) }
            stepsLeft -= 30
            return try one(heap.string(text(of: value)))
        case .type:
            return try one(world.typeNames[Int(valueArgument(call, 1).kind.rawValue)])
        case .unpack: return try unpack(call)
        case .load:
            return try builtIn(.load, [functionArgument(call, 1), argument(call, 2)], call.then)
        case .loadstring: return try loadString(call)
        }
    }

    /// `pcall` and `xpcall`: calls the function below a frame that catches errors.
    private mutating func guarded(_ kind: Frame.Kind, _ call: Call) throws(Fault) -> Outcome {
        _ = try valueArgument(call, 1)
        let slot = call.first - 1
        var count = call.count - 1
        if kind == .xpcall {
            stack[slot] = try valueArgument(call, 2)
            count = 0
        }
        try pushFrame(kind, at: slot, call.then)
        return .call(
            at: slot + 1, count: count, Continuation(kind: .guarded, target: slot + 1))
    }

    /// Adds a frame that is no function.
    mutating func pushFrame(
        _ kind: Frame.Kind, at slot: Int, coroutine: Int = 0, _ then: Continuation
    ) throws(Fault) {
        guard frames.count < Self.mostFrames else { throw fault("stack overflow") }
        // Every frame has an instruction; nobody fetches this one.
        frames.append(
            Frame(
                kind: kind, function: 0, closure: coroutine, slot: slot, base: slot + 1,
                next: functions[0].start, then: then))
    }

    private mutating func collectGarbage(_ call: Call) throws(Fault) -> Value {
        let option = call.count == 0 ? "collect" : try decoded(stringArgument(call, 1))
        switch option {
        // The machine collects when it has to.
        case "collect", "stop", "restart", "step", "setpause", "setstepmul": return Value(0)
        case "count": return Value(Double(heap.bytes) / 1024)
        case _: throw argumentFault(call, 1, "invalid option '\(option)'")
        }
    }

    private mutating func setMetatable(_ call: Call) throws(Fault) -> Outcome {
        let table = try tableArgument(call, 1)
        let metatable = argument(call, 2)
        guard call.count > 1, metatable.isNil || metatable.isTable else {
            throw argumentFault(call, 2, "nil or table expected")
        }
        guard metamethod(.metatable, of: table).isNil else {
            throw fault("cannot change a protected metatable")
        }
        try checkWritable(table)
        heap.tables[table.index].metatable = metatable
        return try one(table)
    }

    private mutating func select(_ call: Call) throws(Fault) -> Outcome {
        let first = argument(call, 1)
        if first.isString, heap.bytes(of: first).count == 1,
            heap.bytes(of: first)[0] == UInt8(ascii: "#")
        {
            return try one(Value(call.count - 1))
        }
        let index = try integerArgument(call, 1)
        let start = index < 0 ? call.count + index : index
        guard start >= 1 else { throw argumentFault(call, 1, "index out of range") }
        return .results(max(0, call.count - start))
    }

    private mutating func toNumber(_ call: Call) throws(Fault) -> Value {
        let radix = try integerArgument(call, 2, default: 10)
        if radix == 10 {
            return try number(valueArgument(call, 1)).map { Value(foreign: $0) } ?? .nil
        }
        let bytes = try stringArgument(call, 1)
        guard radix >= 2, radix <= 36 else {
            throw argumentFault(call, 2, "base out of range")
        }
        try surcharge(bytes.count / 2)
        var (start, end) = (0, bytes.count)
        while start < end, ASCII.isSpace(bytes[start]) { start += 1 }
        while end > start, ASCII.isSpace(bytes[end - 1]) { end -= 1 }
        return NumberText.digits(bytes[start..<end], radix: radix).map { Value($0) } ?? .nil
    }

    private mutating func unpack(_ call: Call) throws(Fault) -> Outcome {
        let list = try tableArgument(call, 1)
        let first = try integerArgument(call, 2, default: 1)
        let last = try integerArgument(call, 3, default: heap.tables[list.index].length)
        guard first <= last else { return .results(0) }
        let count = last - first + 1
        guard count <= Self.stackSize - top - 64 else {
            throw fault("too many results to unpack")
        }
        try prepareStack(top + count)
        for position in first...last {
            stack[top] = heap.get(list, Value(position))
            top += 1
        }
        stepsLeft -= 2 * count
        return .results(count)
    }

    private mutating func loadString(_ call: Call) throws(Fault) -> Outcome {
        let text = try stringArgument(call, 1)
        let name = shownName(call.count > 1 ? try stringArgument(call, 2) : text)
        // Compiling takes some hundred times as long as an instruction, for each word.
        let prepaid: Int = 200 + text.count * 20
        try spend(prepaid)
        let revision: LuaRevision = heap.budget.revision
        let isMetered: Bool = revision >= .boundedCompilation
        var meter: CompileMeter = CompileMeter(limit: isMetered ? prepaid + stepsLeft : .max)
        let result: Result<Program, SyntaxFault> = Result { () throws(SyntaxFault) in
            try Program.compile(Source(text: text.array, name: name), in: revision, meter: &meter)
        }
        if isMetered { try spend(max(0, meter.steps - prepaid)) }
        switch result {
        case .success(let program): return try one(load(program))
        case .failure(let error):
            try push(.nil)
            try push(heap.string(error.message))
            return .results(2)
        }
    }

    /// What error messages call a text: a name behind `=` or `@`, or the beginning of the text itself.
    private func shownName(_ name: ByteView) -> String {
        if name.count > 0, name[0] == UInt8(ascii: "=") || name[0] == UInt8(ascii: "@") {
            // Every error copies the name. Lua keeps 59 bytes of it.
            return name[1..<(heap.budget.isStrict ? min(name.count, 60) : name.count)].text
        }
        var end = 0
        while end < min(name.count, 43), name[end] != 10, name[end] != 13 { end += 1 }
        return "[string \"\(name[0..<end].text)\(end < name.count ? "..." : "")\"]"
    }
}
