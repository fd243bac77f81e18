// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import RaftSimulation

/// A pipeline of commands that a ``WorkloadUser`` sends, and the handler of its replies.
struct ClientCall {
    var database: UInt8 = 0
    var commands: [[String]]
    /// The time between two commands; nil to send all at once.
    var gap: Interval?
    /// How long the user waits for the replies before it disconnects.
    var timeout = Interval.milliseconds(1500)
    /// True if an earlier attempt with the same token or sequence number has failed.
    var isRetry: Bool = false
    /// Takes the result, and may return a call to make next on the same connection.
    var finish: (CallResult) -> ClientCall? = { _ in nil }

    /// Wraps commands in `MULTI` and `EXEC`.
    static func transaction(_ commands: [[String]]) -> [[String]] {
        [["MULTI"]] + commands + [["EXEC"]]
    }

    /// Writes a key and reads its revision. It calls `check` if both commands have succeeded.
    static func revise(_ key: String, check: @escaping (_ revision: Int64) -> Void) -> ClientCall {
        ClientCall(commands: [["INCR", key], ["KV.REVISION", key]]) { result in
            guard result.isComplete, result.replies[0].integer != nil else { return nil }
            if let revision = result.replies[1].integer { check(revision) }
            return nil
        }
    }
}

/// The replies to a ``ClientCall``.
struct CallResult {
    /// What is known about a command.
    enum Outcome: Equatable {
        /// The command was executed. The reply may be an error of the command itself.
        case reply(Value)
        case notExecuted
        /// The command may take effect at any time, or never.
        case unknown
    }

    let replies: [Value]
    /// False if the connection ended before the last reply.
    let isComplete: Bool
    let now: MonotonicTime

    /// The outcome of the last command.
    var outcome: Outcome {
        guard isComplete, let last = replies.last else { return .unknown }
        return last.outcome
    }

    /// True if every command has a reply, and none is an error.
    var hasSucceeded: Bool { isComplete && replies.allSatisfy { $0.errorCode == nil } }

    /// The outcome of one command of the pipeline.
    func outcome(at position: Int) -> Outcome {
        position < replies.count ? replies[position].outcome : .unknown
    }
}

/// The connection on which a call is about to be sent.
struct CallContext {
    let user: Int
    /// The connection's `CLIENT ID`.
    var clientID: UInt64 = 0
    /// The monitor of the server at the other end.
    var monitor: WaitMonitor?
    let now: MonotonicTime
}

/// Keeps the first violation that a workload's checker finds.
final class Violations {
    private(set) var first: SimulationFailure?
    /// Ends the run at the first violation; nil if it is reported at the end.
    weak var scheduler: Scheduler?

    func report(_ property: String, found: String, expected: String) {
        report(SimulationFailure(property: property, found: found, expected: expected))
    }

    func report(_ failure: SimulationFailure) {
        first = first ?? failure
        if let first { scheduler?.fail(first) }
    }

    /// Reports a reply that no store could have given.
    func reportInvalidReply(_ found: String) {
        report(
            "answers are those of a store", found: found, expected: "a valid reply to the command")
    }

    /// Reports an error or a missing reply that no fault explains.
    func reportUnexplainedError(_ found: String) {
        report(
            "clients get errors only for a cause", found: found,
            expected: "a reply, or during faults an error that allows a retry")
    }
}

extension Value {
    /// The ``Swift/String/refusalCode`` of an error; nil for any other reply.
    var errorCode: String? {
        guard case .error(let text) = self else { return nil }
        return String(text.refusalCode)
    }

    /// What this reply to a ``ClientCall`` says about its command.
    var outcome: CallResult.Outcome { AcceptedErrors.ofCalls.outcome(of: self) }

    /// True for the error of a script that has met the memory limit.
    var isScriptOutOfMemory: Bool {
        errorCode == "OOM" && text?.split(separator: " ").contains("script:") == true
    }

    /// The texts of an array's elements.
    var texts: [String] { elements?.map(\.outline) ?? [] }

    /// The reply as one line, in which strings and numbers look alike and an error is only its code.
    var outline: String {
        if let elements { return "[" + elements.map(\.outline).joined(separator: " ") + "]" }
        return errorCode ?? text ?? "nil"
    }

    /// An element of an array; null if there is none.
    subscript(position position: Int) -> Value {
        guard let elements, elements.indices.contains(position) else { return .null }
        return elements[position]
    }

    /// A field of a map that was sent as a flat array; null if there is none.
    subscript(field name: String) -> Value {
        let names = stride(from: 0, to: elements?.count ?? 0, by: 2)
        return names.first { self[position: $0].text == name }.map { self[position: $0 + 1] }
            ?? .null
    }
}

extension SplitMix64 {
    mutating func number(in range: ClosedRange<Int>) -> Int {
        range.lowerBound + Int(next(below: UInt64(range.count)))
    }

    mutating func isOne(in count: UInt64) -> Bool { next(below: count) == 0 }

    /// - Parameter choices: At least one.
    mutating func one<Choice>(of choices: [Choice]) -> Choice {
        choices[number(in: 0...choices.count - 1)]
    }
}
