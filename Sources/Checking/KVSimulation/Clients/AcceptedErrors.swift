// SPDX-License-Identifier: Apache-2.0

import RESP

/// The error codes that a simulated client accepts as the result of a fault, and what they say about the command.
struct AcceptedErrors {
    /// The errors that a fault can cause for any command.
    static let common: AcceptedErrors = AcceptedErrors(
        unknown: ["INDOUBT"], refused: ["BUSY", "CLUSTERDOWN", "LOADING", "NOSPACE", "OOM"])
    /// The errors that a ``ClientCall`` may get.
    static let ofCalls: AcceptedErrors = common.adding(
        unknown: ["REPLYGONE"], refused: ["EXECABORT", "MOVED", "READONLY", "TRYAGAIN"])

    /// The command may take effect at any time, or never.
    let unknown: [String]
    /// The command was not executed.
    let refused: [String]

    func adding(unknown: [String] = [], refused: [String]) -> AcceptedErrors {
        AcceptedErrors(unknown: self.unknown + unknown, refused: self.refused + refused)
    }

    /// Classifies a reply. An error that is not accepted counts as the reply of the command itself.
    func outcome(of reply: Value) -> CallResult.Outcome {
        guard let code = reply.errorCode else { return .reply(reply) }
        return unknown.contains(code)
            ? .unknown : refused.contains(code) ? .notExecuted : .reply(reply)
    }

    /// True if the reply is an error that is not accepted.
    func rejects(_ reply: Value) -> Bool {
        reply.errorCode != nil && outcome(of: reply) == .reply(reply)
    }
}
