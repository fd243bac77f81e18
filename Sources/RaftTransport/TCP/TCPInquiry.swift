// SPDX-License-Identifier: Apache-2.0

public import Raft
public import SwiftRaftPlatform

/// A query for the member at an address, for joining a cluster when only an address is known.
@_documentation(visibility: internal)
public enum TCPInquiry {
    /// Returns the member at an address, and the contact string of that member or of `subject`.
    ///
    /// This method blocks. See ``TCPTransport/contacts`` for contact strings.
    /// - Parameters:
    ///   - address: The `host:port` of a member's transport.
    ///   - subject: Another member whose last announced contact to return instead. The contact is
    ///     empty if that member has announced none.
    ///   - secret: The cluster secret, which the responding member must prove that it knows.
    ///   - tls: The TLS settings, as for a transport.
    ///   - milliseconds: The timeout for connecting, and for receiving the whole response.
    /// - Throws: `.transport`, with the reason for the failure.
    public static func member(
        at address: String, about subject: MemberID? = nil, secret: ClusterSecret?,
        tls: TLSContext? = nil, timeoutMilliseconds milliseconds: Int = 1000
    ) throws(RaftError) -> (member: Introduction, contact: String) {
        let (member, contact) = try ask(
            at: address, about: subject, secret: secret, tls: tls,
            timeoutMilliseconds: Int(Int32(clamping: max(0, milliseconds)))
        )
        return (member, Contact(decoding: contact).text)
    }

    /// Asks which member listens at an address. The returned contact string is raw, so it may end with a start id.
    static func ask(
        at address: String, about subject: MemberID?, secret: ClusterSecret?, tls: TLSContext?,
        timeoutMilliseconds milliseconds: Int
    ) throws(RaftError) -> (member: Introduction, contact: String) {
        let subject = subject ?? .highest
        var random = SplitMix64(seed: SystemRandom.uint64())
        let hello = Handshake.encode(
            Hello(
                channel: .control, sender: Introduction(cluster: nil, member: subject),
                receiver: subject,
                challenge: secret == nil ? nil : Challenge(drawnFrom: &random)))
        let location: SocketAddress
        do throws(AddressError) { location = try SocketAddress(parsing: address) } catch {
            throw failure(address, "\(error)")
        }
        let answer: [UInt8]
        do {
            answer = try exchange(hello, with: location, at: address, tls, milliseconds)
        } catch let error as TLSError {
            throw failure(address, explain(error))
        } catch {
            throw failure(address, "\(error)")
        }
        do throws(HandshakeFailure) {
            return try read(answer, after: hello, secret)
        } catch {
            throw failure(address, explain(error, usesTLS: tls != nil))
        }
    }

    /// Describes why a member's handshake answer is unusable, and what to do.
    static func explain(_ failure: HandshakeFailure, usesTLS: Bool) -> String {
        switch failure {
        case .notRaft:
            "the peer is not a Raft member" + (usesTLS ? "" : ", or it requires TLS")
                + "; check that this is its peer address"
        case .version(let theirs):
            "the peer uses peer protocol version \(theirs); run compatible releases"
        case .unproven:
            "the peer has a different cluster secret, or none; give all members the same secret"
        case .malformed(let failure): "\(failure)"
        }
    }

    /// Describes why TLS with a member failed, and what to do if it rejected the certificate.
    static func explain(_ error: TLSError) -> String {
        "TLS failed: \(error)"
            + (error.cause == .refusal ? "; use a valid certificate from the cluster's CA" : "")
    }

    private static func failure(_ address: String, _ why: String) -> RaftError {
        RaftError(.transport, "cannot reach a member at \(address): \(why)")
    }

    /// Connects, sends the hello, and reads until the peer closes the connection or the timeout expires.
    private static func exchange(
        _ hello: [UInt8], with address: SocketAddress, at place: String, _ tls: TLSContext?,
        _ milliseconds: Int
    ) throws -> [UInt8] {
        let socket = try Socket.connected(
            to: address, at: place, tls, timeoutMilliseconds: milliseconds)
        defer { socket.close() }
        do { return try exchange(hello, on: socket, milliseconds) } catch {
            throw socket.failure ?? error
        }
    }

    private static func exchange(
        _ hello: [UInt8], on socket: Socket, _ milliseconds: Int
    ) throws -> [UInt8] {
        var answer: [UInt8] = []
        _ = try socket.write(hello)
        let began = SystemClock.monotonicNanoseconds()
        var left: Int {
            milliseconds - Int((SystemClock.monotonicNanoseconds() - began) / 1_000_000)
        }
        // After a timeout, the caller decodes whatever has arrived.
        while left > 0,
            try !socket.descriptor.wait(for: .read, timeoutMilliseconds: max(0, left)).isEmpty
        {
            let result = try socket.read(appendingTo: &answer, maximum: Handshake.maximumLength)
            // Stop only at the end of the stream or a full buffer. `wouldBlock` means that only a part of a TLS
            // record has arrived.
            if result == .endOfFile || result == .bufferFull { break }
        }
        return answer
    }

    private static func read(
        _ bytes: [UInt8], after hello: [UInt8], _ secret: ClusterSecret?
    ) throws(HandshakeFailure) -> (member: Introduction, contact: String) {
        let span = unsafe bytes.span.bytes
        var start = 0
        if let secret {
            guard let proof = try Handshake.decodeProof(span) else { throw .notRaft }
            start = proof.length
            let said = Transcript(
                of: proof.record, secret, hello: hello, answer: Array(bytes[start...]))
            if said == nil { throw .unproven }
        }
        guard let answer = try Handshake.decodeAnswer(span.extracting(start..<bytes.count)) else {
            throw .notRaft
        }
        switch answer.record {
        case .accepted(let member): return (member, "")
        case .refused(let member, let contact): return (member, contact)
        }
    }
}
