// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns the connections between clients and a group's servers, and delivers what arrives on them.
final class ClientConnections: GroupPart {
    var streams: ClientStreams
    /// The handlers of the open sockets, by stream. The dictionary is never iterated, so its order cannot affect a run.
    private var sockets: [Int: (UserEvent) -> Void] = [:]

    override init(_ group: SimulatedGroup) {
        streams = ClientStreams(
            group.profile.clients, group: group.number,
            random: group.random.split("client streams"),
            scheduler: group.scheduler)
        super.init(group)
    }

    func openSocket(to member: SimulatedMember, _ handler: @escaping (UserEvent) -> Void)
        -> SimulatedSocket
    {
        let stream: Int = streams.open(nil, to: member.position, life: member.life)
        sockets[stream] = handler
        send(.connect, on: stream)
        return SimulatedSocket(stream: stream, connections: self)
    }

    func closeSocket(_ stream: Int) {
        guard sockets.removeValue(forKey: stream) != nil else { return }
        streams.closeAtUser(stream)
        send(.endToServer, on: stream)
    }

    func send(_ parcel: ClientStreams.Parcel, on stream: Int) { streams.send(parcel, on: stream) }

    private func tell(_ stream: Int, _ event: UserEvent) {
        if let user = streams.streams[stream].user {
            group.clients.tellUser(user, event)
        } else {
            sockets[stream]?(event)
        }
    }

    private func end(_ stream: Int, _ event: UserEvent) {
        streams.closeAtUser(stream)
        if let user = streams.streams[stream].user { group.clients.forgetConnection(of: user) }
        tell(stream, event)
        sockets[stream] = nil
    }

    func arrive(_ slot: Int) {
        guard let (stream, parcel) = streams.arrive(slot) else { return }
        let ends = streams.streams[stream]
        let member = members[ends.member]
        switch parcel {
        case .connect: connect(stream, ends, to: member)
        case .toServer(let bytes):
            guard ends.isOpenAtServer else { return }
            scheduler.events += 1
            group.loops.input(.clientSent(stream, bytes), to: member)
        case .endToServer:
            guard ends.isOpenAtServer else { return }
            scheduler.events += 1
            streams.closeAtServer(stream)
            group.loops.input(.clientLeft(stream), to: member)
        case .accepted:
            guard ends.isOpenAtUser else { return }
            scheduler.events += 1
            tell(stream, .connected)
        case .toUser(let bytes):
            guard ends.isOpenAtUser else { return }
            scheduler.events += 1
            tell(stream, .received(bytes))
        case .refused, .endToUser:
            guard ends.isOpenAtUser else { return }
            scheduler.events += 1
            if case .refused = parcel { end(stream, .refused) } else { end(stream, .disconnected) }
        }
    }

    private func connect(
        _ stream: Int, _ ends: ClientStreams.Stream, to member: SimulatedMember
    ) {
        guard ends.isOpenAtUser else { return }
        guard member.life == ends.life, member.isUp else {
            return send(.refused, on: stream)
        }
        scheduler.events += 1
        streams.acceptAtServer(stream)
        group.loops.input(.clientCame(stream), to: member)
        send(.accepted, on: stream)
    }

    /// Breaks all client connections to a member whose process has ended.
    func breakClientStreams(of member: SimulatedMember) {
        for stream in streams.open(at: member.position) {
            streams.closeAtServer(stream)
            guard streams.streams[stream].isOpenAtUser else { continue }
            if streams.losesTail() {
                // The bytes in flight are lost, and the client sees the disconnection at once.
                end(stream, .disconnected)
            } else {
                send(.endToUser, on: stream)
            }
        }
    }
}
