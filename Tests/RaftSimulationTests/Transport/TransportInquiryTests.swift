// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform
import Testing

@testable import RaftTransport

@Suite(.timeLimit(.minutes(1))) struct `Starts over TCP` {
    @Test(arguments: [("", false, true), ("client=a:1", false, false), ("peer=a:1", true, true)])
    func `a peer remembers an announced start, and the application's contact is unchanged`(
        contact: String, isAllowed: Bool, isAnnounced: Bool
    ) async throws {
        let start = try #require(StartID("start-2-0000abcd"))
        let ports = try freePorts(2)
        let witness = try TestMember(1, port: ports[0])
        try witness.start(peers: [1: ports[0], 2: ports[1]])
        let transport = TCPTransport(
            loop: witness.loop, listen: .loopback(port: ports[1]), contact: contact)
        if isAllowed { transport.allowStartInContact() }
        transport.announce(start)
        let address = "127.0.0.1:\(ports[0])"
        try transport.start(as: introduction(2), peers: [Peer(id: member(1), address: address)]) {
            _ in
        }
        while witness.transport.contacts[member(2)] == nil {
            try Task.checkCancellation()
            await witness.inOneTurn { _ in }
        }
        #expect(witness.transport.contacts[member(2)] == contact)
        var answer: InquiryAnswer?
        // An inquiry gives up soon on a busy machine.
        while answer == nil {
            try Task.checkCancellation()
            answer = try await onThread { transport.inquire(at: address, about: member(2)) }
        }
        #expect(
            answer
                == InquiryAnswer(
                    responder: introduction(1), start: isAnnounced ? start : nil,
                    address: isAllowed ? "a:1" : nil))
        transport.stop()
        await witness.stop()
    }

    @Test func `a start that does not fit the handshake is left out`() {
        var contact = Contact(text: String(repeating: "x", count: 1020))
        contact.start = StartID("start-2-0000abcd")
        #expect(contact.encoded == contact.text)
    }
}
