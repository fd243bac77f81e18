// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// One join request to one member, on a blocking connection.
struct JoinAttempt: Sendable {
    let request: JoinRequest
    /// The transport address of the member to ask.
    let contact: String
    let secret: ClusterSecret
    let tls: TLSContext?

    private static let handshakeMilliseconds = 1000
    /// The timeout for the reply to a join request. It is longer than a member waits for a membership change with the
    /// default options.
    private static let replyMilliseconds = 5000

    /// Sends the join request, and returns the member's invitation.
    /// - Throws: `.invalidConfiguration` if a retry cannot help, otherwise `.transport`.
    func run() throws(RaftError) -> Invitation {
        do {
            return try exchange().get()
        } catch let error as RaftError {
            throw error
        } catch let error as HandshakeFailure {
            throw failure(
                TCPInquiry.explain(error, usesTLS: tls != nil), isFinal: error == .unproven)
        } catch let error as MembershipError {
            throw failure("\(error)", isFinal: error == .tooMany || error == .unusableAddress)
        } catch let error as TLSError {
            throw failure(TCPInquiry.explain(error), isFinal: error.cause != .lost)
        } catch {
            throw failure("\(error)")
        }
    }

    private func failure(_ reason: String, isFinal: Bool = false) -> RaftError {
        RaftError(
            isFinal ? .invalidConfiguration : .transport,
            "cannot join through \(contact): \(reason)")
    }

    private func exchange() throws -> Result<Invitation, MembershipError> {
        let socket = try Socket.connected(
            to: try SocketAddress(parsing: contact), at: contact, tls,
            timeoutMilliseconds: Self.handshakeMilliseconds)
        defer { socket.close() }
        // In TLS 1.3, the rejection of a certificate arrives only with the first read.
        do { return try exchange(on: socket) } catch { throw socket.failure ?? error }
    }

    private func exchange(on socket: Socket) throws -> Result<Invitation, MembershipError> {
        var random = SplitMix64(seed: SystemRandom.uint64())
        let hello = Handshake.encode(Hello(request, challenge: Challenge(drawnFrom: &random)))
        _ = try socket.write(hello)
        let (proof, seal) = try receive(from: socket, within: Self.handshakeMilliseconds) {
            try authenticate($0, after: hello)
        }
        _ = try socket.write(Handshake.encode(proof))
        return try receive(from: socket, within: Self.replyMilliseconds) {
            try JoinReply.decode($0, seal: seal)
        }
    }

    /// Checks the member's proof of the secret and its handshake answer, and returns the joiner's proof; nil if more
    /// bytes are needed.
    private func authenticate(_ bytes: [UInt8], after hello: [UInt8]) throws -> (Proof, FrameSeal)?
    {
        guard let proof = try Handshake.decodeProof(unsafe bytes.span.bytes) else { return nil }
        let rest = Array(bytes[proof.length...])
        guard let answer = try Handshake.decodeAnswer(unsafe rest.span.bytes) else { return nil }
        guard let transcript = Transcript(of: proof.record, secret, hello: hello, answer: rest)
        else {
            throw HandshakeFailure.unproven
        }
        guard case .accepted = answer.record else {
            throw failure(
                "the member does not accept join requests; set acceptsJoinRequests there, or use "
                    + "RaftNode.addMember and an invitation", isFinal: true)
        }
        return (
            Proof(challenge: proof.record.challenge, code: transcript.dialerCode), transcript.seal
        )
    }

    /// Reads until `decode` returns a value. The buffer stays bounded, because the handshake and reply decoders
    /// reject an oversized record by its header.
    private func receive<Value>(
        from socket: Socket, within milliseconds: Int, _ decode: ([UInt8]) throws -> Value?
    ) throws -> Value {
        let began = SystemClock.monotonicNanoseconds()
        var bytes: [UInt8] = []
        while true {
            let left = milliseconds - Int((SystemClock.monotonicNanoseconds() - began) / 1_000_000)
            guard left > 0,
                try !socket.descriptor.wait(for: .read, timeoutMilliseconds: left).isEmpty
            else { throw failure("no reply within \(milliseconds) ms") }
            switch try socket.read(appendingTo: &bytes) {
            case .bytes: if let value = try decode(bytes) { return value }
            // Only a part of a TLS record has arrived.
            case .wouldBlock: continue
            case .endOfFile, .bufferFull:
                throw failure(
                    "the peer closed the connection" + (tls == nil ? "; it may require TLS" : ""))
            }
        }
    }
}
