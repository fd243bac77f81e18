// SPDX-License-Identifier: Apache-2.0

/// Why an operation did not come to its end.
enum Fault: Error {
    /// An error that a script can catch, with its value.
    case error(Value)
    /// The script holds too much; it can catch that too.
    case outOfMemory
    /// The script has made all the steps that it may. Nothing catches that.
    case outOfSteps
}

/// Where the results of a call go.
struct Continuation: BitwiseCopyable {
    enum Kind: UInt8 {
        /// To the stack at `target`: `wanted` of them, or all.
        case values
        /// The first decides whether the jump that follows the comparison is taken.
        case comparison
        /// To whoever called `pcall`, `xpcall` or `coroutine.resume`, behind a `true`.
        case guarded
        /// To whoever called `xpcall`, behind a `false`.
        case handled
        /// To the host.
        case host
    }

    var kind: Kind
    /// A place of the stack; for a comparison 1 or 0, what is to be said.
    var target: Int
    var wanted = Self.all

    static var all: Int { -1 }
}

/// A call that is under way.
///
/// All that a script is doing is in these and in the stack, nothing in Swift's own; so a script can
/// stop between any two instructions and go on later.
struct Frame: BitwiseCopyable {
    enum Kind: UInt8 {
        case function
        /// Catches errors; its function is the frame above.
        case pcall, xpcall
        /// `xpcall` while it asks its handler.
        case handler
        /// What `coroutine.resume` has started is in the frames above.
        case resume
    }

    var kind: Kind
    /// Of `functions`; nothing for other kinds.
    var function: Int
    /// Of the heap's closures; a coroutine for `resume`.
    var closure: Int
    /// Where the function stands that was called, with the arguments behind it.
    var slot: Int
    /// The place of the first register.
    var base: Int
    /// How many arguments the function has no names for. They are right below the registers.
    var extra = 0
    var next: Cursor
    var then: Continuation
}

/// The next instruction of a function.
@safe struct Cursor: BitwiseCopyable {
    private var pointer: UnsafePointer<Instruction>

    init(_ pointer: UnsafePointer<Instruction>) { unsafe self.pointer = pointer }

    /// The compiler ends every function with a `return`, and has every jump land inside of it.
    @inline(__always)
    mutating func fetch() -> Instruction {
        let instruction = unsafe pointer.pointee
        unsafe pointer += 1
        return instruction
    }

    @inline(__always)
    mutating func jump(_ distance: Int) { unsafe pointer += distance }

    func offset(from start: Cursor) -> Int { unsafe pointer - start.pointer }
}

/// A function of a script that the machine has loaded.
struct LoadedFunction: BitwiseCopyable {
    /// Of the machine's programs, and in there.
    let program: Int
    let index: Int
    let start: Cursor
    let constants: Constants
    let parameterCount: Int
    let registerCount: Int
    let isVariadic: Bool
    /// Written in Lua, but no part of the script: to error messages it is like a native one.
    let isBuiltIn: Bool
}

/// The constants of a program as values of one machine.
@safe struct Constants: BitwiseCopyable {
    private let base: UnsafeMutablePointer<Value>

    init(_ base: UnsafeMutablePointer<Value>) { unsafe self.base = base }

    @inline(__always)
    subscript(index: Int) -> Value { unsafe base[index] }
}

/// The registers of the function that runs.
///
/// Not checked, because the compiler counts the registers that it uses, and every call makes sure
/// that the stack has as many.
@safe struct Registers {
    private let base: UnsafeMutablePointer<Value>

    @inline(__always)
    init(_ base: UnsafeMutablePointer<Value>) { unsafe self.base = base }

    @inline(__always)
    subscript(index: Int) -> Value {
        get { unsafe base[index] }
        nonmutating set { unsafe base[index] = newValue }
    }
}

/// The memory of the constants of one function.
@safe struct ConstantRange: BitwiseCopyable {
    let base: UnsafeMutablePointer<Value>
    let count: Int
}
