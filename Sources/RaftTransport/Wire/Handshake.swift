// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The first handshake record that a dialer sends, with its own identity and the member that it wants to reach.
package struct Hello: Hashable, Sendable {
    /// The channel whose frames the connection will carry.
    package let channel: Frame.Channel
    /// The dialer's cluster and member id.
    package let sender: Introduction
    /// The member that the dialer wants to reach. The dialed address may belong to another member by now.
    package let receiver: MemberID
    /// The nonce that the acceptor's proof of the cluster secret must cover; nil if the dialer has no secret.
    package let challenge: Challenge?
    /// The dialer's contact string, such as its client address, which the handshake passes on to the acceptor.
    package let contact: String
    /// The address that the dialer advertises, for peers that do not know it yet; empty if it has none.
    package let address: String

    /// Creates a dialer's first handshake record.
    /// - Parameter contact: At most ``Handshake/maximumContactLength`` bytes.
    package init(
        channel: Frame.Channel, sender: Introduction, receiver: MemberID,
        challenge: Challenge? = nil, contact: String = "", address: String = ""
    ) {
        self.address = address
        self.channel = channel
        self.sender = sender
        self.receiver = receiver
        self.challenge = challenge
        self.contact = contact
    }
}

extension Hello {
    /// Whether this hello only asks which member listens at the address.
    ///
    /// An inquiry has no cluster and the same id as sender and receiver, which a member's hello never has. That id
    /// names the member that it asks about. The highest id stands for the member that answers.
    package var isInquiry: Bool { sender.member == receiver && sender.cluster == nil }
}

/// A record that proves knowledge of the cluster secret. It precedes the acceptor's answer and the dialer's first
/// frame.
package struct Proof: Hashable, Sendable {
    /// The acceptor's nonce, which the proofs of both the acceptor and the dialer carry.
    package let challenge: Challenge
    /// The HMAC of the handshake's transcript, keyed with the secret.
    package let code: HMAC.Code
}

/// The acceptor's reply to a dialer's hello. Apart from a proof of the secret, it is all that an acceptor sends.
package enum Answer: Hashable, Sendable {
    /// The acceptor admits the dialer, which may now send frames.
    case accepted(by: Introduction)
    /// The acceptor closes the connection. The reason is human-readable text.
    case refused(by: Introduction, reason: String)
}

/// The records that two members exchange before any frame. The parts in brackets are added if there is a secret.
///
///     dialer → Hello [with a challenge]
///              [Proof with the acceptor's challenge] Answer ← acceptor
///     dialer → [Proof] frames
///
/// A proof is an HMAC of the hello, the answer and both challenges (``Transcript``). So it cannot be built from
/// records that were observed on other connections.
///
/// A record is little endian: 8 bytes of magic, kind (8 bits), transport format version (16), length of the body
/// (16), the body, CRC-32C of everything before it (32). Later versions may change only the body, so that members of
/// different versions can still report why they cannot connect.
package enum Handshake {
    /// The version of the peer protocol that this release speaks.
    package static let version: UInt16 = 5

    /// The buffer size that reading a handshake needs: the longest record, plus a proof of the secret.
    package static let maximumLength = 2 * (headerLength + checksumLength) + maximumBodyLength + 48

    /// The first bytes of every handshake record; no line of text starts like this.
    static let magic: [UInt8] = [0xB7, 0x52, 0x61, 0x66, 0x74, 0x0D, 0x0A, 0x1A]
    static let headerLength = 13
    static let checksumLength = 4
    static let maximumBodyLength = 2048
    static let maximumReasonLength = 1024
    static let maximumContactLength = 1024

    enum Kind: UInt8 {
        case hello = 1
        case answer = 2
        case proof = 3
    }

    /// Encodes a dialer's hello as a handshake record.
    /// - Parameter version: The protocol version. Only tests pass another one than the default.
    package static func encode(_ hello: Hello, version: UInt16 = version) -> [UInt8] {
        var body = ByteWriter()
        body.write(hello.channel.rawValue)
        write(hello.sender, to: &body)
        body.write(hello.receiver.rawValue)
        (hello.challenge != nil).write(to: &body)
        if let challenge = hello.challenge { write(challenge, to: &body) }
        hello.contact.write(to: &body)
        hello.address.write(to: &body)
        return record(.hello, version: version, body: body.bytes)
    }

    /// Encodes a dialer's or an acceptor's proof of the cluster secret as a handshake record.
    package static func encode(_ proof: Proof) -> [UInt8] {
        var body = ByteWriter()
        write(proof.challenge, to: &body)
        let code = proof.code
        for part in [code.first, code.second, code.third, code.fourth] { body.write(part) }
        return record(.proof, version: version, body: body.bytes)
    }

    /// Encodes an acceptor's answer as a handshake record. A very long refusal reason is truncated.
    package static func encode(_ answer: Answer) -> [UInt8] {
        var body = ByteWriter()
        switch answer {
        case .accepted(let introduction):
            true.write(to: &body)
            write(introduction, to: &body)
        case .refused(let introduction, let reason):
            false.write(to: &body)
            write(introduction, to: &body)
            // Truncating the reason may split a UTF-8 character, which `String(decoding:as:)` repairs.
            let text = String(decoding: reason.utf8.prefix(maximumReasonLength), as: UTF8.self)
            text.write(to: &body)
        }
        return record(.answer, version: version, body: body.bytes)
    }

    private static func write(_ challenge: Challenge, to writer: inout ByteWriter) {
        writer.write(challenge.high)
        writer.write(challenge.low)
    }

    private static func write(_ introduction: Introduction, to writer: inout ByteWriter) {
        (introduction.cluster != nil).write(to: &writer)
        if let cluster = introduction.cluster {
            writer.write(cluster.high)
            writer.write(cluster.low)
        }
        writer.write(introduction.member.rawValue)
    }

    private static func record(_ kind: Kind, version: UInt16, body: [UInt8]) -> [UInt8] {
        precondition(
            body.count <= maximumBodyLength,
            "a handshake body of \(body.count) bytes, at most \(maximumBodyLength) are allowed")
        var writer = ByteWriter(capacity: headerLength + body.count + checksumLength)
        writer.write(raw: magic)
        writer.write(kind.rawValue)
        writer.write(version)
        writer.write(UInt16(body.count))
        writer.write(raw: body)
        writer.write(CRC32C.checksum(writer.bytes, in: 0..<writer.bytes.count))
        return writer.bytes
    }
}
