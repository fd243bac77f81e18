// SPDX-License-Identifier: Apache-2.0

/// The transport of a ``RaftHost``'s primary node, whose membership defines the hosts. It forwards
/// every call to the shared transport, and diverts incoming messages for other groups to the host.
struct PrimaryTransport: Transport {
    let base: any Transport
    let router: HostRouter

    func start(
        as introduction: Introduction, peers: [Peer],
        deliver: @escaping @Sendable ([TransportEvent]) -> Void
    ) throws(RaftError) {
        try base.start(as: introduction, peers: peers) { [base, router] events in
            let events = router.route(events, from: base)
            if !events.isEmpty { deliver(events) }
        }
    }

    func connect(to peers: [Peer]) { base.connect(to: peers) }

    func introduce(as introduction: Introduction) { base.introduce(as: introduction) }

    func send(_ frames: [Frame]) { base.send(frames) }

    func refuse(_ frame: Frame, because reason: String) { base.refuse(frame, because: reason) }

    func stop() { base.stop() }

    func announce(_ start: StartID) { base.announce(start) }

    func inquire(at address: String, about member: MemberID) -> InquiryAnswer? {
        base.inquire(at: address, about: member)
    }

    func acceptJoinRequests(_ handler: JoinRequest.Handler?) { base.acceptJoinRequests(handler) }
}
