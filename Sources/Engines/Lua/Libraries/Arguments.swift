// SPDX-License-Identifier: Apache-2.0

// How native functions read their arguments and give their results. Arguments count from 1.
extension LuaMachine {
    func argument(_ call: Call, _ index: Int) -> Value {
        index <= call.count ? stack[call.first + index - 1] : .nil
    }

    /// Gives one result.
    @inline(__always)
    mutating func one(_ value: Value) throws(Fault) -> Outcome {
        try push(value)
        return .results(1)
    }

    mutating func argumentFault(_ call: Call, _ index: Int, _ message: String) -> Fault {
        var index = index
        let known = nameOfCall(call)
        if let known, known.isMethod {
            index -= 1
            if index == 0 { return fault("calling '\(known.name)' on bad self (\(message))") }
        }
        return fault("bad argument #\(index) to '\(known?.name ?? "?")' (\(message))")
    }

    private mutating func typeFault(_ call: Call, _ index: Int, _ expected: String) -> Fault {
        let found = index > call.count ? "no value" : argument(call, index).typeName
        return argumentFault(call, index, "\(expected) expected, got \(found)")
    }

    /// Any value, if there is one.
    mutating func valueArgument(_ call: Call, _ index: Int) throws(Fault) -> Value {
        guard index <= call.count else { throw argumentFault(call, index, "value expected") }
        return argument(call, index)
    }

    mutating func numberArgument(_ call: Call, _ index: Int) throws(Fault) -> Double {
        let value = argument(call, index)
        if value.isNumber { return value.double }
        guard let number = try number(value) else { throw typeFault(call, index, "number") }
        return number
    }

    /// A number without its fraction. What is too large becomes very small, as on most processors,
    /// but leaves room to calculate.
    mutating func integerArgument(
        _ call: Call, _ index: Int, default: Int? = nil
    ) throws(Fault) -> Int {
        if let `default`, argument(call, index).isNil { return `default` }
        return Self.integer(try numberArgument(call, index))
    }

    static func integer(_ number: Double) -> Int {
        abs(number) <= 0x1p53 ? Int(number) : -1 << 53
    }

    /// The bytes of a string, or of a number as a string.
    mutating func stringArgument(_ call: Call, _ index: Int) throws(Fault) -> ByteView {
        heap.bytes(of: try stringValue(call, index))
    }

    mutating func stringValue(_ call: Call, _ index: Int) throws(Fault) -> Value {
        let value = argument(call, index)
        if value.isString { return value }
        guard value.isNumber else { throw typeFault(call, index, "string") }
        let string = try self.string(of: value.double)
        stack[call.first + index - 1] = string
        return string
    }

    mutating func string(of number: Double) throws(Fault) -> Value {
        // Not in `output`: somebody may be building a string of which this is a part.
        var text = Block<UInt8>(capacity: 32)
        try prepay(Self.steps(forDigitsOf: number))
        NumberText.append(number, to: &text)
        return try heap.string(text.view)
    }

    /// The steps for formatting a number: the farther it is from one, the more digits are computed.
    static func steps(forDigitsOf number: Double) -> Int {
        let exponent = number.isFinite && number != 0 ? Int(number.exponent) : 0
        return 200 + exponent * exponent / 1000
    }

    /// Decodes bytes that a script has chosen. Repairing invalid UTF-8 is slow.
    mutating func decoded(_ bytes: ByteView) throws(Fault) -> String {
        try surcharge(bytes.count)
        return bytes.text
    }

    mutating func tableArgument(_ call: Call, _ index: Int) throws(Fault) -> Value {
        let value = argument(call, index)
        guard value.isTable else { throw typeFault(call, index, "table") }
        return value
    }

    mutating func functionArgument(_ call: Call, _ index: Int) throws(Fault) -> Value {
        let value = argument(call, index)
        guard value.isFunction else { throw typeFault(call, index, "function") }
        return value
    }

    /// Has a function that is written in Lua do it, with the arguments and more.
    mutating func builtIn(
        _ function: BuiltIn, _ arguments: [Value], _ then: Continuation
    ) throws(Fault) -> Outcome {
        let slot = top
        try push(world.functions[function.rawValue])
        for argument in arguments { try push(argument) }
        return .call(at: slot, count: arguments.count, then)
    }
}
