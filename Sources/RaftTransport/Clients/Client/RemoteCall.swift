// SPDX-License-Identifier: Apache-2.0

package import Raft

/// One call of a client: a query, or one or more commands.
///
/// The caller creates it, the engine owns it until it is finished, and then the caller reads its results.
package final class RemoteCall: @unchecked Sendable {
    /// An encoded output or answer, and the index at which the member computed it.
    package struct Reply {
        package let bytes: ByteReader
        package let index: LogIndex
    }

    /// One command of a call, or the call's query, with its retry state and its result.
    package struct Item {
        /// The request's bytes in the call's payload.
        package let range: Range<Int>
        /// The session and sequence number of all attempts, from the first attempt on.
        package var stamp: (session: SessionID, sequence: UInt64)?
        /// True while the request has been sent and awaits its response.
        var isInFlight = false
        /// True if an earlier send of the request, which is no longer in flight, may have been executed.
        var isInDoubt = false
        package var result: Result<Reply, RaftClientError>?
    }

    let type: ClientWire.Request
    /// True if the call changes no state, because it is a query or a status request.
    package var isQuery: Bool { type != .command }
    package let payload: [UInt8]
    package var items: [Item] = []
    let deadline: MonotonicTime
    /// The number of the call's commands or queries that have no result yet, once the call is submitted.
    var unfinished = 0
    /// True if the call was cancelled, which can happen before it is submitted.
    var isCancelled = false
    /// Resumes the caller once all of the call's results are there. Only the driver uses it.
    var continuation: CheckedContinuation<Void, Never>?

    /// Creates a call that proposes commands.
    package init<Machine: StateMachine & ~Copyable>(
        _ commands: [Machine.Command], of _: Machine.Type, deadline: MonotonicTime
    ) {
        var writer = ByteWriter(capacity: 16 * commands.count)
        var items: [Item] = []
        items.reserveCapacity(commands.count)
        for command in commands {
            let start = writer.bytes.count
            Machine.write(command: command, to: &writer)
            items.append(Self.item(from: start, &writer))
        }
        type = .command
        payload = writer.bytes
        self.items = items
        self.deadline = deadline
    }

    /// Creates a call that runs a query.
    package init(
        query name: String, _ argument: some Encodable, _ consistency: ReadConsistency,
        deadline: MonotonicTime
    ) {
        var writer = ByteWriter()
        ClientWire.write(consistency, to: &writer)
        name.write(to: &writer)
        writer.encodeRequest(argument)
        items = [Self.item(from: 0, &writer)]
        type = .query
        payload = writer.bytes
        self.deadline = deadline
    }

    /// Creates a call that asks for the cluster's status.
    package init(statusBy deadline: MonotonicTime) {
        type = .status
        payload = []
        items = [Item(range: 0..<0)]
        self.deadline = deadline
    }

    private static func item(from start: Int, _ writer: inout ByteWriter) -> Item {
        var item = Item(range: start..<writer.bytes.count)
        if let failure = writer.failure.take() {
            item.result = .failure(
                RaftClientError(.invalidRequest, "the request cannot be encoded: \(failure)"))
        }
        return item
    }

    /// Decodes one result of a finished call, and frees its bytes, because the engine may retain the call for a while.
    func decode<Value>(
        _ ordinal: Int, _ read: (inout ByteReader) throws(DecodingFailure) -> Value
    ) throws(RaftClientError) -> Applied<Value> {
        guard let result = items[ordinal].result.take() else {
            preconditionFailure("request \(ordinal) of a finished call has no result")
        }
        let reply = try result.get()
        var reader = reply.bytes
        do throws(DecodingFailure) {
            let value = try read(&reader)
            try reader.finish()
            return Applied(output: value, index: reply.index)
        } catch {
            throw RaftClientError(
                .outputLost,
                "cannot decode the result (\(error)); check that the client and the members use the same types",
                outcome: isQuery ? .notExecuted : .executed(at: reply.index))
        }
    }
}
