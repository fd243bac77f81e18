// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The slots of each write in a transaction that was made of separate requests.
///
/// The store ignores these slots. They tell a reader of the log which keys a client has written together.
package struct RequestSlots: Sendable {
    /// Each request's slots are followed by the separator.
    private let slots: [UInt16]

    private static var separator: UInt16 { .max }

    package init(_ requests: [[UInt16]]) { slots = requests.flatMap { $0 + [Self.separator] } }

    package var requests: [ArraySlice<UInt16>] { slots.split(separator: Self.separator) }

    /// Reads them from a command of the log; nil unless it decides such a transaction.
    package static func read(from command: KVCommand) -> (id: TransactionID, slots: RequestSlots)? {
        var contents: KVCommand = command
        _ = contents.removeEnvelope()
        guard case .decide(let step) = TransactionStep(contents) else { return nil }
        return step.requests.map { (step.id, $0) }
    }
}

extension RequestSlots: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        slots = try reader.field()
    }

    package func write(to writer: inout ByteWriter) { slots.write(to: &writer) }
}
