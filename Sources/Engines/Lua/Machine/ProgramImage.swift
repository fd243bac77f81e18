// SPDX-License-Identifier: Apache-2.0

/// The functions and constants of a program as plain values, so that loading them needs no reference counting.
struct ProgramImage: ~Copyable {
    enum Literal: BitwiseCopyable {
        /// A constant that is not a string.
        case value(Value)
        /// The first use of a short string, with its position in `text`.
        case short(start: Int32, count: Int32)
        /// A short string that is also a constant of an earlier function.
        case repeated(function: Int32, index: Int32, count: Int32)
        /// A string that only the ``FunctionCode`` holds.
        case long
    }

    struct Function: BitwiseCopyable {
        let start: Cursor
        let constantCount: Int
        let parameterCount: Int
        let registerCount: Int
        let isVariadic: Bool
    }

    fileprivate var functions: Block<Function>
    /// The constants of all functions, in order.
    fileprivate var literals: Block<Literal>
    fileprivate var text: Block<UInt8>

    private static var longestShortString: Int { 64 }

    /// - Parameter starts: The first instruction of each function.
    init(_ codes: [FunctionCode], starts: [Cursor]) {
        // A script can load millions of tiny programs, and is not charged for spare capacity.
        functions = Block(capacity: max(1, codes.count))
        literals = Block(capacity: max(1, codes.reduce(0) { $0 + $1.constants.count }))
        text = Block(capacity: 1)
        var known: [[UInt8]: Literal] = [:]
        for (function, code) in codes.enumerated() {
            functions.append(
                Function(
                    start: starts[function], constantCount: code.constants.count,
                    parameterCount: code.parameterCount, registerCount: code.registerCount,
                    isVariadic: code.isVariadic))
            for (index, constant) in code.constants.enumerated() {
                switch constant {
                case .nil: literals.append(.value(.nil))
                case .true: literals.append(.value(.true))
                case .false: literals.append(.value(.false))
                case .number(let bits):
                    literals.append(.value(Value(foreign: Double(bitPattern: bits))))
                case .string(let bytes) where bytes.count <= Self.longestShortString:
                    // The numbers fit because of `Source.maximumBytes`.
                    let count: Int32 = Int32(bytes.count)
                    let use: Literal = .repeated(
                        function: Int32(function), index: Int32(index), count: count)
                    let earlier: Literal? =
                        codes.count > 1 ? known.updateValue(use, forKey: bytes) : nil
                    literals.append(earlier ?? .short(start: Int32(text.count), count: count))
                    if earlier == nil { text.append(bytes) }
                case .string: literals.append(.long)
                }
            }
        }
    }
}

extension LuaMachine {
    /// Adds a program's functions to those of the machine, and returns a closure of the main function.
    mutating func load(_ program: Program, isBuiltIn: Bool = false) throws(Fault) -> Value {
        try heap.charge(program.bytes)
        let (first, firstRange): (Int, Int) = (functions.count, constants.count)
        let text: ByteView = program.image.text.view
        var loaded: Int = 0
        for index in 0..<program.image.functions.count {
            let function: ProgramImage.Function = program.image.functions[index]
            let count: Int = function.constantCount
            stepsLeft -= 20 + 4 * count
            let values: UnsafeMutablePointer<Value> = unsafe heap.arena.allocate(values: count)
            constants.append(unsafe ConstantRange(base: values, count: count))
            for slot in 0..<count {
                switch program.image.literals[loaded &+ slot] {
                case .value(let value): unsafe values[slot] = value
                case .short(let start, let length):
                    unsafe values[slot] = try heap.string(
                        text[Int(start)..<Int(start) + Int(length)])
                case .repeated(let earlier, let position, let length):
                    // This costs the same steps as looking the string up.
                    try surcharge(Int(length) / 16)
                    unsafe values[slot] = constants[firstRange &+ Int(earlier)].base[Int(position)]
                case .long:
                    if case .string(let bytes) = program.functions[index].constants[slot] {
                        unsafe values[slot] = try heap.string(bytes)
                    }
                }
            }
            loaded += count
            functions.append(
                unsafe LoadedFunction(
                    program: programs.count, index: index, start: function.start,
                    constants: Constants(values), parameterCount: function.parameterCount,
                    registerCount: function.registerCount, isVariadic: function.isVariadic,
                    isBuiltIn: isBuiltIn))
        }
        programs.append(program)
        return try closure(first, count: 0)
    }
}
