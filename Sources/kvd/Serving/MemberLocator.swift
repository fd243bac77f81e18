// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import KVWeb
import Raft
import RaftTransport

/// Lists the members whose client addresses are known, with their Sentinel ports and whether they are reachable.
///
/// The gateway asks periodically, so the addresses are parsed only when they change. Confined to the loop.
final class MemberLocator {
    private let node: RaftNode<KVStore>
    private let transport: TCPTransport
    private let reporter: MemberReporter
    private let own: (id: MemberID, contact: String)
    /// What ``places`` was parsed from.
    private var source: (peers: [Peer], contacts: [MemberID: String]) = ([], [:])
    private var places: [MemberPlace] = []

    /// - Parameter own: The local member, and its ``SentinelPort/contact``.
    init(
        _ node: RaftNode<KVStore>, _ transport: TCPTransport, _ reporter: MemberReporter,
        own: (id: MemberID, contact: String)
    ) {
        self.node = node
        self.transport = transport
        self.reporter = reporter
        self.own = own
    }

    func locate() -> [MemberPlace] {
        let peers = node.assumeOnEventLoop().configuration?.members ?? []
        let contacts = transport.contacts
        if peers != source.peers || contacts != source.contacts {
            source = (peers, contacts)
            places = reporter.addresses.compactMap(place)
        }
        for index in places.indices where places[index].id != own.id {
            places[index].isDown = !transport.hasConnection(from: places[index].id)
        }
        return places
    }

    private func place(of member: MemberAddresses) -> MemberPlace? {
        guard let client = member.client.flatMap({ HostAndPort($0) }) else { return nil }
        var place = MemberPlace(id: member.member, host: client.host, port: client.port)
        let contact = place.id == own.id ? own.contact : source.contacts[place.id] ?? ""
        place.sentinelAddress = SentinelPort.address(in: contact)
        return place
    }
}
