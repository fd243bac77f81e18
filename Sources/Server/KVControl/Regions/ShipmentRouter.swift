// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine
internal import Raft

/// Passes a receiver's read on to a replica of its group, and to the others if that one no longer has the entries.
final class ShipmentRouter {
    typealias Answer = (KVReply?) -> Void

    private let member: MemberState
    private unowned let calls: GroupCalls
    /// Since when entries are missing that a silent replica may have, in milliseconds. Only looked up.
    private var missing: [GroupNumber: (index: LogIndex, since: UInt64)] = [:]

    /// The node that has last had the missing entries. It is asked first, because each silent one costs a timeout. Only looked up.
    private var lenders: [GroupNumber: MemberID] = [:]

    /// How long a receiver waits for such a replica before it has to start over.
    private static var timeout: UInt64 { 5000 }

    init(_ member: MemberState, _ calls: GroupCalls) { (self.member, self.calls) = (member, calls) }

    /// - Parameters:
    ///   - node: The node to ask first; nil for any.
    ///   - answer: Gets nil if no replica has answered.
    func read(
        _ read: GroupRead, of group: GroupNumber, on node: MemberID?, reporting hold: LogHold?,
        _ answer: @escaping Answer
    ) {
        let chosen: MemberID? =
            node ?? (group == .directory ? nil : calls.table?[group]?.leader)
            ?? calls.node(of: group)
        guard let chosen,
            member.status?.configuration?.members.contains(where: { $0.id == chosen }) == true
        else { return answer(nil) }
        let hasHolds: Bool = member.view.supports(.logHolds)
        if let hold, hasHolds { calls.tell(.position(hold), to: group, on: chosen) }
        calls.ask(.ship(read), of: group, on: chosen) { [weak self] reply in
            guard let self, hasHolds, case .error(let error) = reply, error.isGone,
                case .entries(let index, let offset, let count, _) = read
            else { return answer(reply) }
            let others: [MemberID] = voters(of: group).filter { $0 != chosen }
            let nodes: [MemberID] =
                others.filter { $0 == lenders[group] } + others.filter { $0 != lenders[group] }
            search(
                .entries(after: index, offset: offset, count: count, heartbeat: nil), of: group,
                on: nodes[...], otherwise: error, answer)
        }
    }

    private func voters(of group: GroupNumber) -> [MemberID] {
        group == .directory
            ? member.status?.voters ?? []
            : calls.table?.map.group(group)?.replicas.map(\.node) ?? []
    }

    /// A replica that has installed a snapshot has a gap in its log, and each one has its own disk.
    private func search(
        _ read: GroupRead, of group: GroupNumber, on nodes: ArraySlice<MemberID>,
        otherwise gone: KVError, isCertain: Bool = true, _ answer: @escaping Answer
    ) {
        guard let node = nodes.first else {
            guard !isCertain else { return answer(.error(gone)) }
            if case .entries(let index, _, _, _) = read, missing[group]?.index != index {
                missing[group] = (index, member.now)
            }
            let isOver: Bool = member.now >= (missing[group]?.since ?? 0) + Self.timeout
            return answer(isOver ? .error(gone) : nil)
        }
        calls.ask(.ship(read), of: group, on: node, timeout: 1500) { [weak self] reply in
            if case .bytes = reply {
                self?.lenders[group] = node
                return answer(reply)
            }
            self?.search(
                read, of: group, on: nodes.dropFirst(), otherwise: gone,
                isCertain: isCertain && reply != nil, answer)
        }
    }
}
