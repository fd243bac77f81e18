// SPDX-License-Identifier: Apache-2.0

extension CustomStringConvertible {
    /// As an argument of a command.
    package var word: [UInt8] { Array(description.utf8) }
}

extension [UInt8] {
    package var text: String { String(decoding: self, as: UTF8.self) }

    /// The text in upper case, for comparing with the name of a command or option.
    package var keyword: String { count > 32 ? "" : text.uppercased() }

    /// For a message: short, and with nothing in it that a terminal would obey.
    package var quoted: String { "\"\(printable(atMost: 32))\"" }

    package func printable(atMost limit: Int) -> String {
        prefix(limit).map { 32..<127 ~= $0 ? $0 : 63 }.text + (count > limit ? "..." : "")
    }
}

extension [[UInt8]] {
    /// The name of a command and its first argument.
    package var summary: String {
        let name: [String] = prefix(1).map { $0.printable(atMost: 32).uppercased() }
        return (name + dropFirst().prefix(1).map(\.quoted)).joined(separator: " ")
    }
}

extension Int {
    /// With a comma between thousands.
    package var grouped: String {
        self < 1000 ? "\(self)" : (self / 1000).grouped + "," + "\(1000 + self % 1000)".dropFirst()
    }

    package var megabytes: String { "\(self / 1_000_000).\(self / 100_000 % 10) MB" }

    package func counting(_ noun: String) -> String { "\(grouped) \(noun)\(self == 1 ? "" : "s")" }
}
