// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import Raft
@testable import RaftTransport

/// Member 1 runs at `old:1`, and has an open connection from member 2.
@Suite struct `A process that has missed the move of its member` {
    private let ids = (1...UInt64(2)).compactMap { MemberID($0) }

    private func doorkeeper(_ position: Int, logging address: String, index: UInt64) -> Doorkeeper {
        var doorkeeper = Doorkeeper(
            own: Introduction(cluster: ClusterID(high: 1, low: 1), member: ids[position]),
            peers: [ids[1 - position]], address: ["old:1", "two:1"][position])
        doorkeeper.book = AddressBook(
            members: [Peer(id: ids[0], address: address), Peer(id: ids[1], address: "two:1")],
            version: LogEnd(term: Term(1), index: LogIndex(index)))
        return doorkeeper
    }

    private func startedLink() -> OutboundLink {
        var link = OutboundLink(
            to: ids[1], channel: .control, doorkeeper: doorkeeper(0, logging: "old:1", index: 1),
            random: SplitMix64(seed: 1))
        _ = link.start(at: .zero)
        return link
    }

    /// Shakes hands, and ends the connection.
    private func isAccepted(_ link: inout OutboundLink, by peer: Doorkeeper, second: UInt64 = 0)
        throws -> Bool
    {
        let now = MonotonicTime.zero + .seconds(second)
        _ = link.timePassed(at: now)
        guard case .greet(let hello) = link.connected(at: now, calledAt: "") else {
            throw RaftError(.transport, "no hello")
        }
        var inbound = InboundLink(doorkeeper: peer, random: SplitMix64(seed: 1), at: .zero)
        switch unsafe inbound.received(hello.span.bytes, at: 0) {
        case .accept(_, _, let answer, _), .refuse(_, let answer?, _):
            _ = unsafe link.received(answer.span.bytes, at: now)
        default: throw RaftError(.transport, "no answer")
        }
        let isOpen = link.isOpen
        if isOpen { _ = link.ended(at: now) }
        return isOpen
    }

    @Test func `is refused although the peer's old connection is still open`() throws {
        var link = startedLink()
        #expect(try isAccepted(&link, by: doorkeeper(1, logging: "old:1", index: 1)))
        let peer = doorkeeper(1, logging: "new:1", index: 2)
        for second: UInt64 in [10, 20, 30, 40] {
            #expect(try !isAccepted(&link, by: peer, second: second))
        }
    }

    @Test func `is accepted if the peer calls it at the new address`() throws {
        var link = startedLink()
        #expect(try isAccepted(&link, by: doorkeeper(1, logging: "old:1", index: 1)))
        let peer = doorkeeper(1, logging: "alias:1", index: 2)
        #expect(try !isAccepted(&link, by: peer, second: 10))
        _ = link.peerCame(at: .zero + .seconds(20))
        #expect(try isAccepted(&link, by: peer, second: 20))
    }
}
