// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

// The members' transports. This code mirrors what `TCPEndpoint` does with its connections, in the same order.
extension SimulatedNetwork {
    /// Starts the transport of a member, or of an impostor from another cluster, and dials its peers.
    func start(_ member: Int, as introduction: Introduction, isClone: Bool = false) {
        lives += 1
        let endpoint = SimulatedEndpoint(
            position: member, life: lives, own: introduction,
            peers: ids.filter { $0 != id(at: member) }, secret: secret, isClone: isClone,
            random: random.split("endpoint", UInt64(lives)))
        endpoints[member] = endpoint
        // Half of the impostors (processes of another cluster) accept every connection. None does if there is a cluster
        // secret, because a dialer rightly trusts any peer that proves that it knows the secret.
        endpoint.isCredulous = member >= count && lives % 2 == 0 && secret == nil
        greetStrangers(endpoint)
        if isSilent[member] { answerForThePast(of: member) }
        isSilent[member] = false
        for index in endpoint.dialers.indices {
            let action = endpoint.dialers[index].link.start(at: now)
            perform(action, index, endpoint)
        }
    }

    /// Records for the checkers that a transport which has just started, or changed its identity, may meet any impostor
    /// that is running. An impostor is a process of another cluster with a peer's member id.
    private func greetStrangers(_ endpoint: SimulatedEndpoint) {
        for peer in ids.indices
        where peer != endpoint.position && endpoints[stranger(peer)] != nil {
            endpoint.acquaintances.met(ids[peer])
        }
    }

    /// Stops the transport of a member whose process has ended.
    /// - Parameter isSilent: Whether the machine is down too, so that peers are not told that the connections closed.
    func stop(_ member: Int, silently isSilent: Bool) {
        self.isSilent[member] = isSilent
        guard endpoints[member] != nil else { return }
        endpoints[member] = nil
        for connection in alive where connection.from == member || connection.to == member {
            abandon(connection, by: member, silently: isSilent)
        }
    }

    /// Changes how a member identifies itself in handshakes, and reopens all of its connections.
    func introduce(_ member: Int, as introduction: Introduction) {
        guard let endpoint = endpoints[member] else { return }
        var doorkeeper = Doorkeeper(
            own: introduction, peers: endpoint.peers, secret: endpoint.doorkeeper.secret,
            address: endpoint.doorkeeper.address)
        doorkeeper.book = endpoint.doorkeeper.book
        endpoint.doorkeeper = doorkeeper
        endpoint.refusals = RefusalLog()
        // The peers that the member met under its previous identity no longer count.
        endpoint.acquaintances = Acquaintances()
        greetStrangers(endpoint)
        for connection in endpoint.inbound {
            close(connection, .acceptor)
        }
        endpoint.inbound = []
        for index in endpoint.dialers.indices {
            let action = endpoint.dialers[index].link.introduce(by: doorkeeper, at: now)
            perform(action, index, endpoint)
        }
    }

    /// Pauses a member's process until the given time. This replaces an earlier pause, so it can also shorten one.
    func pause(_ member: Int, until time: MonotonicTime) {
        guard let endpoint = endpoints[member] else { return }
        endpoint.pausedUntil = time
        plan(.resumed(member: member, life: endpoint.life), at: time)
    }

    /// Queues a frame, or drops it if the queue is full. `flush` sends it at the end of the event-loop iteration.
    func send(_ frame: Frame, from member: Int) {
        guard let endpoint = endpoints[member],
            let peer = endpoint.peers.firstIndex(of: frame.peer)
        else { return }
        let index = 2 * peer + Int(frame.channel.rawValue)
        guard !frame.bytes.isEmpty,
            frame.bytes.count <= FrameCodec.maximumLength(on: frame.channel),
            endpoint.dialers[index].link.takesFrames,
            let connection = endpoint.dialers[index].connection
        else { return }
        let size = FrameCodec.headerLength + frame.bytes.count
        let queued = connection.bytes.queued
        guard queued == 0 || queued + size <= profile.queueLimit(on: frame.channel) else {
            return reach(.frameDropped)
        }
        let header = endpoint.dialers[index].link.sealedHeader(for: frame.bytes)
        connection.bytes.append(frame.bytes, behind: header)
        connection.sent.note(end: connection.bytes.end, at: now)
        schedule(index, endpoint)
    }

    /// Writes the frames that were queued during one event-loop iteration.
    func flush(_ member: Int) {
        guard let endpoint = endpoints[member], !endpoint.scheduled.isEmpty else { return }
        for index in endpoint.scheduled {
            endpoint.dialers[index].isScheduled = false
            guard endpoint.dialers[index].link.isOpen,
                let connection = endpoint.dialers[index].connection, !connection.awaitsRoom
            else { continue }
            write(connection)
        }
        endpoint.scheduled.removeAll(keepingCapacity: true)
    }

    private func schedule(_ index: Int, _ endpoint: SimulatedEndpoint) {
        guard !endpoint.dialers[index].isScheduled, endpoint.dialers[index].link.isOpen,
            endpoint.dialers[index].connection?.awaitsRoom == false
        else { return }
        endpoint.dialers[index].isScheduled = true
        endpoint.scheduled.append(index)
    }

    /// Reports to a member why a connection was refused or closed, unless the same reason was reported before.
    func reportOnce(
        _ endpoint: SimulatedEndpoint, _ member: MemberID?, _ refusal: TransportRefusal
    ) {
        // An unknown caller can claim any id, so all ids that are not peers share one limit in the refusal log.
        let peer = member.flatMap { endpoint.peers.contains($0) ? $0 : nil }
        let isNews = endpoint.refusals.isNews(refusal.text, about: peer)
        judgeReport(isNews, of: peer, refusal, endpoint)
        if isNews {
            reports.append(
                Report(member: endpoint.position, event: .refused(member, refusal)))
        }
    }

    // MARK: Time

    /// Schedules a `deadline` event for the earliest deadline among an endpoint's connections.
    func planDeadline(_ endpoint: SimulatedEndpoint) {
        guard let earliest = endpoint.deadline else { return }
        // The deadline can be in the past if the process was paused.
        let deadline = max(earliest, now)
        if let planned = endpoint.plannedDeadline, planned <= deadline { return }
        endpoint.plannedDeadline = deadline
        plan(.deadline(member: endpoint.position, life: endpoint.life), at: deadline)
    }

    /// Handles those deadlines of an endpoint's connections that have passed, and schedules the next one.
    func timePassed(_ endpoint: SimulatedEndpoint) {
        for index in endpoint.dialers.indices {
            let action = endpoint.dialers[index].link.timePassed(at: now)
            perform(action, index, endpoint)
        }
        for connection in endpoint.inbound where connection.inbound?.hasTimedOut(at: now) == true {
            ended(connection, endpoint)
        }
        planDeadline(endpoint)
    }
}
