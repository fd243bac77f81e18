// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

// The replies to admin requests may be long, and no memory is reserved for them. So such a request starts only while
// little output waits, apart from what the ``OverflowPool`` counts.
extension Connection {
    /// True if a batched request may be sent now.
    ///
    /// It follows the replies to all other kinds of requests. So it sees their effects and their statistics, and its
    /// reply does not wait for theirs in memory that the back end cannot see.
    func admitsBatched() -> Bool {
        input.holdsWrites = true
        return replies.awaitsOnlyBatched && limitedOutputBytes < context.options.assuredBytes
    }

    /// Sends an admin request that may finish at any time. A connection has one at a time.
    func ask(_ request: AdminRequest, then effect: AwaitedReply.Effect? = nil) -> Step {
        let isShort: Bool = if case .time = request { true } else { false }
        guard
            isShort || !replies.owesAdminReply && limitedOutputBytes < context.options.assuredBytes
        else { return .wait }
        // `TIME` has no arguments that the slow log would need.
        if !isShort { calls.note(.asked) }
        return send(
            .admin(request), isShort ? .read : .admin, byteCount: request.byteCount,
            then: transaction.isCapturingReply ? .insertIntoTransaction : effect)
    }

    /// Sends `INFO` in the same way. It changes nothing, so a few in a row may be in flight, and share a round trip.
    func askInfo(_ arguments: RequestArguments) -> Step {
        let limit: Int32 = lastInfoReply == replies.lastNumber ? 8 : 1
        guard replies.adminCounts.all < limit, limitedOutputBytes < context.options.assuredBytes
        else { return .wait }
        calls.note(.asked)
        defer { lastInfoReply = replies.lastNumber }
        return send(
            .admin(.info(InfoSections(arguments), info.view)), .admin,
            then: transaction.isCapturingReply ? .insertIntoTransaction : nil)
    }

    /// Sends an admin request that the back end answers as soon as it starts, and on which the front end's handling of
    /// later commands does not depend. Any number of them travel in one batch, and the back end keeps their order.
    func batch(_ request: AdminRequest, _ arguments: RequestArguments) -> Step {
        guard admitsBatched() else { return .wait }
        return send(batched: .batched(request), from: write(arguments), request.byteCount)
    }

    /// Sends an inquiry in the same way.
    func inquire(_ inquiry: @autoclosure () -> Inquiry, _ arguments: RequestArguments) -> Step {
        guard admitsBatched() else { return .wait }
        let start: Int = write(arguments)
        let shared: SharedInquiry =
            context.outbox.inquiry(repeatedFrom: start, on: id.index, after: replies.lastNumber)
            ?? SharedInquiry(inquiry())
        shared.requestCount += 1
        return send(batched: .inquiry(shared), from: start, arguments.extent)
    }

    /// Keeps the command's words for the slow log.
    /// - Returns: Where they begin in the outbox's payload. Those of a long command are summarized instead.
    private func write(_ arguments: RequestArguments) -> Int {
        let start: Int = context.outbox.payload.bytes.count
        if arguments.extent <= RequestHistory.longestRequest {
            EncodedArguments.write(arguments, from: 0, to: &context.outbox.payload)
        } else {
            calls.note(.asked)
        }
        return start
    }

    private func send(batched request: OtherRequest, from start: Int, _ ownedBytes: Int) -> Step {
        let number: UInt32 = send(
            .other, .other(request), from: start, .batched, ownedBytes: ownedBytes)
        if transaction.isCapturingReply { expect(number, .insertIntoTransaction) }
        // The back end cannot hold back the commands for other groups.
        routing?.hasDirectoryCommand = true
        return .done
    }
}
