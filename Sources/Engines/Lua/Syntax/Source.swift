// SPDX-License-Identifier: Apache-2.0

/// A text to compile.
struct Source {
    let text: [UInt8]
    /// The name of the text in error messages.
    let name: String
    /// The number of local variables that the host has declared before the user's code.
    var hostLocals: Int = 0

    /// A byte yields at most three instructions, so every jump distance and constant index fits its operand.
    static let maximumBytes: Int = 8 << 20
}
