// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft

extension Connection {
    /// nil unless the cluster is sharded. The cast to a final class is one comparison.
    @inline(__always)
    var router: ConnectionRouter? { routing as? ConnectionRouter }
}

extension ConnectionRouter: ConnectionRouting {
    var target: RequestTarget {
        get { next.target }
        set { next.target = newValue }
    }

    var holdsWrites: Bool {
        unsent.contains { $0.isWrite && !$0.isWaiting }
            || connection.input.isStalled && !connection.isBlocked
                && (hasDirectoryCommand || scripts.isPending)
    }

    // MARK: Requests

    func prepare(_ id: CommandID, _ arguments: RequestArguments, as identity: CommandIdentity)
        -> Step?
    {
        SlotDispatcher.prepare(id, arguments, on: connection, self, as: identity)
    }

    /// A short request also stays in the outbox's payload, where the slow log finds it.
    func take(_ request: Request, _ details: RequestDetails?) -> Bool {
        if case .directory = next.target { return false }
        let context: FrontEndContext = connection.context
        if case .definitions(let scope) = next.target {
            next.target = .directory
            connection.expect(request.reply, .publish(scope))
            if let details {
                context.outbox.send(.request(slot: connection.id.index, request, details))
            } else {
                context.outbox.send(request, slot: connection.id.index)
            }
            return true
        }
        let isLong: Bool = request.bytes.count > RequestHistory.longestRequest
        if details == nil, !isLong,
            unsafe context.outbox.payload.bytes.withUnsafeBytes({
                unsafe follow(with: request, UnsafeRawBufferPointer(rebasing: $0[request.bytes]))
            })
        {
            return true
        }
        let bytes: [UInt8] =
            isLong
            ? context.outbox.removePayload(from: request.bytes.lowerBound)
            : Array(context.outbox.payload.bytes[request.bytes])
        send(request, details, bytes)
        return true
    }

    func repeatToGroups(_ notice: Notice) { events.repeatToGroups(notice) }

    func endLoan(_ loan: UInt64) -> Bool { traffic.borrowed.end(loan, of: connection.id) }

    // MARK: Commands

    var sessionAllowance: Interval { RenewedSessions.allowance }

    var isTransactionGroupFull: Bool {
        guard let slot = connection.transaction.slot, !connection.transaction.spansSlots,
            let group = connection.context.view.routing?.map.owners[slot].group
        else { return false }
        return links.switchboard.memory.read { $0.level(.data, for: group)?.free ?? 0 } < 0
    }

    func runAhead(_ id: CommandID, _ arguments: RequestArguments) -> Step? {
        guard DefinitionCommands.handles(id), !connection.transaction.changesDefinitions else {
            return nil
        }
        return TransactionCommands.capture(on: connection) {
            DefinitionCommands.runAhead(id, arguments, on: connection)
        }
    }

    func watchChanges(prefix: [UInt8], since revision: String?) -> Step {
        MergedWatch.start(prefix: prefix, since: revision, self)
    }

    func unblock(withError: Bool, completion: @escaping (Bool) -> Void) {
        guard let request = blockingRequest, request.isPermitted else { return completion(false) }
        let reply: UInt32 = request.reply
        unblocking = Unblocking(reply: reply, withError: withError, completion: completion)
        request.completion = { [unowned self] in complete(reply, with: $0) }
        events.repeatToGroups(.permissionsChanged(nil))
    }

    func startTracking(_ settings: TrackingSettings) {
        let groups: GroupTracking = tracking ?? GroupTracking(self)
        tracking = groups
        groups.start(settings)
    }

    func cluster(_ arguments: RequestArguments) -> Step? {
        guard let table = connection.context.view.routing else { return nil }
        // A client that can talk to a Redis Cluster would otherwise leave the proxy port.
        if !connection.info.view.isClusterClient,
            !connection.info.view.isOnSentinelPort
                || DiscoveryCommands.isStackExchange(connection.info),
            !arguments.matches(1, "KEYSLOT")
        {
            return connection.refuse("ERR This instance has cluster support disabled")
        }
        func answer(_ reply: (ClusterTopology) -> KVReply) -> Step {
            let reply: KVReply = reply(ClusterTopology(table))
            if case .error(let error) = reply { return connection.refuse(error) }
            return connection.answer { $0.append(reply, to: &$1) }
        }
        let word: String = arguments.keyword(at: 1)
        let lists: [String: LeaderQuestion] = ["slots": .slots, "shards": .shards, "nodes": .nodes]
        if let question = lists[word] {
            if arguments.count == 2, let step = Redirection.answer(question, on: connection) {
                return step
            }
            layout.noteTopology(connection.context.view.ledSlots)
        }
        switch (word, arguments.count) {
        case ("slots", 2): return answer(\.list.slots)
        case ("shards", 2): return answer(\.list.shards)
        case ("myshardid", 2): return answer(\.shardID)
        case ("links", 2): return answer(\.links)
        case ("replicas", 3), ("slaves", 3):
            return answer { $0.replicaLines(of: arguments.string(at: 2)) }
        case ("count-failure-reports", 3):
            return answer { $0.failureReports(about: arguments.string(at: 2)) }
        case ("nodes", 2):
            return connection.answer { $0.verbatim(ClusterTopology(table).list.lines, to: &$1) }
        case ("info", 2):
            let peers: PeerTraffic = connection.context.options.process.peerTraffic
            return connection.answer {
                $0.verbatim(ClusterTopology(table).info.text(peers), to: &$1)
            }
        case ("countkeysinslot", 3), ("getkeysinslot", 4):
            return SlotDispatcher.listSlot(arguments, on: connection, self)
        case _: return nil
        }
    }
}
