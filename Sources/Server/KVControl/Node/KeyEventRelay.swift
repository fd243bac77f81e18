// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft
internal import Synchronization

/// Brings the keyspace events of the data groups to this node's subscribers.
///
/// As in Redis Cluster, a cluster client hears of the groups that the node leads. A client of the proxy port hears of all
/// groups, each through one replica.
struct KeyEventRelay {
    private let pubSub: PubSub
    private let calls: GroupCalls
    private let switchboard: Switchboard
    /// The node of that replica. Only looked up.
    private var sources: [GroupNumber: MemberID] = [:]
    /// The table by which they were chosen, and when to ask them again in milliseconds.
    private var renewal: (table: RoutingTable?, at: UInt64) = (nil, 0)
    private var order: KeyEventOrder = KeyEventOrder()
    private var positions: KeyEventPositions = KeyEventPositions()

    init(_ pubSub: PubSub, _ calls: GroupCalls, _ switchboard: Switchboard) {
        (self.pubSub, self.calls, self.switchboard) = (pubSub, calls, switchboard)
    }

    mutating func update(_ table: RoutingTable, at now: UInt64) {
        let wantsAll: Bool = pubSub.wantsKeyEvents && !pubSub.forwardingClients.isEmpty
        switchboard.wantsKeyEvents.store(pubSub.wantsKeyEvents, ordering: .relaxed)
        switchboard.wantsAllKeyEvents.store(wantsAll, ordering: .relaxed)
        order.resume(at: now) { [pubSub] in Self.publish($0, to: pubSub, forwarding: true) }
        guard wantsAll else { return renewal = (nil, 0) }
        let isDue: Bool = now >= renewal.at
        guard isDue || renewal.table !== table else { return }
        if renewal.table == nil { order.noteGap(at: now) }
        renewal = (table, isDue ? now + 1000 : renewal.at)
        let old: [GroupNumber: MemberID] = exchange(&sources, with: [:])
        for group in table.groups {
            // A change of the source can lose events. So it stays, unless its node is
            // offline. A node that hangs keeps its connections, and so stays in the list.
            let kept: MemberID? = table.announcedPlace(of: old[group.id])?.id
            guard let node = group.replicas.first(where: { $0 == kept }) ?? group.replicas.first
            else { continue }
            sources[group.id] = node
            if old[group.id] ?? node != node { order.noteGap(at: now) }
            if node != table.node, table.supportsHealing, isDue || node != old[group.id] {
                calls.ask(.keyEvents, of: group.id, on: node) { _ in }
            }
        }
        // The last release of a removed group may be lost.
        if old.keys.sorted().contains(where: { sources[$0] == nil }) { order.shortenWaits(at: now) }
    }

    mutating func deliver(
        _ events: [KeyEvent], of group: GroupNumber, from node: MemberID, isLed: Bool,
        at now: UInt64
    ) {
        var events: [KeyEvent] = events
        let position: KeyEventPosition? = KeyEventPositions.take(from: &events)
        if isLed {
            for event in events where MoveMarker(event) == nil {
                Self.publish(event, to: pubSub, forwarding: false)
            }
        }
        guard sources[group] == node || group == .directory else { return }
        if let position, !positions.admit(position, of: group, from: node) { return }
        order.add(events, of: group, at: now) { [pubSub] in
            Self.publish($0, to: pubSub, forwarding: true)
        }
    }

    private static func publish(_ event: KeyEvent, to pubSub: PubSub, forwarding: Bool) {
        pubSub.publish(event) { pubSub.forwardingClients.contains($0.id) == forwarding }
    }
}
