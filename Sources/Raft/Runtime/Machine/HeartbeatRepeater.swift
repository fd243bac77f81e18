// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform
internal import Synchronization

/// Repeats a node's last heartbeats, or its last reply to one, while a slow command holds its event loop.
///
/// This is safe because the network may duplicate any message anyway. One thread serves all nodes
/// of the process.
final class HeartbeatRepeater: Sendable {
    private struct State {
        var frames: [Frame] = []
        /// When the event loop began its current slice of applying entries; nil between slices.
        var since: UInt64?
    }

    private let transport: any Transport
    private let interval: UInt64
    /// The lock is held while heartbeats are repeated, so that the event loop and the heartbeat
    /// thread never send at once.
    private let state: Mutex<State> = Mutex(State())

    private static let all: Mutex<(nodes: [HeartbeatRepeater], hasThread: Bool)> = Mutex(
        ([], false))
    /// For how long heartbeats are repeated while a slow command blocks the event loop. After that the member counts as
    /// hung, and another member may become leader.
    private static var maximumNanoseconds: UInt64 { 5_000_000_000 }

    init(_ transport: any Transport, interval: Interval) {
        (self.transport, self.interval) = (transport, interval.nanoseconds)
        let hasThread: Bool = Self.all.withLock {
            $0.nodes.append(self)
            return exchange(&$0.hasThread, with: true)
        }
        if !hasThread { Thread.spawn(name: "raft-heartbeat") { Self.run() } }
    }

    func stop() { Self.all.withLock { $0.nodes.removeAll { $0 === self } } }

    /// Remembers the latest heartbeat or heartbeat reply that the node has sent to each peer.
    func note(_ output: ReplicaOutput) {
        if !output.roleChanges.isEmpty { state.withLock { $0.frames = [] } }
        for frame in output.frames where frame.channel == .control {
            let kind: WireMessage.Kind? = WireMessage.Kind(rawValue: frame.head[1])
            guard kind == .heartbeat || kind == .heartbeatReply else { continue }
            state.withLock { state in
                state.frames.removeAll { $0.peer == frame.peer }
                state.frames.append(frame)
            }
        }
    }

    func beginSlice(at now: UInt64) { state.withLock { $0.since = now } }

    func endSlice() { state.withLock { $0.since = nil } }

    private static func run() {
        while true {
            let nodes: [HeartbeatRepeater] = all.withLock {
                $0.hasThread = !$0.nodes.isEmpty
                return $0.nodes
            }
            guard let interval = nodes.map(\.interval).min() else { return }
            Thread.pause(milliseconds: Int(min(max(interval / 1_000_000, 1), 60)))
            for node in nodes { node.repeatIfDue() }
        }
    }

    private func repeatIfDue() {
        state.withLock { state in
            guard let since = state.since, !state.frames.isEmpty else { return }
            let elapsed: UInt64 = SystemClock.monotonicNanoseconds() - since
            if elapsed >= interval / 2, elapsed < Self.maximumNanoseconds {
                transport.send(state.frames)
            }
        }
    }
}
