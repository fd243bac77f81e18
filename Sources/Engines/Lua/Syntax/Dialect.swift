// SPDX-License-Identifier: Apache-2.0

/// The texts that the compiler accepts, and the instructions that it emits for them.
///
/// A snapshot stores a script's text, but not the revision that compiled it. A text must therefore get the same
/// instructions in every revision that accepts it. The compiler uses ``extended`` only for texts that ``basic`` refuses.
enum Dialect: Sendable {
    /// Each link of a chain such as `a + b + c` or `a.b.c` counts as nesting and takes a register.
    case basic
    /// Accepts what Lua 5.1 accepts. Chains can have any length.
    case extended

    /// The most registers of one function. This compiler needs several times as many as Lua for some expressions.
    var maximumRegisters: Int { self == .basic ? 250 : FunctionCode.firstConstant - 1 }
}
