// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVRouting

@Suite("Whether a node may stop")
struct StopRulesTests {
    /// Node 1 is to stop. The directory and one data group run on all nodes, which have applied entry 10.
    private func rules(nodes count: UInt64 = 3) -> StopRules {
        let nodes = (1...count).compactMap { MemberID($0) }
        let replicas = nodes.map {
            StopRules.Replica(node: $0, listedID: $0, state: state($0, voters: nodes))
        }
        return StopRules(
            node: nodes[0], isSharded: true,
            groups: [
                StopRules.Group(id: .directory, replicas: replicas, requiredIndex: 10),
                StopRules.Group(id: 1, replicas: replicas, plannedNodes: nodes, requiredIndex: 10),
            ])
    }

    private func state(_ member: MemberID, voters: [MemberID]) -> ReplicaState {
        ReplicaState(
            hasLeader: true, isServing: true, isTakingSnapshot: false, voters: voters, lastTerm: 1,
            lastIndex: 10, keyCount: 0, slots: nil, awaitsIndexes: false,
            standing: ReplicaStanding(member: member, commitIndex: 10, appliedIndex: 10))
    }

    private func ids(_ numbers: UInt64...) -> [MemberID] { numbers.compactMap { MemberID($0) } }

    private func link(_ sender: UInt64, _ receiver: UInt64) -> HealthSummary.Link {
        HealthSummary.Link(sender: ids(sender)[0], receiver: ids(receiver)[0])
    }

    private func expectNo(_ rules: StopRules, _ reason: String) {
        #expect(rules.verdict.answer == .notNow)
        #expect(rules.verdict.reason.hasSuffix(reason))
    }

    @Test func `a healthy group spares one of three nodes, but never one of two`() {
        #expect(rules().verdict.answer == .yes)
        #expect(rules(nodes: 2).verdict.answer == .never)
    }

    @Test func `a replica that lags, builds indexes or is missing does not count`() {
        var (lagging, building, missing) = (rules(), rules(), rules())
        lagging.groups[1].replicas[2].state?.standing?.appliedIndex = 3
        building.groups[1].replicas[2].state?.awaitsIndexes = true
        missing.groups[1].replicas.removeLast()
        expectNo(lagging, "node 3 is 7 entries behind")
        expectNo(building, "node 3 is building its indexes")
        #expect(missing.verdict.answer == .notNow)
    }

    @Test func `a full disk counts as missing, unless the group takes no writes anyway`() {
        var rules = rules()
        rules.groups[1].replicas[2].state?.standing?.isDiskFull = true
        expectNo(rules, "node 3 has a full disk")
        rules.groups[1].replicas[1].state?.standing?.isDiskFull = true
        #expect(rules.verdict.answer == .yes)
    }

    @Test func `a node that is shutting down counts in no group`() {
        var rules = rules()
        rules.groups[0].replicas[1].state?.standing?.problem = "is shutting down"
        expectNo(rules, "node 2 is shutting down")
    }

    @Test func `a new replica does not stand in for the voter that it replaces`() {
        var rules = rules()
        rules.groups[1].replicas[2].state?.standing?.member = ids(4)[0]
        expectNo(rules, "a voter that has left is not replaced yet")
    }

    @Test func `the planned nodes need a majority too`() {
        var rules = rules(nodes: 5)
        rules.groups[1].replicas = ids(1, 2, 3).map {
            StopRules.Replica(node: $0, listedID: $0, state: state($0, voters: ids(1, 2, 3)))
        }
        rules.groups[1].plannedNodes = ids(1, 2, 4)
        expectNo(rules, "node 4 has no running replica of it yet")
    }

    @Test func `both halves of a joint configuration need a majority`() {
        var rules = rules(nodes: 5)
        rules.groups[1].replicas[4].state = nil
        #expect(rules.verdict.answer == .yes)
        rules.groups[1].replicas[1].state?.standing?.nextVoters = ids(1, 2, 5)
        expectNo(rules, "node 5 has no running replica of it yet")
    }

    @Test func `only links that the remaining majority needs matter`() {
        var (three, five) = (rules(), rules(nodes: 5))
        three.missingLinks = [link(1, 2)]
        five.missingLinks = [link(2, 3)]
        #expect(three.verdict.answer == .yes && five.verdict.answer == .yes)
        three.missingLinks = five.missingLinks
        expectNo(three, "node 2 and node 3 cannot exchange messages")
    }

    @Test func `the only replica that can search stays`() {
        var rules = rules()
        for index in 1...2 { rules.groups[1].replicas[index].state?.standing?.lacksIndexes = true }
        expectNo(rules, "only node 1 has all indexes of group 1")
    }
}
