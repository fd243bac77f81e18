// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns the back end's ``Client`` for every connection, and a ``ReplyOutbox`` for every front end.
package final class ClientTable {
    /// Those of this node's front ends, and then those of links.
    package private(set) var outboxes: [ReplyOutbox]
    let frontEndCount: Int
    /// By front end and slot.
    private var slots: [[Client?]]
    /// The clients of this node's front ends. Only looked up.
    private var byID: [UInt64: Client] = [:]
    private let scheduler = ClientScheduler()
    private var closedLinks: [Int] = []
    /// The ids of a link's clients come from another counter, and may be in use.
    private var lastLinkedClient: UInt64 = 1 << 62

    init(frontEnds: Int) {
        frontEndCount = frontEnds
        outboxes = (0..<frontEnds).map { ReplyOutbox(frontEnd: $0) }
        slots = Array(repeating: [], count: frontEnds)
    }

    /// - Complexity: O(n), so no command may use it.
    var all: [Client] {
        assert(WorkProbe.note(visits: slots.reduce(0) { $0 + $1.count }))
        return slots.flatMap { $0.compactMap { $0 } }
    }

    /// The client whose `CLIENT ID` this is.
    subscript(id id: UInt64) -> Client? { byID[id] }

    subscript(frontEnd: Int, slot: UInt32) -> Client {
        @inline(__always) get {
            guard let client = slots[frontEnd][Int(slot)] else {
                preconditionFailure("front end \(frontEnd) has no connection in slot \(slot)")
            }
            return client
        }
    }

    /// The memory that is held for all clients, without values that the store has dropped.
    var heldBytes: Int { outboxes.reduce(0) { $0 + $1.heldBytes } }

    var collectedBytes: Int { outboxes.reduce(0) { $0 + $1.usage.collectedBytes } }

    var readAheadBytes: Int { outboxes.reduce(0) { $0 + $1.usage.readAheadBytes } }

    var hasScheduled: Bool { !scheduler.isEmpty }

    var hasWork: Bool { hasScheduled || outboxes.contains { $0.hasWork } }

    func add(_ connection: ConnectionID, _ clientID: UInt64, at frontEnd: Int) {
        let slot = Int(connection.index)
        while slots[frontEnd].count <= slot { slots[frontEnd].append(nil) }
        lastLinkedClient += 1
        slots[frontEnd][slot] = Client(
            connection, id: frontEnd < frontEndCount ? clientID : lastLinkedClient,
            outboxes[frontEnd], scheduler)
        if frontEnd < frontEndCount { byID[clientID] = slots[frontEnd][slot] }
    }

    /// Adds a front end at the other end of a link, and returns its index.
    package func openLink() -> Int {
        if let index = closedLinks.popLast() { return index }
        outboxes.append(ReplyOutbox(frontEnd: outboxes.count, isLink: true))
        slots.append([])
        return outboxes.count - 1
    }

    /// The slots of a front end's connections.
    func slots(of frontEnd: Int) -> [UInt32] { slots[frontEnd].compactMap { $0?.connection.index } }

    /// Forgets a link whose clients have been removed.
    func closeLink(_ index: Int) {
        outboxes[index].discard()
        outboxes[index] = ReplyOutbox(frontEnd: index, isLink: true)
        slots[index] = []
        closedLinks.append(index)
    }

    func remove(_ client: Client) {
        client.close()
        byID[client.id] = nil
        slots[client.outbox.frontEnd][Int(client.connection.index)] = nil
    }

    func receive(headerOf batch: RequestBatch) {
        outboxes[batch.frontEnd].receive(batch.header, batch.usage)
    }

    package func broadcast(_ message: Broadcast) {
        for outbox in outboxes[..<frontEndCount] { outbox.send(.broadcast(message), byteCount: 0) }
        guard case .messagesLost = message else { return }
        for outbox in outboxes[frontEndCount...] where !closedLinks.contains(outbox.frontEnd) {
            outbox.send(.broadcast(message), byteCount: 0)
        }
    }

    /// Returns the next open client that was scheduled.
    func nextScheduled() -> Client? {
        while let client = scheduler.next() {
            client.beginResuming()
            if client.isOpen { return client }
        }
        return nil
    }

    /// Breaks the reference cycles through waiting clients.
    func discard() {
        while scheduler.next() != nil {}
        for outbox in outboxes { outbox.discard() }
        for client in all { client.reads.lease = nil }
    }
}

/// Owns the list of clients whose wait may be over, in the order in which that happened.
final class ClientScheduler {
    private var clients: [Client] = []
    private var position = 0

    var isEmpty: Bool { position == clients.count }

    func add(_ client: Client) { clients.append(client) }

    func next() -> Client? {
        guard position < clients.count else {
            if position > 0 { clients.removeAll(keepingCapacity: true) }
            position = 0
            return nil
        }
        position += 1
        return clients[position - 1]
    }
}

/// Owns a list of clients that wait for one condition, each listed once.
package struct WaitList {
    private var clients: [Client] = []
    private var ids: Set<UInt64> = []

    package init() {}

    var isEmpty: Bool { clients.isEmpty }

    package mutating func add(_ client: Client) {
        if ids.insert(client.id).inserted { clients.append(client) }
    }

    /// Schedules the clients, the longest waiting first, and empties the list.
    package mutating func scheduleAll() {
        for client in clients { client.schedule() }
        self = WaitList()
    }
}
