// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Offers one replica's victims to the nodes that evict, and proposes the eviction of those that they take.
///
/// An eviction withdraws all offers. So nodes that see the same excess at the same time do not each evict for it.
final class VictimChooser {
    var times: WriteTimes = WriteTimes()
    private let group: GroupNumber
    private let backEnd: BackEnd
    private let switchboard: Switchboard
    private var random: SplitMix64
    /// By the node that has asked. Only looked up.
    private var offers: [MemberID: VictimList] = [:]
    /// The questions that wait for the eviction in flight; nil if there is none.
    private var postponed: [(question: EvictionQuestion, id: GroupCallID)]?

    init(_ group: GroupNumber, _ backEnd: BackEnd, _ switchboard: Switchboard, seed: UInt64) {
        (self.group, self.backEnd, self.switchboard) = (group, backEnd, switchboard)
        random = SplitMix64(seed: seed)
    }

    func answer(_ question: EvictionQuestion, _ id: GroupCallID) {
        let member: MemberState = backEnd.member
        switch question {
        case .room(let group, let kind, let bytes):
            backEnd.agent?.evictor.makeRoom(for: bytes, of: kind, in: group, id)
        case .offer where postponed != nil, .evict where postponed != nil:
            // A node asks again only after it has given up.
            postponed?.removeAll { $0.id.node == id.node }
            postponed?.append((question, id))
        case .offer(let policy, let kind, let bytes):
            guard backEnd.hasCaughtUp, !member.isHalted, !member.isStandby else {
                return send(nil, id)
            }
            let list: VictimList = member.node.inspect {
                EvictionSample.victims(
                    for: bytes, of: kind, from: $0, by: policy, times, at: member.clusterTime,
                    using: &random)
            }
            offers[id.node] = list
            send(VictimOffer(list).reply, id)
        case .evict(let count):
            guard let command = offers[id.node]?.command(evicting: count) else {
                return send(.ok, id)
            }
            (offers, postponed) = ([:], [])
            backEnd.writes.append(own: command) { [weak self] reply in
                guard let self else { return }
                send(reply, id)
                for (question, id) in postponed.take() ?? [] { answer(question, id) }
            }
        }
    }

    /// The group's size precedes the answer, because the asking node's replica may lag or not exist.
    private func send(_ reply: KVReply?, _ id: GroupCallID) {
        if id.node != switchboard.node {
            switchboard.memory.read { switchboard.send(.memory($0.report(of: group)), to: id.node) }
        }
        switchboard.send(.result(id, reply), to: id.node)
    }
}
