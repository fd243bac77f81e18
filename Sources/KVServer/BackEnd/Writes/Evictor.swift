// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Proposes evictions, and owns the one eviction command of this member that may be on its way through the log.
///
/// The command enters the batch ahead of the write that needs the space, so the write usually does not wait for it.
final class Evictor {
    /// True if the latest eviction was not committed, for example because there is no leader.
    private(set) var hasFailed = false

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
        dataLimit.policy != .noEviction && member.view.supports(KVStore.redis8Version)
    }

    /// Proposes an eviction, unless one is in flight or the command fits with some space to spare.
    /// - Returns: The bytes that will be freed before the next command of the batch is applied.
    func makeRoom(for byteCount: Int) -> Int {
        guard isEnabled, let limit = dataLimit.effective, byteCount <= limit else { return 0 }
        guard pendingBytes == 0 else { return pendingBytes }
        // The spare space lets many writes share one eviction.
        let target = limit - min(limit / 20, 1 << 20)
        var generator = random ?? SplitMix64(seed: member.appliedIndex.rawValue)
        let eviction = member.node.inspect { store in
            let excess = store.datasetBytes + byteCount - target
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
        guard isEnabled, member.view.isLeader, member.view.isServing, !member.isHalted,
            !member.view.isRetiring,
            dataLimit.isExceeded
        else { return }
        _ = makeRoom(for: 0)
    }

    private func finish(_ reply: KVReply?) {
        pendingBytes = 0
        hasFailed = reply == nil
        if case .integer(1...) = reply { enforceLimit() }
    }
}
