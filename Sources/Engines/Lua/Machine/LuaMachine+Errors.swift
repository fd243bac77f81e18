// SPDX-License-Identifier: Apache-2.0

// Error messages as Lua words them: with the place, and what a wrong value is called in the script.
extension LuaMachine {
    /// An error with the place of the instruction that runs.
    mutating func fault(_ message: String, hasPlace: Bool = true) -> Fault {
        stepsLeft -= 150
        discardOutput()
        heap.budget.surchargeUnchecked(message.utf8.count / 2)
        if hasPlace { output.append(place(ofCaller: 1)) }
        output.append(message)
        defer { output.truncate(to: 0) }
        do throws(Fault) { return .error(try heap.prepaidString(output.view)) } catch {
            return error
        }
    }

    /// An error of an instruction; those of libraries have no place.
    mutating func operationFault(_ message: String) -> Fault {
        fault(message, hasPlace: !runsBuiltIn)
    }

    /// An operation does not suit a value.
    mutating func typeFault(_ operation: String, _ value: Value) -> Fault {
        let name = name(of: value).map { "\($0) (a \(value.typeName) value)" }
        return operationFault(
            "attempt to \(operation) \(name ?? "a \(value.typeName) value")")
    }

    /// Whether the function that runs is a library's, though in Lua.
    private var runsBuiltIn: Bool {
        guard frames.count > 0 else { return false }
        return isBuiltIn(frames[frames.count - 1])
    }

    private func isBuiltIn(_ frame: Frame) -> Bool {
        frame.kind == .function && functions[frame.function].isBuiltIn
    }

    /// `user_script:3: ` for the function that a library's was called from, or one further out; nothing
    /// if that is no function of a script.
    func place(ofCaller level: Int) -> String {
        var index = frames.count
        while index > 0, isBuiltIn(frames[index - 1]) { index -= 1 }
        guard level > 0, level <= index else { return "" }
        let frame = frames[index - level]
        guard frame.kind == .function, !functions[frame.function].isBuiltIn else { return "" }
        return "\(programs[functions[frame.function].program].name):\(line(of: frame)): "
    }

    private func line(of frame: Frame) -> Int {
        let (code, instruction) = running(frame)
        return Int(code.lines[instruction])
    }

    /// The function of a frame, and which instruction runs.
    private func running(_ frame: Frame) -> (FunctionCode, Int) {
        let function = functions[frame.function]
        let code = programs[function.program].functions[function.index]
        return (code, max(0, frame.next.offset(from: function.start) - 1))
    }

    /// How many frames lie above the innermost function that belongs to a script.
    var framesAboveScript: Int {
        var index = frames.count
        while index > 0, frames[index - 1].kind != .function || isBuiltIn(frames[index - 1]) {
            index -= 1
        }
        return frames.count - index
    }

    /// The line of the innermost function that belongs to a script.
    var placeOfError: String? {
        let index = frames.count - framesAboveScript - 1
        guard index >= 0 else { return nil }
        let frame = frames[index]
        return "\(programs[functions[frame.function].program].name):\(line(of: frame))"
    }

    /// What a client is told of an error that nobody has caught.
    func finalMessage(_ error: Value, at place: String?) -> [UInt8] {
        let inner = message(of: error)
        var reply =
            error.isTable && inner.isString
            ? heap.bytes(of: inner).array : Array("ERR ".utf8) + text(of: error)
        if hasRedis8Libraries, error.isTable, !inner.isString {
            reply = Array("ERR unknown error".utf8)
        }
        if let place { reply += Array(" script: \(name), on @\(place).".utf8) }
        return reply.map { $0 == ASCII.lineFeed || $0 == ASCII.carriageReturn ? 32 : $0 }
    }

    /// What `pcall` makes of an error: scripts of older versions expect text where there are tables now.
    func message(of error: Value) -> Value {
        guard error.isTable else { return error }
        let message = heap.tables[error.index][hashed: world.err]
        return message.isString ? message : error
    }

    /// ``text(of:)``, with the charge for copying a string or formatting a number.
    mutating func chargedText(of value: Value) throws(Fault) -> [UInt8] {
        if value.isString { try surcharge(heap.bytes(of: value).count / 4) }
        if value.isNumber { try surcharge(Self.steps(forDigitsOf: value.double)) }
        return text(of: value)
    }

    /// The value as `tostring` without metatables would have it.
    func text(of value: Value) -> [UInt8] {
        switch value.kind {
        case .string: return heap.bytes(of: value).array
        case .number:
            var text = Block<UInt8>()
            NumberText.append(value.double, to: &text)
            return text.view.array
        case .nil: return Array("nil".utf8)
        case .boolean: return Array((value.isTrue ? "true" : "false").utf8)
        case .null: return Array("userdata: (nil)".utf8)
        case .native: return Array("function: builtin: \(value.index)".utf8)
        case .table, .closure, .coroutine, .cell:
            // A number that depends on the script alone, where others show an address.
            let digits = String(value.index + 1, radix: 16)
            let zeros = String(repeating: "0", count: max(0, 8 - digits.count))
            return Array("\(value.typeName): 0x\(zeros)\(digits)".utf8)
        }
    }

    // MARK: Names

    /// What the script calls an operand of the instruction that runs.
    private mutating func name(of value: Value) -> String? {
        guard frames.count > 0 else { return nil }
        let frame = frames[frames.count - 1]
        guard frame.kind == .function, !functions[frame.function].isBuiltIn else { return nil }
        let (code, place) = running(frame)
        let i = code.instructions[place]
        let operands: [Int]
        switch i.opcode {
        case .getIndex, .getField, .getMethod, .negate, .length: operands = [i.b]
        case .setIndex, .call, .tailCall: operands = [i.a]
        case .add, .subtract, .multiply, .divide, .modulo, .power: operands = [i.b, i.c]
        case .concatenate: operands = Array((i.b...i.c).reversed())
        case _: operands = []
        }
        for register in operands where register < FunctionCode.firstConstant {
            if stack[frame.base + register] == value {
                return chargedName(ofRegister: register, before: place, in: code)
            }
        }
        return nil
    }

    /// By which name the function that runs has called a native one.
    mutating func nameOfCall(_ call: Call) -> (name: String, isMethod: Bool)? {
        guard frames.count > 0 else { return nil }
        let frame = frames[frames.count - 1]
        guard frame.kind == .function, !functions[frame.function].isBuiltIn else { return nil }
        let (code, place) = running(frame)
        let i = code.instructions[place]
        guard i.opcode == .call || i.opcode == .tailCall, frame.base + i.a == call.first - 1,
            let name = chargedName(ofRegister: i.a, before: place, in: code)
        else { return nil }
        let parts = name.split(separator: "'")
        return (parts.count > 1 ? String(parts[1]) : "?", name.hasPrefix("method"))
    }

    /// Charges for the longest search that the function allows, and for the length of the name.
    private mutating func chargedName(
        ofRegister register: Int, before place: Int, in code: FunctionCode
    ) -> String? {
        let name = Self.name(ofRegister: register, before: place, in: code)
        heap.budget.surchargeUnchecked(place / 4 + code.locals.count + 8 * (name?.utf8.count ?? 0))
        return name
    }

    /// `local 'x'`, `field 'x'` …: where the value of a register came from, if that has a name.
    private static func name(
        ofRegister register: Int, before place: Int, in code: FunctionCode
    ) -> String? {
        func quoted(_ kind: String, _ name: [UInt8]) -> String {
            WorkMeter.note(bytes: name.count)
            return "\(kind) '\(String(decoding: name, as: UTF8.self))'"
        }
        func constant(_ kind: String, _ index: Int) -> String? {
            guard case .string(let name) = code.constants[index] else { return nil }
            return quoted(kind, name)
        }
        func local(_ register: Int, at place: Int) -> String? {
            WorkMeter.note(elements: code.locals.count)
            return code.locals.last {
                $0.register == register && $0.start <= place && place < $0.end
            }
            .map { quoted("local", $0.name) }
        }
        if let name = local(register, at: place) { return name }
        for place in (0..<place).reversed() {
            WorkMeter.note(elements: 1)
            let i = code.instructions[place]
            switch i.opcode {
            case .getMethod where i.a == register: return constant("method", i.c)
            case .call where register >= i.a: return nil
            case _ where i.a != register: continue
            case .getGlobal: return constant("global", i.long)
            case .getField: return constant("field", i.c)
            case .getIndex: return "field '?'"
            case .getUpvalue, .getUpvalueCell:
                return quoted("upvalue", code.variables[Int(code.captures[i.b].variable)].name)
            case .getCell, .move: return local(i.b, at: place)
            case .jump, .test, .equal, .less, .lessOrEqual, .setGlobal, .setIndex, .setCell,
                .setList,
                .setUpvalue, .return:
                continue
            case _: return nil
            }
        }
        return nil
    }
}
