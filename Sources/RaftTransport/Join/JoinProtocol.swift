// SPDX-License-Identifier: Apache-2.0

package import Raft

// A join request is a handshake that is followed by one frame in the opposite direction:
//
//     joiner → Hello of an inquiry, with the contact "join" or "join-learner" and the joiner's address
//              Proof, Answer ← member
//     joiner → Proof
//              sealed frame: true and an Invitation, or false and a MembershipError ← member
//
// A member that does not accept join requests, such as one of an earlier release, answers the
// inquiry instead, and its Answer is `refused`.

extension Hello {
    private static let joinAsVoter = "join"
    private static let joinAsLearner = "join-learner"

    init(_ request: JoinRequest, challenge: Challenge) {
        self.init(
            channel: .control, sender: Introduction(cluster: nil, member: .highest),
            receiver: .highest, challenge: challenge,
            contact: request.isLearner ? Self.joinAsLearner : Self.joinAsVoter,
            address: request.address)
    }

    /// The dialer's request to join the cluster; nil if this hello is not one.
    package var joinRequest: JoinRequest? {
        guard isInquiry, contact == Self.joinAsVoter || contact == Self.joinAsLearner else {
            return nil
        }
        return JoinRequest(address: address, isLearner: contact == Self.joinAsLearner)
    }
}

/// The frame with which a member answers a join request.
enum JoinReply {
    static func encode(_ result: Result<Invitation, MembershipError>, seal: FrameSeal) -> [UInt8] {
        var body = ByteWriter()
        switch result {
        case .success(let invitation):
            true.write(to: &body)
            invitation.write(to: &body)
        case .failure(let error):
            false.write(to: &body)
            error.write(to: &body)
        }
        var seal = seal
        let header = seal.header(for: body.bytes)
        var frame = ByteWriter()
        for word in [header.0, header.1, header.2, header.3] { frame.write(word) }
        frame.write(raw: body.bytes)
        return frame.bytes
    }

    /// Verifies and decodes the reply to a join request. Returns nil while the frame is incomplete.
    static func decode(
        _ bytes: [UInt8], seal: FrameSeal
    ) throws -> Result<Invitation, MembershipError>? {
        var seal = seal
        guard case .frame(let range) = try seal.decode(unsafe bytes.span.bytes, at: 0, on: .control)
        else { return nil }
        var reader = ByteReader(bytes, in: range)
        return try Bool(from: &reader)
            ? .success(try Invitation(from: &reader)) : .failure(try MembershipError(from: &reader))
    }
}
