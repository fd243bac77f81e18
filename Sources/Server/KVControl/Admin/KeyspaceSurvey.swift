// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Collects `INFO keyspace` from all groups, or for a cluster client from those that the node leads. It owns nothing.
struct KeyspaceSurvey {
    let calls: GroupCalls
    let coversAllGroups: Bool

    /// - Parameter attempts: How often to ask while slots are between two groups.
    func run(attempts: Int = 10, _ completion: @escaping (InfoLines.Fields) -> Void) {
        guard let table = calls.table else { return completion(GroupKeyspace.incomplete) }
        let owners: SlotOwners = table.map.owners
        let groups: [RoutingTable.Group] = table.groups.filter {
            owners.includes($0.id) && (coversAllGroups || $0.leader == table.node)
        }
        let expected: Int = groups.reduce(0) { $0 + GroupKeyspace.coverage(of: $1.id, owners) }
        var (sum, answerCount): (GroupKeyspace, Int) = (GroupKeyspace(), 0)
        let all: Countdown = Countdown {
            guard sum.coverage != expected else { return completion(sum.infoLines) }
            guard answerCount == groups.count, attempts > 1 else {
                return completion(sum.infoLines + GroupKeyspace.incomplete)
            }
            calls.after(milliseconds: 20) { run(attempts: attempts - 1, completion) }
        }
        for group in groups {
            guard let node = group.replicas.first else { continue }
            calls.ask(.keyspace, of: group.id, on: node, timeout: 1000, in: all) { reply in
                guard let part = reply?.decoded(as: GroupKeyspace.self) else { return }
                sum.add(part)
                answerCount += 1
            }
        }
        all.leave()
    }
}

extension GroupKeyspace {
    /// Answers with a replica's figures. They are current if its leader confirms a read in time.
    static func measure(_ backEnd: BackEnd, _ answer: @escaping (KVReply?) -> Void) {
        guard backEnd.hasCaughtUp else { return answer(nil) }
        let member: MemberState = backEnd.member
        let send: (borrowing KVStore) -> Void = {
            answer(.bytes(.encoding(GroupKeyspace(of: $0, at: member.clusterTime))))
        }
        guard member.status?.leader != nil else { return member.node.withStore(send) }
        member.node.readOnce(.linearizable, timeout: .milliseconds(200), body: send) {
            member.node.withStore(send)
        }
    }
}
