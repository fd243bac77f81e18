// SPDX-License-Identifier: Apache-2.0

package import KVGateway
package import KVStateMachine
package import Raft

/// Identifies a link: an exchange of batches between one front end and one group's back end, on the same node or not.
package struct LinkID: Hashable, Sendable {
    /// The node of the front end.
    package let node: MemberID
    let frontEnd: UInt16
    /// Starts at a random number in each process.
    let number: UInt64
}

/// Identifies a command that kvd itself sends to a group.
package struct GroupCallID: Hashable, Sendable {
    package let node: MemberID
    /// The group whose thread gets the result.
    let caller: GroupNumber
    let number: UInt64

    /// For a command whose result nobody waits for. No group has this number.
    package static func unanswered(from node: MemberID) -> GroupCallID {
        GroupCallID(node: node, caller: .max, number: 0)
    }
}

/// A message between the parts of a sharded cluster. Messages from one thread to another arrive in order, unless the
/// receiver is told that the sender's node was lost. The sender does not touch a batch again.
package enum NodeMessage: @unchecked Sendable {
    /// The first batch opens the link.
    case requests(LinkID, GroupNumber, RequestBatch)
    case close(LinkID, GroupNumber)
    case replies(LinkID, ReplyBatch)
    /// The back end has closed the link. If it has refused to open it, none of its requests was executed.
    case broken(LinkID, wasRefused: Bool)
    /// Proposes a command. Without one, it asks for the number of keys in the member's local state.
    case call(GroupCallID, GroupNumber, KVCommand?)
    /// nil if the command has failed, or its outcome is unknown.
    case result(GroupCallID, KVReply?)
    /// It gets a `result`.
    case question(GroupCallID, GroupNumber, GroupQuestion)
    /// It needs ``StoreFeature/nodeMemory``.
    case memory(NodeUsage)
    /// See ``GroupQuestion/keyEvents``.
    case keyEvents([KeyEvent], of: GroupNumber, from: MemberID)
}

/// What a front end of a sharded cluster receives besides the batches of the directory's back end.
package enum FrontEndMessage: @unchecked Sendable {
    case replies(LinkID, ReplyBatch)
    case broken(LinkID, wasRefused: Bool)
    /// Messages to and from a node may have been lost.
    case nodeLost(MemberID)
}

/// What a ``GroupService`` receives.
package enum GroupMessage: @unchecked Sendable {
    case requests(LinkID, RequestBatch)
    case close(LinkID)
    case call(GroupCallID, KVCommand?)
    case question(GroupCallID, GroupQuestion)
    case result(GroupCallID, KVReply?)
    case nodeLost(MemberID)
    case table(RoutingTable)
    /// The node's limits, once any node has one.
    case limit(DatasetOptions)
    /// The process is shutting down.
    case retire
}

/// What the ``NodeAgent`` receives.
package enum AgentMessage: Sendable {
    /// An encoded ``NodeMessage`` for another node.
    case transmit([UInt8], to: MemberID)
    /// A local replica has started to serve, or knows another leader.
    case replicaChanged
    case replicaStopped(ReplicaName, RaftError?)
    /// The changes of an entry, for the keyspace notifications of this node's clients.
    case keyEvents([KeyEvent], of: GroupNumber, from: MemberID, isLed: Bool)
    /// A script has been denied a command, for `ACL LOG`.
    case denied(user: [UInt8], Refusal)
}

/// Names the data directory of one member of a data group.
package struct ReplicaName: Hashable, Comparable, Sendable {
    package let group: GroupNumber
    package let member: MemberID

    package init(group: GroupNumber, member: MemberID) {
        self.group = group
        self.member = member
    }

    package static func < (a: ReplicaName, b: ReplicaName) -> Bool {
        (a.group, a.member) < (b.group, b.member)
    }
}
