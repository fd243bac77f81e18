// SPDX-License-Identifier: Apache-2.0

package import KVGateway
internal import KVStateMachine
package import Raft

/// Owns a ``LargeRequest`` while it is sent on a link to another node.
///
/// The receiving member takes one upload at a time, so it first asks for a turn, which it keeps until the reply. Each part
/// waits for the acknowledgement of the previous one, so other connections' requests on the link wait for one part at most.
/// The request itself follows the last part.
struct RequestUpload {
    private enum Stage { case new, waiting, sending, sent }

    let connection: ConnectionID
    private var stage: Stage = .new
    private let request: Request
    private let details: RequestDetails
    private let large: LargeRequest
    private var offset: Int = 0
    /// The batch that has the latest part.
    private var batch: UInt64 = 0

    init(
        _ request: Request, _ details: RequestDetails, _ large: LargeRequest,
        of connection: ConnectionID
    ) {
        (self.request, self.details) = (request, details)
        (self.large, self.connection) = (large, connection)
    }

    /// The number of the request among its connection's requests in flight.
    var number: UInt32 { request.reply }

    /// False while the request has not left this node, and so has certainly not been executed.
    var isSent: Bool { stage == .sent }

    mutating func takeTurn() { if stage == .waiting { stage = .sending } }

    /// Gives up the turn. Call it when the request is no longer in flight.
    func end(_ outbox: inout RequestOutbox) {
        guard stage != .new else { return }
        outbox.send(.notice(slot: connection.index, .largeTurn(isWanted: false)))
    }

    /// Adds the next message to the link's batch, if one is due.
    mutating func proceed(partBytes: Int, _ outbox: inout RequestOutbox) {
        if stage == .new {
            outbox.send(.notice(slot: connection.index, .largeTurn(isWanted: true)))
            stage = .waiting
        }
        guard stage == .sending, outbox.sequence.acknowledged >= batch else { return }
        let end: Int = min(large.count, offset + partBytes)
        let bytes: [UInt8] = unsafe large.withBytes {
            unsafe Array(UnsafeRawBufferPointer(rebasing: $0[offset..<end]))
        }
        outbox.send(
            .notice(
                slot: connection.index,
                .requestPart(RequestPart(offset: offset, totalBytes: large.count, bytes: bytes))))
        offset = end
        guard end == large.count else { return batch = outbox.requestReceipt() }
        outbox.send(.request(slot: connection.index, request, details))
        stage = .sent
    }
}

extension RequestPart: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            offset: try reader.size(), totalBytes: try reader.size(),
            bytes: try reader.readCounted())
        guard offset + bytes.count <= totalBytes,
            totalBytes <= LargeRequest.maximumBytes + LargeRequest.headroom + 64 << 10
        else { throw reader.invalid("part of a request") }
    }

    package func write(to writer: inout ByteWriter) {
        writer.write(UInt32(offset))
        writer.write(UInt32(totalBytes))
        writer.write(counted: bytes)
    }
}
