// SPDX-License-Identifier: Apache-2.0

/// What the machine can do. `R` are the registers of the function that runs, `K` its constants;
/// `RK` is either.
enum Opcode: UInt8 {
    /// `R[a] = R[b]`
    case move
    /// `R[a] = K[long]`
    case loadConstant
    /// `R[a], …, R[a + b - 1] = nil`
    case loadNil
    /// `R[a]` becomes a cell that holds its value.
    case makeCell
    /// `R[a] =` what the cell `R[b]` holds
    case getCell
    /// The cell `R[a]` holds `RK[b]`.
    case setCell
    case getUpvalue
    /// `R[a] =` what the cell among the upvalues holds
    case getUpvalueCell
    case setUpvalue
    /// `R[a] = globals[K[long]]`
    case getGlobal
    /// `globals[K[long]] = RK[b]`
    case setGlobal
    /// `R[a] = R[b][RK[c]]`
    case getIndex
    /// `R[a] = R[b][K[c]]`, where the key is a string
    case getField
    /// `R[a + 1] = R[b]; R[a] = R[b][K[c]]`
    case getMethod
    /// `R[a][RK[b]] = RK[c]`
    case setIndex
    /// `R[a] = {}` with room for `b` positions and `c` other keys
    case newTable
    /// `R[a][long], … = R[a + 1], …`: `b` values, or all
    case setList

    // Arithmetic: `R[a] = RK[b] … RK[c]`
    case add, subtract, multiply, divide, modulo, power
    /// `R[a] = -R[b]`
    case negate
    case not
    case length
    /// `R[a] = R[b] .. … .. R[c]`
    case concatenate

    /// To the instruction `long` behind the next.
    case jump
    // The jump that follows is taken if the comparison of `RK[b]` and `RK[c]` says `a`.
    case equal, less, lessOrEqual
    /// The jump that follows is taken if `R[b]` counts as `a`.
    case test

    /// `R[a], … = R[a](R[a + 1], …)`: `b` arguments less one, or all; `c` results less one, or all
    case call
    /// `return R[a](R[a + 1], …)`
    case tailCall
    /// `return R[a], …`: `b` values less one, or all
    case `return`

    /// Prepares the loop over `R[a]` to `R[a + 1]` by `R[a + 2]`, and goes to its end.
    case prepareLoop
    /// The next round, with `R[a + 3]`; back by `long`.
    case loop
    /// `R[a + 3], … = R[a](R[a + 1], R[a + 2])`: `b` results
    case iterate
    /// The next round if `R[a + 3]` is not nil; back by `long`.
    case loopIterator

    /// `R[a] =` a closure of the function `long` of the same script
    case closure
    /// `R[a], … = ...`: `b` values less one, or all
    case varargs
}

/// An operation and its operands. From the lowest bit: the opcode (8 bits), `a` (12), `b` (17), and `c` or `long` (27).
///
/// The operands fit because of ``Dialect/maximumRegisters``, ``FunctionCode/operandConstants`` and
/// ``Source/maximumBytes``.
struct Instruction: BitwiseCopyable {
    private(set) var bits: UInt64

    init(_ opcode: Opcode, a: Int = 0, b: Int = 0, c: Int = 0) {
        precondition(a >> 12 == 0 && b >> 17 == 0, "an operand is out of range")
        bits = UInt64(opcode.rawValue) | UInt64(a) << 8 | UInt64(b) << 20
        long = c
    }

    init(_ opcode: Opcode, a: Int = 0, b: Int = 0, long: Int) {
        self.init(opcode, a: a, b: b)
        self.long = long
    }

    @inline(__always) var opcode: Opcode {
        // Only the initializer above sets these bits.
        unsafe unsafeBitCast(UInt8(truncatingIfNeeded: bits), to: Opcode.self)
    }
    @inline(__always) var a: Int { Int(truncatingIfNeeded: bits >> 8) & 0xFFF }
    @inline(__always) var b: Int { Int(truncatingIfNeeded: bits >> 20) & 0x1FFFF }
    @inline(__always) var c: Int { Int(truncatingIfNeeded: bits >> 37) }
    @inline(__always) var long: Int {
        get { Int(truncatingIfNeeded: bits) >> 37 }
        set {
            precondition(newValue.magnitude >> 26 == 0, "an operand is out of range")
            bits = bits & (1 << 37 - 1) | UInt64(truncatingIfNeeded: newValue) << 37
        }
    }
}

/// A function as the ``Compiler`` leaves it.
struct FunctionCode: Sendable {
    enum Constant: Hashable, Sendable {
        case `nil`, `true`, `false`
        /// The bits, because zero and minus zero are two constants.
        case number(UInt64)
        case string([UInt8])
    }

    /// Where a closure finds a value or cell when it is made: in a register, or among the upvalues
    /// around it. The register that is to hold the closure means the closure itself.
    struct Capture: Sendable {
        /// An index into `variables`. The fields are narrow because a text can have ten captures for each byte.
        let variable: Int32
        let index: Int16
        let isRegister: Bool
        let isCell: Bool
    }

    struct Local: Sendable {
        let name: [UInt8]
        let register: Int
        let start: Int
        var end: Int
    }

    var instructions: [Instruction] = []
    /// The line of each instruction.
    var lines: [Int32] = []
    var constants: [Constant] = []
    var captures: [Capture] = []
    var locals: [Local] = []
    /// The local variables of the whole program. All its functions share this array.
    var variables: [SyntaxTree.Local] = []
    var parameterCount = 0
    var isVariadic = false
    var registerCount = 2
    var line = 0

    /// From this number on, an operand is a constant.
    static let firstConstant = 4096
    /// The number of constants that can be operands. The others are loaded into a register first.
    static let operandConstants: Int = 65_280
}
