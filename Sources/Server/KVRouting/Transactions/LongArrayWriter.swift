// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import RESP

/// Owns the long reply of a command across groups. It encodes and frees it in slices, so that other clients are served in between.
final class LongArrayWriter {
    private var elements: [KVReply]
    private var position: Int = 0
    private var bytes: [UInt8] = []
    private let writer: ReplyWriter
    private let operation: GroupOperation

    static var elementsPerSlice: Int { 32 << 10 }
    private static var bytesPerSlice: Int { 4 << 20 }

    init(_ elements: [KVReply], as version: ProtocolVersion, in operation: GroupOperation) {
        (self.elements, writer, self.operation) = (
            elements, ReplyWriter(version: version), operation
        )
        writer.beginArray(elements.count, to: &bytes)
    }

    /// - Parameter completion: Called in a later iteration, unless the connection ends first.
    func write(completion: @escaping ([UInt8]) -> Void) {
        operation.pause { [self] in
            let end: Int = min(position + Self.elementsPerSlice, elements.count)
            let byteLimit: Int = bytes.count + Self.bytesPerSlice
            while position < end, bytes.count < byteLimit {
                writer.append(exchange(&elements[position], with: .null), to: &bytes)
                position += 1
            }
            position == elements.count ? completion(bytes) : write(completion: completion)
        }
    }
}
