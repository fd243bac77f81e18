// SPDX-License-Identifier: Apache-2.0

/// The functions of one text, compiled.
///
/// Machines read the instructions where they are, so they have a place that does not move.
@safe final class Program: @unchecked Sendable {
    let name: String
    let functions: [FunctionCode]
    /// Where the functions begin, in their order.
    let starts: [Cursor]
    private let instructions: UnsafeMutablePointer<Instruction>

    init(_ text: [UInt8], name: String) throws(SyntaxFault) {
        self.name = name
        functions = try Compiler.compile(Parser.parse(text, name: name), name: name)
        let count = functions.reduce(0) { $0 + $1.instructions.count }
        unsafe instructions = .allocate(capacity: count)
        var next = unsafe instructions
        var starts: [Cursor] = []
        for function in functions {
            unsafe starts.append(Cursor(next))
            for instruction in function.instructions {
                unsafe next.initialize(to: instruction)
                unsafe next += 1
            }
        }
        self.starts = starts
    }

    /// Compiles a text of this module's own.
    convenience init(builtIn text: String, name: String) {
        do throws(SyntaxFault) {
            try self.init(Array(text.utf8), name: name)
        } catch {
            preconditionFailure(String(decoding: error.message, as: UTF8.self))
        }
    }

    deinit { unsafe instructions.deallocate() }

    /// What it takes in memory, about.
    var bytes: Int {
        functions.reduce(0) { $0 + 200 + $1.instructions.count * 24 + $1.constants.count * 32 }
    }
}
