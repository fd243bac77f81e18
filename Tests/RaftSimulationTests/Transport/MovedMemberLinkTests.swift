// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import Raft
@testable import RaftTransport

/// Member 1 has an open connection from member 2, which may be left over from before a move.
@Suite struct `A process that a peer has another address for` {
    private struct Process {
        var link: OutboundLink
        var callers = CallerWatch()
        var isCalled = true
        /// The address that the peer has taken from the last accepted hello.
        var claimed = ""
        /// The refusals that would stop a serving member.
        var reports: [TransportRefusal] = []
        private var now = MonotonicTime.zero

        init(advertising address: String, logging logged: String, index: UInt64 = 1) {
            link = OutboundLink(
                to: ids[1], channel: .control,
                doorkeeper: doorkeeper(0, at: address, logging: logged, index: index),
                random: SplitMix64(seed: 1))
            _ = link.start(at: now)
        }

        /// Makes up to eight attempts, and ends the connection if one succeeds.
        /// - Parameter callsAgain: Whether the peer connects again when its connection is closed.
        mutating func isAccepted(byPeerLogging logged: String, index: UInt64, callsAgain: Bool)
            throws -> Bool
        {
            let peer = doorkeeper(1, at: "two:1", logging: logged, index: index)
            for _ in 0..<8 {
                try shakeHands(with: peer, callsAgain: callsAgain)
                let isOpen = link.isOpen
                _ = link.ended(at: now)
                if isOpen { return true }
            }
            return false
        }

        private mutating func shakeHands(with peer: Doorkeeper, callsAgain: Bool) throws {
            now = link.deadline.map { link.state == .dialing(until: $0) ? now : $0 } ?? now
            _ = link.timePassed(at: now)
            let called = callers.address(calledBy: ids[1], isConnected: isCalled, at: now)
            guard case .greet(let hello) = link.connected(at: now, calledAt: called) else {
                throw RaftError(.transport, "no hello")
            }
            var inbound = InboundLink(doorkeeper: peer, random: SplitMix64(seed: 1), at: now)
            switch unsafe inbound.received(hello.span.bytes, at: 0) {
            case .accept(_, _, let answer, _), .refuse(_, let answer?, _), .tell(let answer):
                claimed = inbound.address
                let action = unsafe link.received(answer.span.bytes, at: now)
                if case .closeRefused(let refusal) = action { reports.append(refusal) }
                if case .closeMisaddressed(let logged) = action,
                    callers.note(loggedAddress: logged, of: ids[1])
                {
                    isCalled = callsAgain
                }
            default: throw RaftError(.transport, "no answer")
            }
        }
    }

    private static let ids = (1...UInt64(2)).compactMap { MemberID($0) }

    private static func doorkeeper(
        _ position: Int, at address: String, logging logged: String, index: UInt64
    ) -> Doorkeeper {
        var doorkeeper = Doorkeeper(
            own: Introduction(cluster: ClusterID(high: 1, low: 1), member: ids[position]),
            peers: [ids[1 - position]], address: address)
        doorkeeper.book = AddressBook(
            members: [Peer(id: ids[0], address: logged), Peer(id: ids[1], address: "two:1")],
            version: LogEnd(term: Term(1), index: LogIndex(index)))
        return doorkeeper
    }

    /// It has missed the move, has missed it and advertises an alias, or has logged the move itself.
    @Test(arguments: [("old:1", "old:1"), ("alias:1", "old:1"), ("old:1", "new:1")])
    func `is refused after a move, although the peer's old connection is still open`(
        advertised: String, logged: String
    ) throws {
        var process = Process(advertising: advertised, logging: logged)
        #expect(try process.isAccepted(byPeerLogging: "old:1", index: 1, callsAgain: true))
        #expect(try !process.isAccepted(byPeerLogging: "new:1", index: 2, callsAgain: false))
    }

    @Test(arguments: ["old:1", "alias:1"])
    func `is accepted if the peer calls it at the new address`(advertised: String) throws {
        var process = Process(advertising: advertised, logging: "old:1")
        #expect(try process.isAccepted(byPeerLogging: "new:1", index: 2, callsAgain: true))
        #expect(process.claimed == "new:1")
    }

    @Test(arguments: [("new:1", 3, true), ("old:1", 3, false), ("older:1", 1, false)])
    func `learns from a knock only of a move that its log lacks`(
        logged: String, index: UInt64, isMoved: Bool
    ) throws {
        var process = Process(advertising: "alias:1", logging: "old:1", index: 2)
        process.isCalled = false
        #expect(try !process.isAccepted(byPeerLogging: logged, index: index, callsAgain: false))
        #expect(process.reports.last?.loggedAddress == (isMoved ? "new:1" : nil))
    }

    @Test func `keeps its own address if the peer has missed the move`() throws {
        var process = Process(advertising: "new:1", logging: "new:1", index: 2)
        for _ in 0..<2 {
            #expect(try process.isAccepted(byPeerLogging: "old:1", index: 1, callsAgain: true))
            #expect(process.claimed == "new:1")
        }
    }
}
