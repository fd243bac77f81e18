// SPDX-License-Identifier: Apache-2.0

public import Raft

extension Conformance {
    /// Checks that transports meet their contract.
    ///
    /// Frames must arrive unaltered, at the right member, one batch at a time, and never from
    /// another cluster.
    ///
    /// ```swift
    /// let transports = try addresses.map { try TCPTransport(listen: $0) }
    /// #expect(await Conformance.failure(of: transports, at: addresses) == nil)
    /// ```
    /// The check takes about as long as the transports need to connect three times.
    /// - Parameters:
    ///   - transports: Three unstarted transports that can reach each other. The check stops them.
    ///   - addresses: Each transport's address, in a format that the transports understand.
    ///   - isOrdered: Whether a channel's frames must arrive in order and without duplicates, as
    ///     with TCP. Members do not require this, but are faster with it.
    ///   - patience: How long to wait without receiving a frame before an expected event counts as
    ///     missing.
    /// - Returns: The first violation, or `nil` if there is none.
    public static func failure(
        of transports: [any Transport], at addresses: [String], isOrdered: Bool = true,
        patience: Duration = .seconds(10)
    ) async -> SimulationFailure? {
        precondition(
            transports.count == 3 && addresses.count == 3,
            "expected 3 transports and 3 addresses, got \(transports.count) and \(addresses.count)")
        let peers = zip(1..., addresses).compactMap { number, address in
            MemberID(UInt64(number)).map { Peer(id: $0, address: address) }
        }
        let examination = TransportExamination(
            transports: transports, peers: peers, witness: TransportWitness(isOrdered: isOrdered),
            patience: patience)
        defer { for transport in transports { transport.stop() } }
        do throws(SimulationFailure) { try await examination.run() } catch { return error }
        return nil
    }
}

/// Exchanges frames among three transports. One of them joins another cluster for a while, returns, and then stops.
private struct TransportExamination {
    let transports: [any Transport]
    let peers: [Peer]
    let witness: TransportWitness
    let patience: Duration

    private static let home = ClusterID(high: 1, low: 1)
    private static let elsewhere = ClusterID(high: 2, low: 2)
    /// The number of frames that are sent in each direction on each channel in the main round of the check.
    private static let rounds = 200

    func run() async throws(SimulationFailure) {
        for (transport, peer) in zip(transports, peers) {
            do throws(RaftError) {
                try transport.start(
                    as: Introduction(cluster: Self.home, member: peer.id), peers: peers
                ) { [witness] in witness.take($0, at: peer.id) }
            } catch {
                throw SimulationFailure(
                    property: "a transport can be started", found: "\(error)",
                    expected: "it listens at \(peer.address)")
            }
        }
        // Frames that are sent before the transports have connected are lost, so wait for a first round to arrive.
        try await talk(among: peers[...], rounds: 1)
        try await talk(among: peers[...], rounds: Self.rounds)
        try await wait(for: "a member is told when it is connected to another one") { notes in
            missing(among: peers[...]) { !notes.connected.contains($0) }
                .map {
                    "member \($0.from) was not notified of a connection to \($0.to) on \($0.channel)"
                }
        }
        try await visitElsewhere()
        try await leave()
    }

    /// Moves the last member to another cluster and back, and checks that the others refuse it in between.
    private func visitElsewhere() async throws(SimulationFailure) {
        let (others, leaver) = (peers.dropLast(), peers[peers.count - 1].id)
        let transport = transports[peers.count - 1]
        transport.introduce(as: Introduction(cluster: Self.elsewhere, member: leaver))
        try await wait(for: "a member hears that another one is of a foreign cluster") { notes in
            others.first { !notes.refused.contains([$0.id, leaver]) }
                .map { "member \($0.id) was not notified that member \(leaver) is foreign" }
        }
        send(from: leaver, to: others, inVainBecause: "it belonged to another cluster")
        transport.introduce(as: Introduction(cluster: Self.home, member: leaver))
        try await talk(among: peers[...], rounds: 1)
    }

    /// Stops the last member, and checks that the others see the disconnection and can still reach each other.
    private func leave() async throws(SimulationFailure) {
        let (others, leaver) = (peers.dropLast(), peers[peers.count - 1].id)
        let before = witness.notes.endings
        transports[peers.count - 1].stop()
        try await wait(for: "a member is told when the connection from another one has ended") {
            notes in
            others.first { notes.endings[[$0.id, leaver]] == before[[$0.id, leaver]] }
                .map { "member \($0.id) was not notified that member \(leaver) disconnected" }
        }
        witness.expectNothing(at: leaver)
        for peer in others { send(from: peer.id, to: peers[...]) }
        try await talk(among: others, rounds: 1)
    }

    /// Sends `rounds` frames between all peers, and waits until the last frame of each channel, or a later one,
    /// arrives.
    ///
    /// A transport may lose frames, so more are sent whenever none is arriving.
    private func talk(
        among peers: ArraySlice<Peer>, rounds: Int
    ) async throws(SimulationFailure) {
        for _ in 0..<rounds { sendAll(among: peers) }
        let before = witness.notes.sent
        try await wait(for: "members that know each other are connected, and frames arrive") {
            notes in
            missing(among: peers) { notes.arrived[$0, default: 0] < before[$0, default: 0] }
                .map { "no frame from member \($0.from) arrived at \($0.to) on \($0.channel)" }
        } whenQuiet: {
            sendAll(among: peers)
        }
    }

    private func missing(
        among peers: ArraySlice<Peer>, _ isMissing: (TransportWitness.Way) -> Bool
    ) -> TransportWitness.Way? {
        for sender in peers {
            for receiver in peers where sender.id != receiver.id {
                for channel in [Frame.Channel.control, .bulk] {
                    let way = TransportWitness.Way(sender.id, receiver.id, channel)
                    if isMissing(way) { return way }
                }
            }
        }
        return nil
    }

    private func sendAll(among peers: ArraySlice<Peer>) {
        for peer in peers { send(from: peer.id, to: peers) }
    }

    private func send(
        from sender: MemberID, to peers: ArraySlice<Peer>, inVainBecause reason: String? = nil
    ) {
        guard let position = self.peers.firstIndex(where: { $0.id == sender }) else { return }
        transports[position].send(
            peers.filter { $0.id != sender }.flatMap {
                witness.frames(from: sender, to: $0.id, inVainBecause: reason)
            })
    }

    /// Waits until `missing`, which describes an outstanding event, returns nil. It fails if no frame arrives
    /// within the timeout.
    private func wait(
        for property: String, _ missing: (TransportWitness.Notes) -> String?,
        whenQuiet: () -> Void = {}
    ) async throws(SimulationFailure) {
        var (waited, nextAttempt) = (Duration.zero, Duration.zero)
        while true {
            let notes = witness.notes
            if let failure = notes.failure { throw failure }
            guard let found = missing(notes) else { return }
            let start = ContinuousClock.now
            guard waited < patience, (try? await Task.sleep(for: .milliseconds(2))) != nil else {
                throw SimulationFailure(
                    property: property, found: found,
                    expected: "the property holds within \(patience)")
            }
            // While frames still arrive, the awaited event may be queued behind them. So send no more frames, and do
            // not count this sleep toward the timeout.
            guard witness.notes.arrived == notes.arrived else { continue }
            if waited >= nextAttempt {
                whenQuiet()
                nextAttempt = waited + .milliseconds(50)
            }
            // Count at most 20 ms per sleep, so that an overloaded CPU is not blamed on the transport.
            waited += min(ContinuousClock.now - start, .milliseconds(20))
        }
    }
}
