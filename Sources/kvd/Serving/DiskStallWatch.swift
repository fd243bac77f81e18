// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import SwiftRaftPlatform

/// Decides when a member with a stalled disk has to send its clients to other members.
///
/// A follower keeps applying entries from memory while its disk stalls, until its buffer is full or a new term has
/// to be persisted. From then on it can answer nothing. The watch detects that with linearizable reads of its own,
/// which it makes only during a stall. Confined to the loop.
final class DiskStallWatch: TurnTaker, @unchecked Sendable {
    /// A healthy follower catches up with the leader's commit index well within this time.
    private static let probeTimeout = Interval.seconds(1)
    private static let probeIntervalNanoseconds: UInt64 = 100_000_000

    private let node: RaftNode<KVStore>
    private let loop: EventLoop
    private let divert: (Bool) -> Void
    private var isReady = false
    private var isDiskStalled = false
    private var isDiverting = false
    private var isProbing = false
    /// When the next probe starts; nil while one is in flight.
    private var nextProbe: UInt64?

    /// - Parameter divert: Called with true when clients have to go elsewhere, and with false when they may return.
    init(node: RaftNode<KVStore>, loop: EventLoop, divert: @escaping (Bool) -> Void) {
        self.node = node
        self.loop = loop
        self.divert = divert
    }

    func stop() {
        if exchange(&isProbing, with: false) { loop.remove(self) }
        isReady = false
    }

    /// Follows the node's reports about its disk.
    func note(_ event: NodeEvent) {
        if case .ready = event { isReady = true }
        if case .diskSilent = event { isDiskStalled = true }
        if case .diskAnswers = event { isDiskStalled = false }
        guard isReady, isDiskStalled, !isProbing else { return }
        isProbing = true
        loop.add(self, phase: .collect)
        scheduleProbe(at: loop.now)
    }

    func turn(now: UInt64) -> Turn {
        guard let due = nextProbe else { return .idle }
        guard now >= due else { return Turn(deadline: due) }
        nextProbe = nil
        node.read(.linearizable, timeout: Self.probeTimeout) { [self] _, _ in
            loop.perform { [self] in finishProbe(isBehind: false) }
        } failure: { [self] _ in
            node.status { [self] in finishProbe(isBehind: isBehind($0)) }
        }
        return .idle
    }

    /// Whether a failed read is this member's fault. Without a leader no other member would serve clients better,
    /// and a leader with a stalled disk transfers leadership by itself if that helps.
    private func isBehind(_ status: NodeStatus) -> Bool {
        guard let leader = status.leader, leader != status.member else { return false }
        return isDiverting || status.diskSilence.map { $0 >= Self.probeTimeout } ?? false
    }

    private func finishProbe(isBehind: Bool) {
        guard isProbing else { return }
        if isBehind != isDiverting {
            isDiverting = isBehind
            divert(isBehind)
        }
        guard isDiskStalled || isDiverting else {
            isProbing = false
            return loop.remove(self)
        }
        scheduleProbe(at: loop.now + Self.probeIntervalNanoseconds)
    }

    private func scheduleProbe(at time: UInt64) {
        nextProbe = time
        loop.wake()
    }
}
