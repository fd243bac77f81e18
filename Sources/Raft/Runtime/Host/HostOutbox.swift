// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Sends the frames of all Raft groups on a host, and combines their control frames into one frame
/// (an envelope) per receiving host.
///
/// A control frame waits only for the event loops that are already runnable, which may add to its
/// envelope. With no such loop it leaves immediately. Thread-safe.
package final class HostOutbox: Sendable {
    private struct State {
        /// For each receiving host, the envelope that collects the unsent control frames of all groups.
        var envelopes: [(host: MemberID, writer: ByteWriter)] = []
        var isFlushScheduled = false
    }

    /// An envelope of combined control frames is sent as soon as it has this many bytes.
    private static let envelopeBytes = 32 << 10

    let base: any Transport
    private let loops: any TaskQueue
    private let state = Locked(State())
    /// Held during a flush, so that the combined control frames reach the transport in order.
    private let flushing = Lock()

    package init(base: any Transport, loops: any TaskQueue) {
        self.base = base
        self.loops = loops
    }

    /// Sends one member's frames, each to the host of its receiver.
    func send(
        _ frames: [(frame: Frame, host: MemberID)], from sender: Introduction, in group: GroupID
    ) {
        var bulk: [Frame] = []
        for (frame, host) in frames where frame.channel == .bulk {
            var writer = ByteWriter()
            HostEnvelope.append(frame, from: sender, in: group, to: &writer)
            bulk.append(Frame(peer: host, channel: .bulk, head: writer.bytes, tail: frame.tail))
        }
        if !bulk.isEmpty { base.send(bulk) }
        guard bulk.count < frames.count else { return }

        let (isFull, isScheduled) = state.withLock { state in
            var isFull = false
            for (frame, host) in frames where frame.channel == .control {
                let index = state.envelopes.firstIndex { $0.host == host } ?? state.envelopes.count
                if index == state.envelopes.count { state.envelopes.append((host, ByteWriter())) }
                HostEnvelope.append(
                    frame, from: sender, in: group, to: &state.envelopes[index].writer)
                if state.envelopes[index].writer.bytes.count >= Self.envelopeBytes { isFull = true }
            }
            defer { state.isFlushScheduled = true }
            return (isFull, state.isFlushScheduled)
        }
        if isFull {
            flush()
        } else if !isScheduled {
            if loops.hasWaitingTasks { loops.run { self.flush() } } else { flush() }
        }
    }

    /// Hands the waiting control frames to the transport, combined into one frame per receiving host.
    func flush() {
        flushing.withLock {
            let envelopes = state.withLock { state in
                defer { state = State() }
                return state.envelopes
            }
            guard !envelopes.isEmpty else { return }
            base.send(
                envelopes.map { Frame(peer: $0.host, channel: .control, bytes: $0.writer.bytes) })
        }
    }
}
