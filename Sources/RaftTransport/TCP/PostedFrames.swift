// SPDX-License-Identifier: Apache-2.0

import Raft

/// The frames that other threads have sent, until the transport's event loop takes them.
///
/// Each peer and channel has its own byte limit, so that a long entry for one follower cannot displace a heartbeat or
/// an entry for another follower.
struct PostedFrames {
    private var frames: [Frame] = []
    private var queues: [(peer: MemberID, channel: Frame.Channel, byteCount: Int)] = []

    var isEmpty: Bool { frames.isEmpty }

    /// Adds a frame, unless ``TCPTransport/queueLimit(on:)`` bytes already wait for its peer and channel.
    mutating func add(_ frame: Frame) -> Bool {
        // The 64 bytes account for the frame value and its array's header.
        let size: Int = frame.byteCount + 64
        if let index = queues.firstIndex(where: {
            $0.peer == frame.peer && $0.channel == frame.channel
        }) {
            guard queues[index].byteCount < TCPTransport.queueLimit(on: frame.channel) else {
                return false
            }
            queues[index].byteCount += size
        } else {
            queues.append((frame.peer, frame.channel, size))
        }
        frames.append(frame)
        return true
    }

    /// Moves the queued frames into an empty array, and reuses that array's storage for later frames.
    mutating func take(into taken: inout [Frame]) {
        swap(&frames, &taken)
        queues.removeAll(keepingCapacity: true)
    }
}
