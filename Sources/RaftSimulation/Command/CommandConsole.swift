// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The output streams of the command line. Tests replace them to capture the output.
struct CommandConsole: Sendable {
    let output: @Sendable (String) -> Void
    let error: @Sendable (String) -> Void
    /// Whether to show a progress line on standard error. It is true if that stream is a terminal.
    let showsProgress: Bool

    static let standard = CommandConsole(
        output: { Console.write($0, to: .standardOutput) },
        error: { Console.write($0, to: .standardError) },
        showsProgress: FileDescriptor.standardError.isTerminal)
}
