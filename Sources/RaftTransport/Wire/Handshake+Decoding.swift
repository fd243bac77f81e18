// SPDX-License-Identifier: Apache-2.0

package import Raft

extension Handshake {
    /// A decoded handshake record, and how many bytes of the stream it took.
    package struct Decoded<Record: Sendable>: Sendable {
        /// The decoded record.
        package let record: Record
        /// The encoded length of the record, which is also the offset of the bytes that follow it.
        package let length: Int
    }

    /// Reads a dialer's hello from the front of a stream; nil as long as it is incomplete.
    /// - Throws: As soon as the bytes cannot be the start of a hello.
    package static func decodeHello(
        _ stream: RawSpan
    ) throws(HandshakeFailure) -> Decoded<Hello>? {
        guard let envelope = try envelope(.hello, stream) else { return nil }
        var reader = envelope.body
        do throws(DecodingFailure) {
            let offset = reader.position
            guard let channel = Frame.Channel(rawValue: try reader.read()) else {
                throw DecodingFailure("a channel", at: offset)
            }
            let sender = try introduction(from: &reader)
            let receiver = try member(from: &reader)
            let challenge = try Bool(from: &reader) ? try challenge(from: &reader) : nil
            let contact = try String(from: &reader)
            let address = try String(from: &reader)
            try reader.finish()
            let hello = Hello(
                channel: channel, sender: sender, receiver: receiver, challenge: challenge,
                contact: contact, address: address)
            return Decoded(record: hello, length: envelope.length)
        } catch {
            throw .malformed(error)
        }
    }

    /// Reads an acceptor's handshake answer from the front of a stream; nil as long as it is incomplete.
    /// - Throws: As soon as the bytes cannot be the start of an answer.
    package static func decodeAnswer(
        _ stream: RawSpan
    ) throws(HandshakeFailure) -> Decoded<Answer>? {
        guard let envelope = try envelope(.answer, stream) else { return nil }
        var reader = envelope.body
        do throws(DecodingFailure) {
            let isAccepted = try Bool(from: &reader)
            let sender = try introduction(from: &reader)
            let answer: Answer =
                isAccepted
                ? .accepted(by: sender)
                : .refused(by: sender, reason: try String(from: &reader))
            try reader.finish()
            return Decoded(record: answer, length: envelope.length)
        } catch {
            throw .malformed(error)
        }
    }

    /// Reads a proof of the cluster secret from the front of a stream; nil as long as it is incomplete.
    /// - Throws: As soon as the bytes cannot be the start of a proof; `unproven` if they start an answer instead.
    package static func decodeProof(
        _ stream: RawSpan
    ) throws(HandshakeFailure) -> Decoded<Proof>? {
        if stream.byteCount > magic.count, copy(stream, 0..<magic.count) == magic,
            copy(stream, magic.count..<magic.count + 1) == [Kind.answer.rawValue]
        {
            throw .unproven
        }
        guard let envelope = try envelope(.proof, stream) else { return nil }
        var reader = envelope.body
        do throws(DecodingFailure) {
            let challenge = try challenge(from: &reader)
            let code = HMAC.Code(
                try reader.read(), try reader.read(), try reader.read(), try reader.read())
            try reader.finish()
            let proof = Proof(challenge: challenge, code: code)
            return Decoded(record: proof, length: envelope.length)
        } catch {
            throw .malformed(error)
        }
    }

    /// Checks a handshake record's header and checksum, which all protocol versions share, and returns its body; nil
    /// if the record is incomplete.
    private static func envelope(
        _ kind: Kind, _ stream: RawSpan
    ) throws(HandshakeFailure) -> (body: ByteReader, length: Int)? {
        let head = copy(stream, 0..<min(stream.byteCount, headerLength))
        // Check a partial magic too. A client of another protocol may send less than a header and then wait.
        guard head.prefix(magic.count).elementsEqual(magic.prefix(head.count)) else {
            throw .notRaft
        }
        guard head.count == headerLength else { return nil }
        let theirVersion: UInt16
        let bytes: [UInt8]
        do throws(DecodingFailure) {
            var reader = ByteReader(head, in: magic.count..<headerLength)
            let actualKind = try reader.read(UInt8.self)
            guard actualKind == kind.rawValue else {
                throw DecodingFailure("kind \(kind.rawValue), not \(actualKind)", at: magic.count)
            }
            theirVersion = try reader.read()
            let length = Int(try reader.read(UInt16.self))
            guard length <= maximumBodyLength else {
                throw DecodingFailure("a length up to \(maximumBodyLength), not \(length)", at: 11)
            }
            let end = headerLength + length + checksumLength
            guard stream.byteCount >= end else { return nil }
            bytes = copy(stream, 0..<end)
            var trailer = ByteReader(bytes, in: end - checksumLength..<end)
            guard try trailer.read() == CRC32C.checksum(bytes, in: 0..<end - checksumLength) else {
                throw DecodingFailure("a matching checksum", at: end - checksumLength)
            }
        } catch {
            throw .malformed(error)
        }
        guard theirVersion == version else { throw .version(theirVersion) }
        return (ByteReader(bytes, in: headerLength..<bytes.count - checksumLength), bytes.count)
    }

    private static func challenge(
        from reader: inout ByteReader
    ) throws(DecodingFailure) -> Challenge {
        Challenge(high: try reader.read(), low: try reader.read())
    }

    private static func introduction(
        from reader: inout ByteReader
    ) throws(DecodingFailure) -> Introduction {
        var cluster: ClusterID?
        if try Bool(from: &reader) {
            cluster = ClusterID(high: try reader.read(), low: try reader.read())
        }
        return Introduction(cluster: cluster, member: try member(from: &reader))
    }

    private static func member(from reader: inout ByteReader) throws(DecodingFailure) -> MemberID {
        let offset = reader.position
        guard let id = MemberID(UInt64(try reader.read(UInt16.self))) else {
            throw DecodingFailure("a member id, not 0", at: offset)
        }
        return id
    }

    static func copy(_ stream: RawSpan, _ range: Range<Int>) -> [UInt8] {
        unsafe stream.extracting(range).withUnsafeBytes { unsafe [UInt8]($0) }
    }
}

/// The reason why bytes are not the expected handshake record.
package enum HandshakeFailure: Error, Hashable, Sendable {
    /// The other end speaks some other protocol.
    case notRaft
    /// The other end uses another version of the peer protocol.
    case version(UInt16)
    /// The other end answers without proof that it knows the secret.
    case unproven
    /// The handshake record is damaged, or was not written by this library.
    case malformed(DecodingFailure)
}
