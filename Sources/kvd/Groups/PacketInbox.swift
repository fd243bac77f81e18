// SPDX-License-Identifier: Apache-2.0

import KVControl
import Raft
import SwiftRaftPlatform

/// Carries the packets of other nodes from the transport's thread to the gateway.
final class PacketInbox: @unchecked Sendable {
    private let gateway: Gateway
    private let loop: EventLoop
    private let waitingBytes: Locked<Int> = Locked(0)

    /// While this many bytes wait, further packets are dropped, as a full queue of the transport would drop them.
    private static let limit: Int = 128 << 20

    /// - Parameter loop: The loop that the gateway is confined to.
    init(for gateway: Gateway, on loop: EventLoop) {
        self.gateway = gateway
        self.loop = loop
    }

    /// Any thread may call it.
    func add(_ packet: [UInt8], from sender: MemberID) {
        if loop.isCurrent { return deliver(packet, from: sender) }
        // The constant stands for the closure and the array's header.
        let byteCount: Int = packet.count + 128
        let isAccepted: Bool = waitingBytes.withLock { waiting in
            guard waiting < Self.limit else { return false }
            waiting += byteCount
            return true
        }
        guard isAccepted else { return }
        loop.perform { [self] in
            waitingBytes.withLock { $0 -= byteCount }
            deliver(packet, from: sender)
        }
    }

    private func deliver(_ packet: [UInt8], from sender: MemberID) {
        gateway.receive(packet: packet, from: sender, now: MonotonicTime(nanoseconds: loop.now))
    }
}
