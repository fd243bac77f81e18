// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import SwiftRaftTransfer

/// Prints an import's progress and the items that it skips.
final class ImportConsole: ImportReport {
    private(set) var omissions = 0
    private let skips: Bool
    private let isTerminal = FileDescriptor.standardError.isTerminal
    private var shown = (text: "", at: ContinuousClock.now)

    init(skips: Bool) { self.skips = skips }

    func say(_ text: String) {
        clear()
        Console.show(text.paragraph)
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

    func warnUnchecked(_ limits: [String]) {
        say(
            "Warning: this user cannot check the data against kvd's \(limits.joined(separator: ", "))."
                + " If the data does not fit, the import fails partway, after --replace has deleted the old data."
        )
    }

    func willWrite(follows: Bool) {
        if follows { ImportCommand.expectSwitch() }
        Interruption.setFarewell("kvd may have only part of the data. Import again with --replace.")
    }
}
