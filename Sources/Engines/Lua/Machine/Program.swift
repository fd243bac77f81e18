// SPDX-License-Identifier: Apache-2.0

/// The functions of one text, compiled.
///
/// Machines read the instructions where they are, so they have a place that does not move.
@safe final class Program: @unchecked Sendable {
    let name: String
    let dialect: Dialect
    let functions: [FunctionCode]
    let image: ProgramImage
    /// The memory that loading the program charges to a script.
    let bytes: Int
    private let instructions: UnsafeMutablePointer<Instruction>

    /// Compiles a text in the first dialect of the revision that accepts it.
    static func compile(_ source: Source, in revision: LuaRevision, meter: inout CompileMeter)
        throws(SyntaxFault) -> Program
    {
        do throws(SyntaxFault) {
            return try Program(source, in: .basic, meter: &meter)
        } catch {
            guard revision >= .boundedCompilation else { throw error }
            return try Program(source, in: .extended, meter: &meter)
        }
    }

    init(_ source: Source, in dialect: Dialect, meter: inout CompileMeter) throws(SyntaxFault) {
        name = source.name
        self.dialect = dialect
        let tree: SyntaxTree = try Parser.parse(source, in: dialect, meter: &meter)
        functions = try Compiler.compile(tree, of: source, in: dialect)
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
        image = ProgramImage(functions, starts: starts)
        bytes = functions.reduce(0) {
            $0 + 200 + $1.instructions.count * 24 + $1.constants.count * 32
        }
    }

    /// Compiles a text of this module's own.
    convenience init(builtIn text: String, name: String) {
        do throws(SyntaxFault) {
            var meter: CompileMeter = CompileMeter()
            try self.init(Source(text: Array(text.utf8), name: name), in: .basic, meter: &meter)
        } catch {
            preconditionFailure(String(decoding: error.message, as: UTF8.self))
        }
    }

    deinit { unsafe instructions.deallocate() }

}
