// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftJSON

/// Computes a JSON response from the replies to one or more rounds of commands.
protocol WebOperation {
    /// The number of bytes to keep of each string in a reply.
    var longestString: Int { get }
    /// True if the operation changes something, so that its outcome can be unknown.
    var isWrite: Bool { get }

    /// Decides what follows a round.
    /// - Parameter replies: One reply for each command of the round; none before the first round.
    mutating func proceed(after replies: [StoreReply]) throws(WebError) -> OperationStep
}

extension WebOperation {
    /// Enough for every key.
    var longestString: Int { ReplyCollector.longestString }
    var isWrite: Bool { false }
}

/// What an operation does next.
enum OperationStep {
    /// Sends at least one command, and waits for all replies.
    case send([StoreCommand])
    /// Ends the request with this body, or with 204 if there is none.
    case respond(JSON?)
}

/// An operation in progress, with the replies of its current round.
struct OperationRun {
    private var operation: any WebOperation
    private var collector: ReplyCollector
    private var expectedReplies: Int

    /// - Parameter expectedReplies: The number of commands that the caller has sent for the operation.
    init(_ operation: any WebOperation, expectedReplies: Int = 0) {
        self.operation = operation
        self.expectedReplies = expectedReplies
        collector = ReplyCollector(longestString: operation.longestString)
    }

    /// Takes a part of a reply, other than the bytes of a string.
    /// - Returns: True if the part completes the round.
    mutating func take(_ part: ReplyReader.Part) -> Bool {
        collector.take(part)
        return collector.replyCount == expectedReplies
    }

    /// Takes bytes of the current string.
    mutating func take(_ bytes: UnsafeRawBufferPointer) { unsafe collector.take(bytes) }

    /// Passes the replies of a complete round to the operation.
    mutating func proceed() throws(WebError) -> OperationStep {
        let step: OperationStep = try operation.proceed(after: try collector.takeReplies())
        if case .send(let commands) = step { expectedReplies = commands.count }
        return step
    }
}
