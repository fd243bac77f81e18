// SPDX-License-Identifier: Apache-2.0

/// A parsed program. Expressions are numbered in one array: a tree of boxes would be taken apart by
/// a recursion as deep as somebody has made it.
struct SyntaxTree {
    var expressions: [Expression] = []
    /// The line of each expression.
    var lines: [Int] = []
    /// All local variables of all functions.
    var locals: [Local] = []
    /// The first is the program itself.
    var functions: [Function] = []

    typealias Node = Int

    struct Local {
        let name: [UInt8]
        /// Whether a function inside refers to it.
        var isCaptured = false
        /// Whether it gets another value than its first.
        var isAssigned = false
        /// Functions inside have a copy of its value; if that changes, all need the same cell.
        var needsCell: Bool { isCaptured && isAssigned }
    }

    struct Function {
        /// Locals of this function.
        var parameters: [Int] = []
        var isVariadic = false
        var body: [Statement] = []
        /// What it takes from the function around it, in the order of its upvalues.
        var upvalues: [Upvalue] = []
        var line = 0
        var lastLine = 0
    }

    struct Upvalue {
        /// An index into `locals`.
        let local: Int32
        /// Its index among the upvalues of the enclosing function; nil if that function declares the variable.
        let outer: Int16?
    }

    enum Expression {
        case `nil`, `true`, `false`, varargs
        case number(Double)
        case string([UInt8])
        case local(Int)
        case upvalue(Int)
        case global([UInt8])
        case index(Node, Node)
        case call(Node, [Node])
        case method(Node, [UInt8], [Node])
        case function(Int)
        case arithmetic(Opcode, Node, Node)
        case comparison(Comparison, Node, Node)
        case concatenation(Node, Node)
        case unary(Opcode, Node)
        case not(Node)
        case and(Node, Node)
        case or(Node, Node)
        case table([Field])
        /// One value, however many there are.
        case parentheses(Node)
    }

    struct Comparison {
        /// `equal`, `less` or `lessOrEqual`.
        let opcode: Opcode
        /// For `~=`.
        var isNegated = false
        /// For `>` and `>=`.
        var isSwapped = false
    }

    enum Field {
        case item(Node)
        case pair(Node, Node)
    }

    struct Statement {
        let line: Int
        let kind: Kind

        enum Kind {
            case local([Int], [Node])
            case localFunction(Int, Node)
            case assign([Node], [Node])
            case call(Node)
            case block([Statement])
            case `while`(Node, [Statement])
            case `repeat`([Statement], Node)
            /// Conditions with their blocks; the last has none if it is an `else`.
            case `if`([(condition: Node?, body: [Statement])])
            case numericFor(Int, start: Node, limit: Node, step: Node?, [Statement])
            case genericFor([Int], [Node], [Statement])
            case `return`([Node])
            case `break`
        }
    }
}
