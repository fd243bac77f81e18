// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Spreads the directory's users, functions and scripts, and then sends the reply to the command that changed them.
final class DefinitionPublisher {
    private let member: MemberState
    private let calls: GroupCalls
    /// The index of the definitions that each group is known to have logged. Unlike their version, it does not go back
    /// at a rejoin. Only looked up.
    private var logged: [GroupNumber: LogIndex] = [:]

    /// A node that takes longer is passed over. The groups refuse its requests until it has caught up.
    private static var nodeTimeout: UInt64 { 1000 }
    /// Longer than an election.
    private static var groupTimeout: UInt64 { 3000 }

    init(_ member: MemberState, _ calls: GroupCalls) { (self.member, self.calls) = (member, calls) }

    func publish(to scope: DefinitionScope, answering reply: KVReply, _ ticket: Ticket) {
        guard let definitions = member.view.definitions, let map = member.groups?.map else {
            return ticket.send(.output(reply))
        }
        cover(.definitionsPublished)
        var unreached: [GroupNumber] = []
        let all: Countdown = Countdown {
            guard !unreached.isEmpty else { return ticket.send(.output(reply)) }
            cover(.definitionsUnconfirmed)
            let names: String = unreached.sorted().map { "group \($0)" }.joined(separator: ", ")
            ticket.refuse(
                "INDOUBT the change is stored, but not confirmed by \(names): it takes effect in a group when that is reachable again"
            )
        }
        for node in map.nodes.map(\.id)
        where member.view.supports(.selfHealing) && calls.table?.place(of: node)?.isDown == false {
            calls.ask(
                .applied(definitions.index.rawValue), of: .directory, on: node,
                timeout: Self.nodeTimeout, in: all)
        }
        let update: KVCommand? = scope == .groups ? definitions.update : nil
        // A front end routes to a group only after it has seen the group's first leader, and so this change.
        for group in map.groups
        where group.leader != nil && logged[group.id, default: .zero] < definitions.index {
            guard let update else { break }
            all.enter()
            send(update, to: group.id, attempt: 0, until: member.now + Self.groupTimeout) {
                [self] isLogged in
                if isLogged {
                    logged[group.id] = definitions.index
                } else {
                    unreached.append(group.id)
                }
                all.leave()
            }
        }
        all.leave()
    }

    /// Tries the group's replicas in turn.
    private func send(
        _ update: KVCommand, to group: GroupNumber, attempt: Int, until deadline: UInt64,
        completion: @escaping (Bool) -> Void
    ) {
        guard member.groups?.map?.group(group) != nil else { return completion(true) }
        guard member.now < deadline else { return completion(false) }
        let nodes: [MemberID] = calls.table?[group]?.replicas ?? []
        calls.call(
            group, on: nodes.isEmpty ? nil : nodes[attempt % nodes.count], update,
            timeout: deadline - member.now
        ) { [self] reply in
            guard reply != .ok else { return completion(true) }
            cover(.definitionsRepeated)
            calls.after(milliseconds: 100) { [self] in
                send(
                    update, to: group, attempt: attempt + 1, until: deadline, completion: completion
                )
            }
        }
    }
}
