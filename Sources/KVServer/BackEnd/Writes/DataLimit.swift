// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns this member's `--max-memory` and its limit on keys, keeps them recorded in the log, and tracks the limits of the other members.
///
/// The smallest limit applies to the whole cluster, because every member holds all data.
final class DataLimit {
    /// This member's limit in bytes; nil for none.
    var own: Int?
    /// This member's `--max-memory-policy`. Unlike the limit, it is not recorded in the log.
    var policy: EvictionPolicy {
        didSet { member.node.withStore { $0.recordReads(policy.usesRecency) } }
    }

    var keys: KeyLimit
    /// The members whose limits count; nil for all.
    ///
    /// In a data group, the logged limit of a member that is down, starting or removed is out of date.
    var presentMembers: [MemberID]? {
        didSet { if presentMembers != oldValue { findOthers() } }
    }

    /// The owners of the slots according to the map; nil unless the cluster is sharded.
    var slotOwners: SlotOwners? {
        didSet {
            guard share != nil, slotOwners != oldValue else { return }
            share?.lag.mapOwners = slotOwners
            member.node.withStore { learn(from: $0) }
        }
    }

    private let member: MemberState
    private let writes: WriteBatcher
    /// nil unless the cluster is sharded and the node has a limit.
    private var share: MemoryShare?
    /// True in a data group, where ``own`` follows from the share.
    private var logsShare: Bool = false
    private var allowance: Allowance = Allowance()
    /// The smallest limit of the other members.
    private var others: Int?
    /// What `others` was computed from.
    private var source = (limits: MemberLimits(), member: MemberID?.none)
    /// The limit that was last added to a batch, and the number of batches before that one.
    private var lastProposal: (limit: Int, batch: UInt64)?
    /// The limits of the latest background proposal, and its time in milliseconds.
    private var lastAttempt: (limit: Int, keyLimit: Int, at: UInt64)?

    /// A proposal has usually been applied, or has failed, within this time.
    private static var retryMilliseconds: UInt64 { 1000 }

    init(_ member: MemberState, _ writes: WriteBatcher) {
        self.member = member
        self.writes = writes
        own = member.options.dataset.maximumBytes
        keys = KeyLimit(own: member.options.dataset.maximumKeyBytes)
        keys.evicts = member.options.dataset.evictsAtKeyLimit
        policy = member.options.dataset.evictionPolicy
    }

    /// The cluster's limit in bytes; nil if there is none.
    @inline(__always)
    var effective: Int? {
        allowance.limit(own: own, others: others)
    }

    /// The ``effective`` limit, for a comparison with the size of the store at this moment.
    ///
    /// An entry that is half applied may have staged keys, which do not count and have not been measured yet.
    func remeasured() -> Int? {
        if share != nil { member.node.withStore { learn(from: $0) } }
        return effective
    }

    /// True if the limits follow the node's free memory.
    var isShared: Bool { share != nil }

    var isExceeded: Bool {
        guard let limit = effective else { return false }
        let size: Int = member.node.inspect { $0.datasetBytes }
        return size > limit && size > remeasured() ?? .max
    }

    /// The members whose logged limits would make this one evict keys, now or when the current move ends.
    var overfullMembers: [MemberID] {
        guard policy != .noEviction else { return [] }
        let limits: MemberLimits = source.limits
        let (size, keyBytes): (Int, Int) = member.node.inspect { ($0.datasetBytes, $0.keyBytes) }
        return limits.data.members.filter { limits.data[$0] < size }
            + limits.keys.members.filter { keys.evicts && limits.keys[$0] < keyBytes }
    }

    /// Takes the limits from the replicated state.
    @inline(__always)
    func learn(from store: borrowing KVStore) {
        learn(store.memberLimits)
        if share != nil {
            share?.lag.hasCaughtUp = member.view.isServing
            share?.measure(store, at: member.now)
            updateShare()
        }
        if keys.effective != nil { keys.usedBytes = store.keyBytes }
    }

    /// Takes the limits of the node, which all of its replicas share.
    func share(_ limits: DatasetOptions, of node: NodeMemory, among count: Int, isDirectory: Bool) {
        share = share ?? MemoryShare(of: node)
        share?.limits = limits
        share?.replicaCount = count
        share?.lag.mapOwners = slotOwners
        logsShare = !isDirectory
        keys.evicts = limits.evictsAtKeyLimit
        if policy != limits.evictionPolicy { policy = limits.evictionPolicy }
        member.node.withStore { learn(from: $0) }
    }

    /// Looks at what the node's other replicas have left free.
    func updateShare() {
        guard let share else { return }
        allowance = Allowance(room: share.dataRoom ?? .max, exempt: share.exempt.data)
        keys.allowance = Allowance(room: share.keyRoom ?? .max, exempt: share.exempt.keys)
        if logsShare { (own, keys.own) = share.loggedLimits }
    }

    /// Call it when the replica stops.
    func leaveNode() {
        share?.withdraw()
        share = nil
    }

    /// The limit that `CONFIG GET` shows.
    var configured: Int? { Allowance().limit(own: own, others: others) }

    @inline(__always)
    private func learn(_ limits: MemberLimits) {
        if limits.isEmpty, source.limits.isEmpty { return }
        let id = member.status?.member
        guard limits != source.limits || id != source.member else { return }
        source = (limits, id)
        findOthers()
    }

    private func findOthers() {
        let ignored: [MemberID] = (source.limits.data.members + source.limits.keys.members).filter {
            $0 == source.member || presentMembers?.contains($0) == false
        }
        others = source.limits.data.smallest(excluding: ignored)
        keys.others = source.limits.keys.smallest(excluding: ignored)
    }

    /// Proposes this member's limit unless the store has it. Call it before a command whose growth only the store can check.
    func proposeOwnLimit() {
        let limit = own ?? 0
        let inBatch = lastProposal?.batch == writes.submittedCount ? lastProposal?.limit : nil
        guard inBatch != limit, member.view.supports(StoreFeature.dataLimit.version),
            inBatch != nil || !isRecorded(limit)
        else { return }
        propose("kv.datalimit", limit, of: recordingMember)
        lastProposal = (limit, writes.submittedCount)
    }

    /// Keeps the limits in the log current, also while no client writes.
    func reconcile(_ status: NodeStatus) {
        member.node.withStore { learn(from: $0) }
        guard member.view.isServing, !member.isHalted, !member.isStandby, !member.view.isRetiring,
            status.leader != nil,
            let id = recordingMember
        else { return }
        let limits: MemberLimits = source.limits
        let (limit, keyLimit): (Int, Int) = (own ?? 0, keys.own ?? 0)
        let removed: [MemberID] = removedMembers(in: limits.data, status)
        var keyChanges: [(member: MemberID, bytes: Int)] = []
        if member.view.supports(StoreFeature.keyLimit.version) {
            keyChanges = removedMembers(in: limits.keys, status).map { ($0, 0) }
            if limits.keys[id] != keyLimit { keyChanges.append((id, keyLimit)) }
        }
        guard !removed.isEmpty || !keyChanges.isEmpty || !isRecorded(limit) else { return }
        if let lastAttempt, lastAttempt.limit == limit, lastAttempt.keyLimit == keyLimit,
            member.now < lastAttempt.at + Self.retryMilliseconds
        {
            return
        }
        lastAttempt = (limit, keyLimit, member.now)
        for id in removed { propose("kv.datalimit", 0, of: id) }
        for change in keyChanges { propose("kv.keylimit", change.bytes, of: change.member) }
        proposeOwnLimit()
    }

    /// A member that was removed cannot withdraw its limit, so the leader does.
    ///
    /// A data group's member that is down, or needs a snapshot, cannot raise its limit either. It logs it again when it
    /// has caught up.
    private func removedMembers(in limits: MemberLimits.Table, _ status: NodeStatus)
        -> [MemberID]
    {
        guard status.role == .leader, let members = status.configuration?.members else { return [] }
        let absent: [FollowerStatus] = status.followers.filter {
            logsShare && MemberPresence.isAbsent($0, downAfter: member.options.process.downAfter)
        }
        return limits.members.filter { id in
            !members.contains { $0.id == id } || absent.contains { $0.member == id }
        }
    }

    /// The member under which this limit is recorded; nil while the machine version has a single limit for all members.
    private var recordingMember: MemberID? {
        member.view.supports(StoreFeature.memberLimits.version) ? member.status?.member : nil
    }

    private func isRecorded(_ limit: Int) -> Bool {
        let id = recordingMember
        return member.node.inspect { store in
            guard let id else { return store.dataLimit == limit }
            // A limit from an earlier machine version belongs to no member, and is replaced.
            let isDerived = store.dataLimit == store.memberLimits.data.smallest() ?? 0
            return isDerived && store.memberLimits.data[id] == limit
        }
    }

    private func propose(_ name: String, _ limit: Int, of id: MemberID?) {
        let words = [name, String(limit)] + (id.map { ["\($0.rawValue)"] } ?? [])
        guard let command = try? KVCommand(words.map { Array($0.utf8) }) else {
            preconditionFailure("there is no '\(name)'")
        }
        writes.append(own: command)
    }
}

/// How the other replicas of a node, and moves, change a limit of one replica.
struct Allowance {
    /// What the other replicas have left.
    var room: Int = .max
    /// The bytes that do not count.
    var exempt: Int = 0

    /// The limit that applies; nil if no member has one.
    @inline(__always)
    func limit(own: Int?, others: Int?) -> Int? {
        guard own != nil || others != nil else { return nil }
        return min(own ?? .max, others ?? .max, room, .max - exempt) + exempt
    }
}
