// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// Tells how an import is getting on, and what it leaves out.
final class ImportReport {
    private(set) var omissions = 0
    private let skips: Bool
    private let isTerminal = FileDescriptor.standardError.isTerminal
    private var shown = (text: "", at: ContinuousClock.now)

    init(skips: Bool) { self.skips = skips }

    func say(_ text: String) {
        clear()
        Console.show(text.wrapped(to: 80).joined(separator: "\n") + "\n")
    }

    /// At a terminal one line that changes, in a log another now and then.
    func progress(_ text: String) {
        guard text != shown.text, .now - shown.at > .seconds(isTerminal ? 0.2 : 10) else { return }
        shown = (text, .now)
        Console.write(isTerminal ? "\r" + text.padded(to: 60) : text + "\n", to: .standardError)
    }

    func clear() {
        shown.text = ""
        if isTerminal { Console.write("\r" + "".padded(to: 62) + "\r", to: .standardError) }
    }

    func leaveOut(_ what: String) throws {
        guard skips else {
            throw Complaint(
                "kvd does not support \(what). To skip it, add --skip-unsupported", .failure)
        }
        omissions += 1
        say("Skipped \(what)")
    }
}

extension Int {
    var megabytes: String { "\(self / 1_000_000).\(self / 100_000 % 10) MB" }

    func counting(_ noun: String) -> String { "\(grouped) \(noun)\(self == 1 ? "" : "s")" }
}
