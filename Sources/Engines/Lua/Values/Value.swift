// SPDX-License-Identifier: Apache-2.0

/// A Lua value in 64 bits: a double, or a kind and a place in the ``Heap``.
///
/// No double that arithmetic makes has a bit pattern from `0xFFF9 << 48` on; what is no number
/// lives there. So values are copied without counting references, and equal bits are equal values,
/// for each string is in the heap once. The exceptions are the numbers: NaN, and the two zeros.
struct Value: Equatable, BitwiseCopyable {
    let bits: UInt64

    private static let constants: UInt64 = 0xFFF9 << 48

    static var `nil`: Value { Value(bits: constants) }
    static var `false`: Value { Value(bits: constants | 1) }
    static var `true`: Value { Value(bits: constants | 2) }
    /// What `cjson.null` is: true in conditions, and equal to itself only.
    static var null: Value { Value(bits: constants | 3) }

    private static let strings: UInt64 = 0xFFFA << 48
    private static let tables: UInt64 = 0xFFFB << 48
    private static let closures: UInt64 = 0xFFFC << 48
    private static let natives: UInt64 = 0xFFFD << 48
    private static let coroutines: UInt64 = 0xFFFE << 48
    private static let cells: UInt64 = 0xFFFF << 48

    enum Kind: UInt8, CaseIterable {
        case number, `nil`, boolean, null, string, table, closure, native, coroutine
        /// What holds a local variable that closures share; scripts never see one.
        case cell
    }

    @inline(__always)
    private init(bits: UInt64) { self.bits = bits }

    /// A number that arithmetic on numbers has made.
    @inline(__always)
    init(_ number: Double) { bits = number.bitPattern }

    @inline(__always)
    init(_ number: Int) { bits = Double(number).bitPattern }

    @inline(__always)
    init(_ truth: Bool) { self = truth ? .true : .false }

    /// A number whose bits came from outside: a NaN could pose as something else.
    init(foreign number: Double) { self.init(number.isNaN ? Double.nan : number) }

    @inline(__always)
    static func string(_ index: Int) -> Value { Value(bits: strings | UInt64(UInt32(index))) }
    @inline(__always)
    static func table(_ index: Int) -> Value { Value(bits: tables | UInt64(UInt32(index))) }
    @inline(__always)
    static func closure(_ index: Int) -> Value { Value(bits: closures | UInt64(UInt32(index))) }
    @inline(__always)
    static func coroutine(_ index: Int) -> Value { Value(bits: coroutines | UInt64(UInt32(index))) }
    @inline(__always)
    static func cell(_ index: Int) -> Value { Value(bits: cells | UInt64(UInt32(index))) }
    static func native(_ code: UInt16) -> Value { Value(bits: natives | UInt64(code)) }

    @inline(__always) var isNumber: Bool { bits < Self.constants }
    @inline(__always) var isNil: Bool { bits == Self.constants }
    @inline(__always) var isTrue: Bool { bits &- Self.constants > 1 }
    @inline(__always) var isString: Bool { bits >> 48 == 0xFFFA }
    @inline(__always) var isTable: Bool { bits >> 48 == 0xFFFB }
    @inline(__always) var isClosure: Bool { bits >> 48 == 0xFFFC }
    @inline(__always) var isNative: Bool { bits >> 48 == 0xFFFD }
    var isFunction: Bool { isClosure || isNative }

    /// The number; nonsense if it is none.
    @inline(__always) var double: Double { Double(bitPattern: bits) }
    /// The place in the heap's store of its kind.
    @inline(__always) var index: Int { Int(UInt32(truncatingIfNeeded: bits)) }

    @inline(__always) var number: Double? { isNumber ? double : nil }

    var kind: Kind {
        switch bits >> 48 {
        case 0xFFF9:
            switch bits & 3 {
            case 0: .nil
            case 3: .null
            case _: .boolean
            }
        case 0xFFFA: .string
        case 0xFFFB: .table
        case 0xFFFC: .closure
        case 0xFFFD: .native
        case 0xFFFE: .coroutine
        case 0xFFFF: .cell
        case _: .number
        }
    }

    /// The number as an integer, if it is one that fits.
    @inline(__always) var integer: Int? {
        guard isNumber else { return nil }
        let number = double
        guard number > -0x1p63, number < 0x1p63 else { return nil }
        let integer = Int(number)
        return Double(integer) == number ? integer : nil
    }

    /// What `type` says.
    var typeName: String { kind.name }
}

extension Value.Kind {
    var name: String {
        switch self {
        case .number: "number"
        case .nil: "nil"
        case .boolean: "boolean"
        case .null: "userdata"
        case .string: "string"
        case .table: "table"
        case .closure, .native: "function"
        case .coroutine: "thread"
        case .cell: "upvalue"
        }
    }
}
