// SPDX-License-Identifier: Apache-2.0

/// What kvcli's exit status tells a script.
package enum ExitCode: Int32, Sendable {
    case success = 0
    case failure = 1
    case cannotConnect = 2
    case invalidInput = 3
    case interrupted = 5
    case inputOutput = 6
    case notFound = 7
    case conditionFailed = 8
    case outcomeUnknown = 9
    case noLeader = 10
    case badUsage = 128
}

/// A failure, with its message for standard error and its exit status.
package struct Complaint: Error {
    package var message: String
    package var code: ExitCode
    /// Whether the command may have been executed, although the code does not say so.
    package var isAfterExecution: Bool = false

    package init(_ message: String, _ code: ExitCode) {
        self.message = message
        self.code = code
    }
}
