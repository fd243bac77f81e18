// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Proposes evictions, and owns the one eviction command of this member that may be on its way through the log.
///
/// The command enters the batch ahead of the write that needs the space, so the write usually does not wait for it.
package final class Evictor {
    /// True if the latest eviction was not committed, for example because there is no leader.
    private(set) var hasFailed = false
    /// Set in a sharded cluster, where the `NodeEvictor` chooses among the keys of all groups instead.
    package var requests: (any SharedEviction)?

    private let member: MemberState
    private let dataLimit: DataLimit
    private let writes: WriteBatcher
    /// What the eviction in flight is expected to free; 0 if there is none.
    private var pendingBytes = 0
    /// Seeded with the log index at first use, so that members and restarts draw different samples.
    private var random: SplitMix64?

    init(_ member: MemberState, _ dataLimit: DataLimit, _ writes: WriteBatcher) {
        self.member = member
        self.dataLimit = dataLimit
        self.writes = writes
    }

    var isEnabled: Bool {
        dataLimit.policy != .noEviction && !member.isStandby
            && member.view.supports(StoreFeature.redis8Commands.version)
    }

    /// Proposes an eviction, unless one is in flight or the command fits with some space to spare.
    /// - Returns: The bytes that will be freed before the next command of the batch is applied.
    func makeRoom(for byteCount: Int) -> Int {
        guard isEnabled, requests == nil, let limit = dataLimit.effective, byteCount <= limit else {
            return 0
        }
        guard pendingBytes == 0 else { return pendingBytes }
        // The spare space lets many writes share one eviction.
        let target = limit - min(limit / 20, 1 << 20)
        return propose { $0.datasetBytes + byteCount - target }
    }

    /// Has the fullest node of a sharded group make room.
    /// - Returns: Whether a write can expect room soon.
    func askNode(for byteCount: Int, at level: MemoryLevel?) -> Bool {
        guard let requests, let level, isEnabled else { return false }
        return requests.ask(for: byteCount, at: level, by: dataLimit.policy)
    }

    /// Proposes an eviction if the keys are near their limit, unless one is in flight.
    /// - Returns: Whether writes can expect one to be applied soon.
    func makeRoomForKeys() -> Bool {
        if requests != nil { return askNode(for: 0, at: dataLimit.shared?.keys) }
        guard isEnabled, let limit = dataLimit.keys.configured else { return false }
        let excess: Int = dataLimit.keys.usedBytes - (limit - min(limit / 64, 1 << 20))
        guard pendingBytes == 0, excess > 0 else { return pendingBytes > 0 && !hasFailed }
        // Keys are chosen by the size of their data, which is taken to be proportional.
        let freed: Int = propose { store in
            Int(Double(excess) / Double(max(1, store.keyBytes)) * Double(store.datasetBytes)) + 1
        }
        return freed > 0 && !hasFailed
    }

    /// - Parameter excess: Returns the bytes of data to free.
    /// - Returns: The bytes that the eviction is expected to free; 0 if none was proposed.
    private func propose(_ excess: (borrowing KVStore) -> Int) -> Int {
        var generator = random ?? SplitMix64(seed: member.appliedIndex.rawValue)
        let eviction = member.node.inspect { store in
            let excess: Int = excess(store)
            return excess <= 0
                ? nil
                : EvictionSample.command(
                    freeing: excess, from: store, by: dataLimit.policy, using: &generator)
        }
        random = generator
        guard let eviction else { return 0 }
        pendingBytes = eviction.freedBytes
        writes.append(own: eviction.command) { [weak self] in self?.finish($0) }
        return pendingBytes
    }

    /// Evicts without a write if the data exceeds the limit, as it does after the limit was lowered. Only the leader does so.
    func enforceLimit() {
        guard isEnabled, requests == nil, member.view.isLeader, member.view.isServing,
            !member.isHalted,
            !member.view.isRetiring
        else { return }
        if dataLimit.isExceeded { _ = makeRoom(for: 0) }
        if dataLimit.keys.evicts, dataLimit.keys.usedBytes > dataLimit.keys.configured ?? .max {
            _ = makeRoomForKeys()
        }
    }

    private func finish(_ reply: KVReply?) {
        pendingBytes = 0
        hasFailed = reply == nil
        if case .integer(1...) = reply { enforceLimit() }
    }
}
