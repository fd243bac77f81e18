// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Lets a write wait for its turn at a group's leader, and then go through this node's replica. It owns nothing.
///
/// A write on a link to the leader is in doubt if that leader fails. The local replica proposes it again to the next leader.
enum KeyReservation {
    /// True for a write to one group that has met a lock at a local follower.
    static func isNeeded(for request: RoutedRequest, in table: RoutingTable) -> Bool {
        guard request.goesToLeader, request.isWrite, !request.isWaiting, request.large == nil,
            let group = request.group(by: table.map.owners)
        else { return false }
        return isPossible(in: group, table)
    }

    /// Reserves a write's turn at the leader, and then sends the write. If it is rejected again, its router retries it.
    static func runRequest(of operation: GroupOperation, in table: RoutingTable) {
        let request: RoutedRequest = operation.requests[0]
        let slot: UInt16 =
            if case .slot(let slot) = request.target { slot } else { request.slots[0] }
        reserve(
            request.bytes, table.map.owners.route(to: slot), in: table.map.owners[slot].group,
            for: operation
        ) { answer in
            if let text = answer.refusal { return operation.end(with: [.refused(text)]) }
            request.goesToLeader = false
            request.completion = { operation.end(with: $0.isTurnedAway ? [] : [$0]) }
            operation.router.placer.resend(request)
        }
    }

    /// Sends the `decide` of a transaction, unless a client has withdrawn from it.
    ///
    /// - Parameter hasLocks: True if the home has prepared, so that the step need not wait.
    static func decide(
        _ logged: LogCommand, _ bytes: [UInt8], _ route: SlotRoute, in group: GroupNumber,
        hasLocks: Bool,
        for operation: GroupOperation, completion: @escaping (GroupOperation.Answer) -> Void
    ) {
        let isLocal: Bool =
            operation.survivesFailover && operation.table.map { isPossible(in: group, $0) } == true
        let finish: (GroupOperation.Answer) -> Void = {
            if isLocal { operation.releaseHolders() }
            completion($0)
        }
        let send: () -> Void = {
            guard operation.mayDecide() else {
                return finish(.refused(Array(ErrorText.permissionsChanged.utf8)))
            }
            operation.send(
                .log(logged), nil, bytes, route, on: operation.link(to: group, toLeader: !isLocal),
                completion: finish)
        }
        guard isLocal, !hasLocks else { return send() }
        reserve(bytes, route, in: group, for: operation) { answer in
            switch answer {
            case .value: send()
            case .unknown:
                cover(.reservationInDoubt)
                finish(.unavailable)
            case .locked, .unavailable, .refused: finish(answer)
            }
        }
    }

    private static func isPossible(in group: GroupNumber, _ table: RoutingTable) -> Bool {
        table.supportsDatabases && table[group]?.replicas.first == table.node
            && table[group]?.leader != table.node
    }

    /// Waits until the command could start at the leader, which then holds back transactions on its keys.
    private static func reserve(
        _ command: [UInt8], _ route: SlotRoute, in group: GroupNumber,
        for operation: GroupOperation,
        completion: @escaping (GroupOperation.Answer) -> Void
    ) {
        let link: GroupLink? = operation.link(to: group, toLeader: true)
        cover(.keyReserved)
        operation.noteHolder(link)
        operation.send(
            .other, .other(.reserve), command, route.spanning, on: link, completion: completion)
    }
}
