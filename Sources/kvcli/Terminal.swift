// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

extension String {
    /// The text with every control character but line feed and tab written as `\xNN`, so that it
    /// cannot move the cursor, change colors or otherwise command a terminal.
    var escapingControls: String {
        var text = ""
        for scalar in replacing("\r\n", with: "\n").unicodeScalars {
            switch scalar.value {
            case 0..<9, 11..<0x20, 0x7F..<0xA0, 0x202A...0x202E, 0x2066...0x2069:
                for byte in scalar.utf8 {
                    text += (byte < 16 ? "\\x0" : "\\x") + String(byte, radix: 16)
                }
            default: text.unicodeScalars.append(scalar)
            }
        }
        return text
    }
}

extension Console {
    /// Writes a text that may contain what a server or a user has supplied.
    @discardableResult
    static func show(_ text: String, to stream: Stream = .standardOutput) -> Bool {
        write(text.escapingControls, to: stream)
    }

    /// Writes a command's result to standard output, and throws if that fails.
    static func showResult(_ text: String) throws(Complaint) {
        guard show(text) else { throw Complaint("cannot write to standard output", .inputOutput) }
    }

    /// Writes an error or a warning to standard error. A terminal gets it wrapped, and a log gets it in one line.
    static func complain(_ text: String) {
        var message: String = "kvcli: \(text)"
        if FileDescriptor.standardError.isTerminal, message.count > 80, !message.contains("\n") {
            message = message.wrapped(to: 78).joined(separator: "\n  ")
        }
        show(message + "\n", to: .standardError)
    }

    /// Tells a person what is going on; programs need not know.
    static func note(_ text: String) {
        guard FileDescriptor.standardError.isTerminal else { return }
        show(text + "\n", to: .standardError)
    }
}
