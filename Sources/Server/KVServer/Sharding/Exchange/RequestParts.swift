// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Some bytes of a ``LargeRequest``, on their way to another node.
struct RequestPart {
    let offset: Int
    let totalBytes: Int
    let bytes: [UInt8]
}

/// Owns a ``LargeRequest`` while it is sent on a link to another node.
///
/// Each part waits for the acknowledgement of the previous one, so other connections' requests on the link wait for one part
/// at most. The request itself follows the last part.
struct RequestUpload {
    let connection: ConnectionID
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

    /// Adds the next part to the link's batch, if it is due.
    /// - Returns: True if the request has been sent.
    mutating func proceed(partBytes: Int, _ outbox: inout RequestOutbox) -> Bool {
        guard outbox.sequence.acknowledged >= batch else { return false }
        let end: Int = min(large.count, offset + partBytes)
        let bytes: [UInt8] = unsafe large.withBytes {
            unsafe Array(UnsafeRawBufferPointer(rebasing: $0[offset..<end]))
        }
        outbox.send(
            .notice(
                slot: connection.index,
                .requestPart(RequestPart(offset: offset, totalBytes: large.count, bytes: bytes))))
        offset = end
        guard end == large.count else {
            batch = outbox.requestReceipt()
            return false
        }
        outbox.send(.request(slot: connection.index, request, details))
        return true
    }
}

extension Client {
    func receive(_ part: RequestPart) {
        if part.offset == 0 { upload = LargeRequest(capacity: part.totalBytes) }
        guard upload?.count == part.offset else { return upload = nil }
        upload?.storage += part.bytes
    }

    /// Takes the command that has arrived in parts.
    /// - Returns: nil if it is not valid. It is checked because it is proposed without another check.
    func takeUpload(of command: LogCommand, _ details: LogDetails) -> LargeRequest? {
        guard let large = upload.take(), large.count >= LogCommand.headerBytes,
            details.reads.allSatisfy({
                $0.arguments.upperBound <= large.count - LogCommand.headerBytes
            })
        else { return nil }
        var reader: ByteReader = large.reader(as: command.id)
        return (try? KVCommand(from: &reader)) == nil ? nil : large
    }
}

extension RequestPart: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            offset: try reader.size(), totalBytes: try reader.size(),
            bytes: try reader.readCounted())
        guard offset + bytes.count <= totalBytes,
            totalBytes <= LargeRequest.maximumBytes + LargeRequest.headroom + 64 << 10
        else { throw reader.invalid("part of a request") }
    }

    func write(to writer: inout ByteWriter) {
        writer.write(UInt32(offset))
        writer.write(UInt32(totalBytes))
        writer.write(counted: bytes)
    }
}
