// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Decides which dialers this member accepts, and checks that a dialed address leads to the intended peer.
package struct Doorkeeper: Sendable {
    /// The cluster and member id that this member presents.
    package let own: Introduction
    /// The other members, sorted by id.
    package let peers: [MemberID]
    /// The secret that every peer must prove; nil if peers are not authenticated.
    package let secret: ClusterSecret?
    /// The contact string, such as a client address, that this member sends to the peers that it dials.
    package let contact: String
    /// The address that this member advertises; empty if it is unknown.
    package let address: String
    /// The contact strings, such as client addresses, that other members have sent in their handshakes.
    package var contacts: [MemberID: String] = [:]
    /// Whether a dialer that proves the secret may ask to join.
    package var acceptsJoinRequests = false
    package var book: AddressBook = AddressBook()

    /// Creates the handshake policy of a member, which decides which dialers it accepts.
    /// - Parameters:
    ///   - peers: Sorted by id, each once, without `own.member`.
    ///   - contact: The application's text for the peers. See ``Hello/contact``.
    ///   - address: The address that this member advertises. See ``Hello/address``.
    package init(
        own: Introduction, peers: [MemberID], secret: ClusterSecret? = nil, contact: String = "",
        address: String = ""
    ) {
        self.contact = contact
        self.address = address
        self.own = own
        self.peers = peers
        self.secret = secret
    }

    /// The dialer's join request, if it makes one and this member accepts such requests.
    func joinRequest(in hello: Hello) -> JoinRequest? {
        acceptsJoinRequests && secret != nil ? hello.joinRequest : nil
    }

    /// The address that the log has for this member, if the member advertises another one and has peers. The process
    /// then runs on a copy of the member's directory, or has been moved.
    package var loggedElsewhere: String? {
        guard own.cluster != nil, book.members.count > 1 else { return nil }
        return book.conflict(with: AddressClaim(address: address), of: own.member)
    }

    /// Creates a knock: a hello that only tells a peer at which address this member reaches it.
    ///
    /// No release opens a connection for frames in response to a knock.
    func knock(at peer: MemberID, _ challenge: Challenge?) -> Hello {
        Hello(
            channel: .control, sender: Introduction(cluster: nil, member: peer), receiver: peer,
            challenge: challenge, contact: book.members.first { $0.id == peer }?.address ?? "",
            address: knockText(of: own.member))
    }

    /// If the hello is a ``knock(at:_:)``, returns the peer that sent it and the address at which it dialed this member.
    ///
    /// The address is empty if the peer runs release 0.4.0.
    func knock(in hello: Hello) -> Knock? {
        guard hello.receiver == own.member, !hello.address.isEmpty else { return nil }
        let isValid: Bool = PeerTarget.isValid(hello.contact) && !hello.contact.contains(" ")
        return peers.first { knockText(of: $0) == hello.address }.map {
            Knock(peer: $0, address: isValid ? hello.contact : "")
        }
    }

    /// Returns the answer to a ``Knock``: the address that this member's log has for the sender, and how recent that
    /// log is. The sender can learn from it that it has been moved.
    func answer(to knock: Knock) -> String {
        let logged: Peer? = book.members.first { $0.id == knock.peer }
        return AddressClaim(address: logged?.address ?? "", version: book.version).encoded
    }

    /// Checks a peer's answer to this member's ``Knock``. Returns a refusal if the peer's log is newer and has moved
    /// this member to a third address: neither the one in this member's own log nor the one that it advertises.
    func move(in answer: Answer, toKnockAt peer: MemberID) -> Refusal? {
        guard case .refused(let acceptor, let text) = answer,
            refusal(ofAcceptor: acceptor, dialed: peer) == nil
        else { return nil }
        let logged: AddressClaim = AddressClaim(decoding: text)
        guard let theirs = logged.version, let ours = book.version, theirs > ours,
            logged.address != loggedElsewhere, logged.address != address
        else { return nil }
        return .wrongAddress(own.member, advertised: address, logged: logged.address)
    }

    private func knockText(of member: MemberID) -> String {
        "knock \(own.cluster?.description ?? "") \(member)"
    }

    /// The reason to refuse a dialer; nil if it is accepted.
    ///
    /// A member without a cluster and a member with one may connect in either direction. The bootstrap logic decides
    /// whether the former may join. Two members of the same cluster may connect even if one does not know the other:
    /// it may have been down when the other was added, and may need its vote.
    package func refusal(of hello: Hello) -> Refusal? {
        if (hello.challenge == nil) != (secret == nil) {
            return secret == nil
                ? .noSecret(own.member, unlike: hello.sender.member)
                : .noSecret(hello.sender.member, unlike: own.member)
        }
        if joinRequest(in: hello) != nil { return nil }
        if hello.receiver != own.member {
            return .wrongReceiver(intended: hello.receiver, actual: own.member)
        }
        if let refusal = refusal(ofClusterOf: hello.sender) { return refusal }
        if hello.sender.member == own.member { return .ownID(own.member) }
        let claim: AddressClaim = AddressClaim(decoding: hello.address)
        let logged: String? = book.conflict(with: claim, of: hello.sender.member)
        if own.cluster == nil, let theirs = hello.sender.cluster,
            logged != nil || !peers.contains(hello.sender.member)
        {
            return .earlierCluster(hello.sender.member, theirs: theirs, member: own.member)
        }
        if own.cluster != nil, let logged {
            return .wrongAddress(
                hello.sender.member,
                advertised: PeerTarget.isValid(claim.address)
                    ? claim.address : "an invalid address", logged: logged)
        }
        let isOfSameCluster = own.cluster != nil && own.cluster == hello.sender.cluster
        if !isOfSameCluster, !peers.contains(hello.sender.member) {
            return .unknownMember(hello.sender.member, by: own.member)
        }
        return nil
    }

    /// The reason to reject an acceptor that has accepted the connection; nil if it is the member that was dialed.
    ///
    /// The acceptor has made the same member and cluster checks. The dialer repeats them, because only the handshake
    /// answer, and not the address book, shows which member it has reached.
    package func refusal(ofAcceptor acceptor: Introduction, dialed peer: MemberID) -> Refusal? {
        if acceptor.member != peer {
            return .wrongReceiver(intended: peer, actual: acceptor.member)
        }
        return refusal(ofClusterOf: acceptor)
    }

    private func refusal(ofClusterOf other: Introduction) -> Refusal? {
        guard let ours = own.cluster, let theirs = other.cluster, ours != theirs else { return nil }
        return .otherCluster(other.member, theirs: theirs, member: own.member, ours: ours)
    }
}

/// A reason to refuse a connection, which persists until one of the two members is reconfigured.
///
/// The descriptions name both sides by id, because each may appear in the log of either member.
package enum Refusal: Hashable, Sendable, CustomStringConvertible {
    /// The dialer uses another version of the peer protocol.
    case otherVersion(theirs: UInt16, member: MemberID)
    /// The two members belong to different clusters.
    case otherCluster(MemberID, theirs: ClusterID, member: MemberID, ours: ClusterID)
    /// The dialed address leads to another member than the intended one.
    case wrongReceiver(intended: MemberID, actual: MemberID)
    /// The dialer is not in the acceptor's list of peers.
    case unknownMember(MemberID, by: MemberID)
    /// The dialer belongs to a cluster in which the acceptor, which has no data, is a member.
    case earlierCluster(MemberID, theirs: ClusterID, member: MemberID)
    /// The dialer advertises another address than the acceptor's log has for it. It runs on a copy of a member's
    /// directory, or has moved without a membership change.
    case wrongAddress(MemberID, advertised: String, logged: String)
    /// The dialer claims to have the acceptor's own member id.
    case ownID(MemberID)
    /// The first member has no cluster secret, but the second has one.
    case noSecret(MemberID, unlike: MemberID)
    /// The dialer's handshake record cannot be decoded.
    case malformed(DecodingFailure, member: MemberID)

    /// The start of the text of ``wrongAddress(_:advertised:logged:)``, by which the dialer recognizes it.
    static var wrongAddressPrefix: String { "wrong address: " }

    /// The logged address that the text of ``wrongAddress(_:advertised:logged:)`` names; nil for any other text.
    static func loggedAddress(in text: String) -> String? {
        guard text.hasPrefix(wrongAddressPrefix) else { return nil }
        let words: [Substring] = text.split(separator: " ")
        guard let word = words.drop(while: { $0 != "is" }).dropFirst().first else { return nil }
        let address: String = String(word.dropLast())
        return PeerTarget.isValid(address) ? address : nil
    }

    /// The category of the refusal that is reported to the member, which may have to act on it.
    package var cause: TransportRefusal.Cause {
        switch self {
        case .otherCluster(_, let theirs, _, _), .earlierCluster(_, let theirs, _):
            .foreignCluster(theirs)
        case .otherVersion, .wrongReceiver, .unknownMember, .ownID, .wrongAddress, .noSecret,
            .malformed:
            .other
        }
    }

    /// The reason for the refusal, as one sentence without a full stop.
    package var description: String {
        switch self {
        case .otherVersion(let theirs, let member):
            "member \(member) uses peer protocol version \(Handshake.version), not \(theirs); run compatible releases"
        // Name the lower id first, so that the text is the same regardless of which side has dialed.
        case .otherCluster(let other, let theirs, let member, let ours) where other > member:
            "member \(member) belongs to cluster \(ours), member \(other) to cluster \(theirs)"
        case .otherCluster(let other, let theirs, let member, let ours):
            "member \(other) belongs to cluster \(theirs), member \(member) to cluster \(ours)"
        case .wrongReceiver(let intended, let actual):
            "the address given for member \(intended) belongs to member \(actual)"
        case .unknownMember(let other, let member):
            "member \(member) does not have member \(other) in its member list"
        case .earlierCluster(let other, let theirs, let member):
            "member \(other) of cluster \(theirs) calls member \(member), which has no data of that cluster"
        case .wrongAddress(let member, let advertised, let logged):
            Self.wrongAddressPrefix
                + "member \(member) advertises \(advertised), but its logged address is \(logged). "
                + "If the member belongs at \(logged), stop the other process; a copy needs DisasterRecovery to become a cluster of its own. "
                + "If it belongs at \(advertised), apply MembershipChange.move to \(member) \(advertised)"
        case .ownID(let id): "two processes claim to be member \(id)"
        case .noSecret(let lacking, let other):
            "member \(other) has a cluster secret and member \(lacking) has none; give all members "
                + "the same secret"
        case .malformed(let failure, let member):
            "member \(member) cannot read the handshake: \(failure)"
        }
    }
}
