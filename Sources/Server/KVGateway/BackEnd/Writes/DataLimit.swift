// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import Raft

/// Owns this member's `--max-memory` and its limit on keys, keeps them recorded in the log, and tracks the limits of the other members.
///
/// The smallest limit applies to the whole cluster, because every member holds all data.
package final class DataLimit {
    /// This member's limit in bytes; nil for none.
    package var own: Int?
    /// This member's `--max-memory-policy`. Unlike the limit, it is not recorded in the log.
    package var policy: EvictionPolicy {
        didSet { member.node.withStore { $0.recordReads(policy.usesRecency) } }
    }

    package var keys: KeyLimit
    /// Set in a sharded cluster, where the nodes' memory decides instead of the logged limits.
    package var shared: (any SharedMemory)?

    private let member: MemberState
    private let writes: WriteBatcher
    /// The bytes that this member's commands in flight may add to the data.
    private var growth: Int = 0 { didSet { shared?.growth = growth } }
    /// The number of batches before the latest one that got a limit for its entry.
    private var boundedBatch: UInt64?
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
        writes.releaseGrowth = { [weak self] in self?.growth -= $0 }
    }

    /// This member's own settings.
    package var settings: DatasetOptions {
        get {
            DatasetOptions(
                maximumBytes: own, evictionPolicy: policy, maximumKeyBytes: keys.own,
                evictsAtKeyLimit: keys.evicts)
        }
        set {
            (own, policy) = (newValue.maximumBytes, newValue.evictionPolicy)
            keys.own = newValue.maximumKeyBytes
            keys.evicts = newValue.evictsAtKeyLimit
        }
    }

    /// The smallest setting of all members in bytes; nil if there is none.
    @inline(__always)
    package var configured: Int? { own.map { min($0, others ?? .max) } ?? others }

    /// The limit on this member's data, as `INFO` reports it; nil if there is none.
    ///
    /// In a sharded cluster, another node's setting bounds this node only if it holds all of this node's groups.
    var reported: Int? {
        guard configured != nil, let map = member.groups?.map, let id = member.status?.member
        else { return configured }
        let held: [ClusterMap.Group] = map.groups.filter { $0.replica(on: id) != nil }
        let unrelated: [MemberID] = source.limits.data.members.filter { node in
            node == id || held.contains { $0.replica(on: node) == nil }
        }
        return [own, source.limits.data.smallest(excluding: unrelated)].compactMap { $0 }.min()
    }

    /// The limit on ``usedBytes``; nil if there is none.
    @inline(__always)
    var effective: Int? { shared == nil ? configured : shared?.data?.limit }

    /// The data of the store, or of the fullest node of a sharded group.
    var usedBytes: Int { shared?.data?.used ?? member.node.inspect { $0.datasetBytes } }

    /// The limit on keys that applies to writes, in the same way; nil if there is none.
    @inline(__always)
    var effectiveKeys: KeyLimit? {
        guard let shared else { return keys.configured == nil ? nil : keys }
        return shared.keys.map { KeyLimit(own: $0.limit, usedBytes: $0.used) }
    }

    var isExceeded: Bool { effective.map { usedBytes > $0 } ?? false }

    /// In a sharded cluster it is true while a node has a limit, because the answer depends on the group.
    var mayBeExceeded: Bool { configured != nil && (member.view.isSharded || isExceeded) }

    /// Counts what a command may add, until its batch has been applied. Call it before the command enters the batch.
    func reserve(for command: CommandID, _ arguments: UnsafeRawBufferPointer) {
        let bytes: Int = member.node.inspect { unsafe $0.expectedGrowth(of: command, arguments) }
        growth += bytes
        writes.add(growth: bytes)
    }

    /// Returns what the commands in flight may add to ``usedBytes``, which must be read afterwards.
    ///
    /// It includes the node's other groups, except while this one has nothing in flight whose end would resume a client.
    func readGrowthInFlight() -> Int {
        growth == 0 ? 0 : growth + (shared?.readGrowthOfOthers() ?? 0)
    }

    /// Takes the limits from the replicated state.
    @inline(__always)
    func learn(from store: borrowing KVStore) {
        learn(store.memberLimits)
        if keys.configured != nil, shared == nil { keys.usedBytes = store.keyBytes }
    }

    @inline(__always)
    private func learn(_ limits: MemberLimits) {
        if limits.isEmpty, source.limits.isEmpty { return }
        let id = member.status?.member
        guard limits != source.limits || id != source.member else { return }
        source = (limits, id)
        let ignored: [MemberID] = id.map { [$0] } ?? []
        others = source.limits.data.smallest(excluding: ignored)
        keys.others = source.limits.keys.smallest(excluding: ignored)
    }

    /// Gives the store the limits for a command whose growth only the store can check.
    func prepareForExpansion() {
        proposeOwnLimit()
        guard let shared, boundedBatch != writes.submittedCount,
            member.view.supports(StoreFeature.nodeMemory.version),
            let limit = shared.datasetLimit
        else { return }
        boundedBatch = writes.submittedCount
        // The staged keys may have become the group's own by then.
        let staged: Int = member.node.inspect { $0.stagedBytes.data }
        propose(["kv.datalimit", String(min(limit, .max - staged) + staged), "ENTRY"])
    }

    /// Proposes this member's limit unless the store has it.
    private func proposeOwnLimit() {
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
            shared?.group ?? .directory != .directory
                && $0.isAbsent(after: member.options.process.downAfter)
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
        propose([name, String(limit)] + (id.map { ["\($0.rawValue)"] } ?? []))
    }

    private func propose(_ words: [String]) {
        guard let command = try? KVCommand(words.map { Array($0.utf8) }) else {
            preconditionFailure("there is no command \(words)")
        }
        writes.append(own: command)
    }
}

extension FollowerStatus {
    /// True if the follower cannot keep current what it has recorded in the log.
    func isAbsent(after timeout: Interval) -> Bool { silence > timeout || isSentSnapshot }
}
