// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import SwiftRaftNumerics

/// Owns the group and the link of each slot in which one connection has subscribed to a shard channel.
struct ShardSubscriptions {
    /// The argument at which a waiting `SSUBSCRIBE` continues, unless the connection's count of refusals shows that it has ended.
    var nextChannel: (index: Int, refusals: Int)?
    private var slots: [UInt16: (group: GroupNumber, link: GroupLink?)] = [:]

    mutating func add(_ slot: UInt16, _ group: GroupNumber, _ link: GroupLink?) {
        slots[slot] = (group, link)
    }

    func uses(_ link: GroupLink) -> Bool { slots.contains { $0.value.link === link } }

    /// Forgets the slots that have another owner now, and returns them.
    mutating func removeMoved(by owners: SlotOwners) -> Set<UInt16> {
        let moved: [UInt16] = slots.keys.sorted().filter { owners[$0].group != slots[$0]?.group }
        for slot in moved { slots[slot] = nil }
        return Set(moved)
    }

    /// Ends the subscriptions in slots that have moved. A cluster client gets `sunsubscribe`, as in Redis.
    ///
    /// A client that knows nothing of slots would not subscribe again then, so its connection is closed.
    static func end(_ moved: Set<UInt16>, on connection: Connection, forwards: Bool) {
        guard !moved.isEmpty else { return }
        let names: [[UInt8]] = connection.subscriptions.all(.shardChannel).filter {
            moved.contains(KeySlot.of($0))
        }
        guard !names.isEmpty else { return }
        guard !forwards, connection.awaited == nil else { return connection.beginClosing() }
        let (_, pushes) = connection.subscriptions.remove(
            names, from: .shardChannel, ReplyWriter(version: connection.version))
        connection.subscriptions.changeConfirmed()
        connection.notify(.unsubscribed(.shardChannel, names))
        connection.scheduleFlush()
        connection.replies.push { $0 += pushes }
    }
}
