// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns the simulated clients of a group: those that call members directly, and the "users", which connect to the
/// servers that the workload runs in front of the members.
final class ClientDriver: GroupPart {
    private(set) var all: [SimulatedClient] = []
    private(set) var acknowledgedByUsers: Int = 0
    /// True once the clients have started.
    private(set) var haveStarted: Bool = false

    func create(omitting omittedCalls: [ClientCall]) {
        all = (0..<profile.clients.count).map { client in
            let stream: SplitMix64 = group.random.split("client", UInt64(client))
            let omitted: [Int] = omittedCalls.filter { $0.client == client }.map(\.number).sorted()
            return SimulatedClient(
                member: client % ids.count, random: stream,
                tickets: CallTickets(
                    random: stream, limit: profile.clients.callLimit, omitted: omitted))
        }
    }

    /// Starts all background activity: clients, session clients, log shipping receivers and snapshot requests.
    func startClients() {
        haveStarted = true
        for client in all.indices { planClient(client) }
        group.sessions.startSessions()
        group.snapshots.retention.start()
        if profile.drills { group.schedule(.maintenance, at: now + .seconds(1)) }
    }

    private func planClient(_ client: Int) {
        let pause = profile.clients.pause.draw(&all[client].random)
        group.schedule(.client(client), at: now + pause)
    }

    func callNext(_ client: Int) {
        guard !machines.hasFront else { return tellUser(client, .started) }
        guard !world.isSettling, all[client].open == 0 else { return }
        let member = members[all[client].member]
        guard member.isServing else {
            all[client].member = all[client].random.below(members.count)
            return planClient(client)
        }
        let most = machines.hasMinds ? 1 : max(1, profile.clients.pipeline)
        let count = 1 + all[client].random.next(below: most)
        for _ in 0..<count {
            guard let ticket = all[client].tickets.take() else { break }
            scheduler.events += 1
            let call = machines.draw(
                client, firstCall: group.requests.calls.calls.count, random: ticket.random)
            switch call {
            case .propose(let batch):
                all[client].open += batch.count
                _ = group.requests.propose(batch, on: member) { _ in .client(client) }
            case .read(let consistency):
                all[client].open += 1
                _ = group.requests.read(consistency, on: member, for: .client(client))
            case .nothing: break
            }
        }
        if all[client].open == 0 { planClient(client) }
    }

    func callEnded(of client: Int) {
        all[client].open -= 1
        if all[client].open == 0 { planClient(client) }
    }

    /// How many calls clients have made.
    var callsMade: Int { all.reduce(0) { $0 + $1.tickets.made } }

    /// Delivers an event to a simulated client of the servers, and performs that client's resulting actions.
    func tellUser(_ user: Int, _ event: UserEvent) {
        var tickets = all[user].tickets
        if world.isSettling { tickets.close() }
        var turn = UserTurn(now: now, members: members.count, tickets: tickets)
        machines.take(event, by: user, &turn)
        scheduler.events += turn.tickets.made - tickets.made
        all[user].tickets = turn.tickets
        all[user].open += turn.opened
        acknowledgedByUsers += turn.acknowledged
        for action in turn.actions {
            switch action {
            case .connect(let member):
                disconnect(user)
                let stream = group.connections.streams.open(
                    user, to: member, life: members[member].life)
                all[user].connection = stream
                group.connections.send(.connect, on: stream)
            case .send(let bytes):
                guard let stream = all[user].connection else { continue }
                group.connections.send(.toServer(bytes), on: stream)
            case .disconnect: disconnect(user)
            case .wake(let time): wake(user, after: time)
            case .rest:
                wake(user, after: profile.clients.pause.draw(&all[user].random))
            }
        }
    }

    private func wake(_ user: Int, after time: Interval) {
        all[user].alarm += 1
        group.schedule(.alarm(user: user, number: all[user].alarm), at: now + time)
    }

    private func disconnect(_ user: Int) {
        guard let stream = all[user].connection else { return }
        all[user].connection = nil
        group.connections.streams.closeAtUser(stream)
        group.connections.send(.endToServer, on: stream)
    }

    func forgetConnection(of user: Int) { all[user].connection = nil }

    func takeTicket(of client: Int) -> SplitMix64? {
        all.indices.contains(client) ? all[client].tickets.take()?.random : nil
    }

    func alarm(_ user: Int, _ number: Int) {
        guard all[user].alarm == number else { return }
        tellUser(user, .woken)
    }

    /// The number of pending calls of all clients that connect to servers.
    var openUserCalls: Int { machines.hasFront ? all.reduce(0) { $0 + $1.open } : 0 }
}

/// The state of one client.
///
/// A direct client makes a few calls at a time on one member, and moves to another when that one is down. If the
/// workload has servers, the client is a `SimulatedUser`, which decides by itself what to do.
struct SimulatedClient {
    var member: Int
    var random: SplitMix64
    var tickets: CallTickets
    /// The number of the client's pending calls.
    var open = 0
    /// The id of the client's connection to a server, if it has one.
    var connection: Int?
    /// The number of the timer that the client set last. Earlier timers are ignored.
    var alarm = 0
}
