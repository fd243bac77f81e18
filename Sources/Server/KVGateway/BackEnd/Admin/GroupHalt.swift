// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// The halt of one of a node's replicas. Group 0 is the directory, or the only group of an unsharded cluster.
package struct GroupHalt {
    package let group: GroupNumber
    package let halt: Halt

    /// The halts of a node, in the order of their groups.
    package static func all(_ status: NodeStatus, _ replicas: [GroupReport]) -> [GroupHalt] {
        let halts: [(GroupNumber, Halt?)] =
            [(.directory, status.halt)]
            + replicas.filter { $0.group != .directory }.map {
                ($0.group, $0.status?.haltAmongNodes)
            }
        return halts.compactMap { group, halt in halt.map { GroupHalt(group: group, halt: $0) } }
    }

    /// The lines for `INFO raft`.
    var infoLines: [(name: String, value: String)] {
        let summary: String =
            "position=\(halt.position),command=\(halt.command ?? "none"),crashes=\(halt.crashCount),"
            + "state=\(halt.resolution.name),file=\(halt.file ?? "none")"
        return [
            ("raft_halt_group\(group)", summary),
            ("raft_halt_detail_group\(group)", halt.resolution.description),
        ]
    }
}

extension NodeStatus {
    /// The node of a data group's member, which is the member's address.
    package func node(of member: MemberID) -> MemberID? {
        configuration?.members.first { $0.id == member }.flatMap { UInt64($0.address) }.flatMap {
            MemberID($0)
        }
    }

    /// The halt of a data group's replica, with the ids of nodes, which are the ones that operators know.
    fileprivate var haltAmongNodes: Halt? { halt?.mapMembers { node(of: $0) ?? $0 } }
}

extension Halt {
    /// The error for commands that need the current state.
    var replyText: String {
        "CLUSTERDOWN this member is halted at log position \(position), where it keeps crashing: "
            + "see kvcli skip-command; not executed"
    }
}

extension Request {
    /// True if a halted member cannot answer it.
    func needsCurrentState(_ details: RequestDetails?) -> Bool {
        switch body {
        case .read(_, let consistency): return consistency != .stale
        case .log(let command): return command.readConsistency != .stale
        case .other:
            guard case .other(let other) = details else { return false }
            switch other {
            case .session, .turn, .reserve: return true
            case .inquiry(let shared): return shared.inquiry.readsStore
            case .blocking(_, _, _, let isStale): return !isStale
            case .revisions(_, _, let consistency): return consistency != .stale
            case .subscribe, .unsubscribe, .watchChanges, .track, .export, .admin, .batched,
                .measure:
                return false
            }
        }
    }
}
