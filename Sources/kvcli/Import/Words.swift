// SPDX-License-Identifier: Apache-2.0

extension CustomStringConvertible {
    /// As an argument of a command.
    var word: [UInt8] { Array(description.utf8) }
}

extension [UInt8] {
    var text: String { String(decoding: self, as: UTF8.self) }

    /// The text in upper case, for comparing with the name of a command or option.
    var keyword: String { count > 32 ? "" : text.uppercased() }

    /// For a message: short, and with nothing in it that a terminal would obey.
    var quoted: String { "\"\(printable(atMost: 32))\"" }

    func printable(atMost limit: Int) -> String {
        prefix(limit).map { 32..<127 ~= $0 ? $0 : 63 }.text + (count > limit ? "..." : "")
    }
}

extension [[UInt8]] {
    /// The name of a command and its first argument.
    var summary: String {
        let name: [String] = prefix(1).map { $0.printable(atMost: 32).uppercased() }
        return (name + dropFirst().prefix(1).map(\.quoted)).joined(separator: " ")
    }
}
