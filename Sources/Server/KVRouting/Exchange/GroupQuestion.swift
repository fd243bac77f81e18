// SPDX-License-Identifier: Apache-2.0

package import KVGateway
package import KVShipping
package import KVStateMachine
package import Raft

/// What kvd itself asks one replica of a group. The names are part of node protocol 2.
package enum GroupQuestion: Codable, Equatable, Sendable {
    package enum Sizes: Codable, Equatable, Sendable { case none, total, slots }

    /// The answer is a ``ReplicaState``.
    case state
    /// The answer is ``SlotUsage/encoded``.
    case usage(Sizes)
    /// For the directory: it answers once it has applied this entry.
    case applied(UInt64)
    /// Logs a barrier, and answers with the index of a snapshot that has begun behind it.
    case snapshot(BackupBarrier)
    /// For a leader: turns new transactions across groups away until the next barrier has ended, and answers when no lock is left.
    case drain
    /// For a leader: a transaction's coordinator has gone, so the ``TransactionResolver`` need not wait. There is no answer.
    case abandon(time: UInt64, nonce: UInt64)
    /// Has the replica send its keyspace events to the asking node for a few seconds.
    case keyEvents
    /// For the local directory: renews a session. The answer is a ``SessionState``.
    case session(UInt64, isFirstUse: Bool)
    /// For a leader: answers when the group refuses the new writes of a session that has been closed.
    case sessionClosed(UInt64)
    /// The answer is a ``GroupKeyspace``.
    case keyspace
    /// For a local replica: answers when a snapshot has every acknowledged write.
    case saveCurrent
    /// For the directory: adds a script's denial to the `ACL LOG`. There is no answer.
    indirect case denied(user: [UInt8], Refusal)
    /// Saves a snapshot, also without a majority.
    case save
    /// For the directory: the answer is a ``NodeCapacity``.
    case capacity
    /// Another node gets it only once the directory has ``StoreFeature/nodeMemory``.
    case eviction(EvictionQuestion)
    /// The answer is the replica's ``TransactionStatistics``.
    case transactions
    /// The answer is a ``GroupShipment``.
    indirect case ship(GroupRead)
    /// What a receiver has reported, and what another replica holds. They need ``StoreFeature/logHolds``, and have no answer.
    indirect case position(LogHold)
    case holds([LogHold])
    /// For a leader. The answer is a ``StandbyProgress``.
    indirect case standby(StandbyOrder)
    /// For the directory's leader. Without a change, the answer is a ``RegionStatus``.
    indirect case region(RegionChange?)
    /// For the directory, from machine version 16 on. The answer is a ``NodeCheck``.
    indirect case regionCheck(NodeCheckRequest)
    /// For the directory.
    indirect case clients(ClientQuestion)
    /// For a directory whose state has a ``ReplicaStanding``. The answer lists the nodes that have answered it.
    case reach([MemberID])
    /// For the directory.
    indirect case relayed(RelayedQuestion)
    /// For ``IdleTimes``, from machine version 17 on.
    indirect case idleTime(key: [UInt8], database: UInt8)
}

/// What a replica knows about itself, also without a majority. The names are part of node protocol 2.
package struct ReplicaState: Codable, Sendable {
    package let hasLeader: Bool
    package let isServing: Bool
    package let isTakingSnapshot: Bool
    /// Empty while the member has no state.
    package let voters: [MemberID]
    /// The end of its log.
    package let lastTerm: UInt64
    package let lastIndex: UInt64
    package let keyCount: Int
    package let slots: GroupSlots?
    /// True until the replica has caught up and built its indexes. Release 0.3.0 does not send it.
    package var awaitsIndexes: Bool?
    /// Release 0.3.0 does not send it.
    package var standing: ReplicaStanding?

    package init(
        hasLeader: Bool, isServing: Bool, isTakingSnapshot: Bool, voters: [MemberID],
        lastTerm: UInt64, lastIndex: UInt64, keyCount: Int, slots: GroupSlots?,
        awaitsIndexes: Bool? = nil, standing: ReplicaStanding? = nil
    ) {
        self.hasLeader = hasLeader
        self.isServing = isServing
        self.isTakingSnapshot = isTakingSnapshot
        self.voters = voters
        self.lastTerm = lastTerm
        self.lastIndex = lastIndex
        self.keyCount = keyCount
        self.slots = slots
        self.awaitsIndexes = awaitsIndexes
        self.standing = standing
    }
}

/// The steps of an eviction. The names are part of the protocol between nodes.
package enum EvictionQuestion: Codable, Equatable, Sendable {
    /// For the local directory: evicts once for a group's write. There is an answer only if that has made progress.
    case room(GroupNumber, MemoryKind, bytes: Int)
    /// The answer is a ``VictimOffer``.
    case offer(EvictionPolicy, MemoryKind, bytes: Int)
    /// Evicts the first victims of the offer. The answer is their number, or `OK` if another node's eviction came first.
    case evict(count: Int)
}

/// What decides whether a group can rely on a replica. The names are part of the node protocol.
package struct ReplicaStanding: Codable, Sendable {
    /// The replica's id in its group.
    package var member: MemberID
    package var commitIndex: UInt64 = 0
    package var appliedIndex: UInt64 = 0
    /// The voters once a change in progress is complete.
    package var nextVoters: [MemberID]?
    /// True if a learner becomes a voter when it has caught up.
    package var expectsVoter: Bool = false
    package var lacksIndexes: Bool = false
    package var isDiskFull: Bool = false
    /// Why the replica is of no use, as the rest of a sentence about its node.
    package var problem: String?
    /// Between nodes.
    package var missingLinks: [HealthSummary.Link] = []

    package init(member: MemberID, commitIndex: UInt64 = 0, appliedIndex: UInt64 = 0) {
        self.member = member
        self.commitIndex = commitIndex
        self.appliedIndex = appliedIndex
    }
}
