// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The log command `KV.SLOT header command`, which carries a client's command in a sharded cluster.
///
/// The header is the slot in 2 bytes, the epoch in 4, and a byte that says what follows: 0 for nothing, 1 for a
/// `SessionStamp`, 2 for a `CommandToken`. From ``StoreFeature/selfHealing`` on, a ``DefinitionsStamp`` may follow
/// in 2 bytes.
/// After that, the command's chain may follow in 8: see ``BrokenChains``. The slot is a ``SlotRoute/code``.
package struct SlotEnvelope {
    private(set) var route: SlotRoute
    let identity: RetryIdentity
    /// The command's chain number; 0 for none.
    private(set) var chain: UInt64 = 0
    /// Positioned at the command.
    let contents: ByteReader

    static var number: UInt16 { 560 }

    /// Writes the bytes of the envelope that precede a command of `commandBytes` bytes.
    package static func writeHead(
        _ route: SlotRoute, _ identity: RetryIdentity, chain: UInt64 = 0, commandBytes: Int,
        to writer: inout ByteWriter
    ) {
        guard identity.isSome || chain == 0 else {
            return writeUsualHead(route, chain, commandBytes, to: &writer)
        }
        writer.write(number)
        let start: Int = writer.bytes.count
        writer.write(UInt32(0))
        writer.write(route.code)
        writer.write(route.epoch)
        identity.write(to: &writer)
        if route.definitions != .none || chain != 0 { writer.write(route.definitions.rawValue) }
        if chain != 0 { writer.write(chain) }
        writer.overwrite(UInt32(writer.bytes.count - start - CommandCall.lengthBytes), at: start)
        writer.write(UInt32(commandBytes))
    }

    /// Writes a head with a chain and without an identity in one step.
    private static func writeUsualHead(
        _ route: SlotRoute, _ chain: UInt64, _ commandBytes: Int, to writer: inout ByteWriter
    ) {
        unsafe writer.write(upTo: usualHeadBytes) { free in
            var end: Int = 0
            func store<Number: FixedWidthInteger & BitwiseCopyable>(_ number: Number) {
                unsafe free.storeBytes(of: number.littleEndian, toByteOffset: end, as: Number.self)
                end += MemoryLayout<Number>.size
            }
            store(number)
            store(UInt32(17))
            store(route.code)
            store(route.epoch)
            store(UInt8(0))
            store(route.definitions.rawValue)
            store(chain)
            store(UInt32(commandBytes))
            return end
        }
    }

    static var usualHeadBytes: Int { 27 }

    /// Reads a head that `writeUsualHead` has written; nil for any other bytes.
    @inline(__always)
    static func usualHead(of bytes: ByteView) -> (route: SlotRoute, chain: UInt64)? {
        guard bytes.count >= usualHeadBytes + KVCommand.numberBytes,
            bytes.load(UInt16.self, at: 0) == number,
            bytes.load(UInt32.self, at: 2) == 17, bytes.load(UInt8.self, at: 12) == 0,
            Int(bytes.load(UInt32.self, at: 23)) == bytes.count - usualHeadBytes
        else { return nil }
        let route: SlotRoute = SlotRoute(
            slot: bytes.load(UInt16.self, at: 6), epoch: bytes.load(UInt32.self, at: 8),
            definitions: DefinitionsStamp(rawValue: bytes.load(UInt16.self, at: 13)))
        return (route, bytes.load(UInt64.self, at: 15))
    }

    /// - Parameter reader: Positioned after the command's number.
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        let end: Int = Int(try reader.read(UInt32.self)) + reader.position
        route = SlotRoute(slot: try reader.read(), epoch: try reader.read())
        identity = try RetryIdentity(from: &reader)
        if reader.position < end {
            route.definitions = DefinitionsStamp(rawValue: try reader.read())
        }
        if reader.position < end { chain = try reader.read() }
        guard reader.position == end, try reader.read(UInt32.self) == reader.remaining else {
            throw DecodingFailure("a slot header and one command", at: end)
        }
        contents = reader
    }
}

extension RetryIdentity: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.read(UInt8.self) {
        case 0: self = .none
        case 1: self = .session(try SessionStamp(from: &reader))
        case 2: self = .token(try CommandToken(from: &reader))
        case let kind:
            throw DecodingFailure("a kind of identity, not \(kind)", at: reader.position - 1)
        }
    }

    package func write(to writer: inout ByteWriter) {
        switch self {
        case .none: writer.write(UInt8(0))
        case .session(let stamp):
            writer.write(UInt8(1))
            stamp.write(to: &writer)
        case .token(let token):
            writer.write(UInt8(2))
            token.write(to: &writer)
        }
    }
}

extension KVCommand {
    /// Puts a command into a ``SlotEnvelope``.
    package func routed(_ route: SlotRoute, as identity: RetryIdentity = .none, chain: UInt64 = 0)
        -> KVCommand
    {
        var (contents, writer): (ByteWriter, ByteWriter) = (ByteWriter(), ByteWriter())
        write(to: &contents)
        SlotEnvelope.writeHead(
            route, identity, chain: chain, commandBytes: contents.bytes.count, to: &writer)
        writer.write(raw: contents.bytes)
        return KVCommand(checked: ByteReader(writer.bytes))
    }
}

extension KVReply {
    /// The output of a command whose route is out of date. It was not executed, and clients never see this reply.
    ///
    /// It is not an error reply, because a script can return any error. The value cannot occur otherwise, because no
    /// entry publishes that many messages.
    package static var redirect: KVReply { .published(.max) }

    package var isRedirect: Bool {
        if case .published(.max) = self { true } else { false }
    }
}
