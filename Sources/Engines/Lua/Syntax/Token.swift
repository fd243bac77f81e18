// SPDX-License-Identifier: Apache-2.0

/// A word of the language.
enum Token: Equatable {
    case name([UInt8])
    case string([UInt8])
    case number(Double)
    case keyword(Keyword)
    case symbol(Symbol)
    case end
}

enum Keyword: String, CaseIterable {
    case and, `break`, `do`, `else`, `elseif`, end, `false`, `for`, function, `if`, `in`, local,
        `nil`, not, or, `repeat`, `return`, then, `true`, until, `while`
}

enum Symbol: String, CaseIterable {
    case plus = "+"
    case minus = "-"
    case star = "*"
    case slash = "/"
    case percent = "%"
    case caret = "^"
    case hash = "#"
    case equal = "=="
    case unequal = "~="
    case lessOrEqual = "<="
    case greaterOrEqual = ">="
    case less = "<"
    case greater = ">"
    case assign = "="
    case leftParenthesis = "("
    case rightParenthesis = ")"
    case leftBrace = "{"
    case rightBrace = "}"
    case leftBracket = "["
    case rightBracket = "]"
    case semicolon = ";"
    case colon = ":"
    case comma = ","
    case dot = "."
    case concatenate = ".."
    case ellipsis = "..."
}

/// Why a text is no program, with the place as Lua says it: `user_script:3: …`.
struct SyntaxFault: Error {
    let message: [UInt8]
}
