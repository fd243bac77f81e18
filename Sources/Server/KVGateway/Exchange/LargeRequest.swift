// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
package import Raft

/// Owns the only copy of a command that is too large for one log entry, in its log format.
///
/// Its memory is reserved once, so it never moves. The front end fills it, and then the router, the back end and the node
/// share it. The command's id and envelope are written into the free bytes before the arguments when it is proposed.
package final class LargeRequest: @unchecked Sendable {
    /// Free space, and then the command. It must not be changed once the request has been sent.
    var storage: [UInt8]
    /// The offset of the command's id.
    var start: Int = LargeRequest.headroom

    /// Enough for any slot envelope, and for the name that a `StreamingRequestParser` keeps.
    package static var headroom: Int { 256 }

    /// The size of the largest command of any machine version.
    package static var maximumBytes: Int {
        KVStore.maximumCommandBytes(in: StoreFeature.largeValues.version)
    }

    /// - Parameter capacity: The most bytes of the command. Pages that are never written take no memory.
    package init(capacity: Int) {
        storage = KVCommand.makeStorage(capacity: Self.headroom + capacity)
        storage += repeatElement(0, count: Self.headroom)
    }

    /// The size of the command, with its id.
    package var count: Int { storage.count - start }

    /// Calls `body` with the command. Its id is not valid before it has been proposed.
    package func withBytes<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        unsafe storage.withUnsafeBytes {
            unsafe body(UnsafeRawBufferPointer(rebasing: $0[start...]))
        }
    }

    /// Returns the complete command, which shares the storage.
    func reader(as id: CommandID, after envelope: [UInt8] = []) -> ByteReader {
        var head: ByteWriter = ByteWriter(envelope)
        head.write(id.logged)
        overwrite(head.bytes, at: start - envelope.count)
        return ByteReader(storage, in: start - envelope.count..<storage.count)
    }

    /// Fills in bytes that were left free, and that no other thread reads.
    func overwrite(_ bytes: [UInt8], at offset: Int) {
        // A mutating access would copy the whole array while anything else still refers to it.
        unsafe storage.withUnsafeBytes {
            unsafe UnsafeMutableRawBufferPointer(
                mutating: UnsafeRawBufferPointer(rebasing: $0[offset..<offset + bytes.count])
            ).copyBytes(from: bytes)
        }
    }
}

extension RequestDetails {
    /// The command, if it is not in the payload.
    @inline(__always)
    package var large: LargeRequest? {
        if case .log(let details) = self { details.large } else { nil }
    }
}

/// The sizes from which commands and replies are shared and sent in parts, because one copy would take too long.
package struct LargeValueOptions: Sendable {
    /// A longer command becomes a ``LargeRequest``.
    package var commandBytes: Int = KVStore.maximumCommandBytes
    /// A longer value or reply is large.
    package var valueBytes: Int = KVStore.maximumValueBytes
    /// The strings of a large reply are shared from this length on. A longer command goes into a ``LargeRequest`` if its
    /// transaction lacks memory for it, so this must not be below the limit on inline commands, which cannot be streamed.
    package var stringBytes: Int = 64 << 10
    /// The bytes that go to another node in one round trip.
    package var partBytes: Int = 1 << 20
}

extension ReplicaOptions {
    /// Lets the node take the largest command with its envelope. The gateway checks the machine version.
    package mutating func allowLargeValues() {
        largeCommandBytes = LargeRequest.maximumBytes + LargeRequest.headroom
    }
}

extension ProposalBatch {
    /// Creates the batch that proposes a large command.
    init(
        _ large: LargeRequest, as id: CommandID, _ identity: CommandIdentity, _ ticket: Ticket
    ) {
        var envelope: ByteWriter = ByteWriter()
        if ticket.route.isRouted {
            SlotEnvelope.writeHead(
                ticket.route, identity.retryIdentity, chain: ticket.client.chain.number,
                commandBytes: large.count, to: &envelope)
        }
        let command: ByteReader = large.reader(as: id, after: envelope.bytes)
        switch ticket.route.isRouted ? .none : identity {
        case .none: self.init(sharing: command)
        case .numbered(let stamp), .blocking(let stamp): self.init(sharing: command, as: stamp)
        case .named(let token): self.init(sharing: command, as: token)
        }
    }
}

/// Some bytes of a ``LargeRequest``, on their way to another node.
package struct RequestPart: Sendable {
    package let offset: Int
    package let totalBytes: Int
    package let bytes: [UInt8]

    package init(offset: Int, totalBytes: Int, bytes: [UInt8]) {
        self.offset = offset
        self.totalBytes = totalBytes
        self.bytes = bytes
    }
}
