// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Owns the open connections of one front end.
package final class ConnectionTable {
    private var slots: [Connection?] = []
    /// The ids that the next connections get.
    private var free: [ConnectionID] = []
    /// The slots by client id. Only looked up.
    private var slotOfClient: [UInt64: UInt32] = [:]
    private let counter: ConnectionCounter

    init(counter: ConnectionCounter) { self.counter = counter }

    /// The connections of clients.
    package var all: [Connection] {
        assert(WorkProbe.note(visits: slots.count))
        return slots.compactMap { $0?.info.id == Self.internalID ? nil : $0 }
    }

    /// The connections that a filter may match.
    func candidates(for filter: ClientFilter) -> [Connection] {
        guard let ids = filter.requiredIDs else { return all }
        return ids.compactMap { UInt64(exactly: $0).flatMap { slotOfClient[$0] } }.sorted()
            .compactMap { slots[Int($0)] }
    }

    private static var internalID: UInt64 { .max }

    /// The connection with this id; nil if it has ended.
    package subscript(id: ConnectionID) -> Connection? {
        @inline(__always) get {
            guard id.index < slots.count, let connection = slots[Int(id.index)], connection.id == id
            else { return nil }
            return connection
        }
    }

    package subscript(slot slot: UInt32) -> Connection? { slots[Int(slot)] }

    /// Adds a connection and announces it to the back end; nil if the member has too many.
    func add(_ address: String, in context: FrontEndContext) -> Connection? {
        guard let clientID = counter.add(limit: context.view.maximumClients) else { return nil }
        let id = free.popLast() ?? ConnectionID(index: UInt32(slots.count), generation: 0)
        if id.index == slots.count { slots.append(nil) }
        let info = ClientInfo(id: clientID, address: address, connectedAt: context.now)
        let connection = Connection(id, info, context)
        slots[Int(id.index)] = connection
        slotOfClient[clientID] = id.index
        context.counters.connections.add(1)
        context.outbox.send(
            .notice(slot: id.index, .connected(generation: id.generation, clientID: clientID)),
            isUrgent: false)
        return connection
    }

    /// Adds a connection without a client, on which the front end itself sends requests to groups. It never ends.
    package func addInternal(in context: FrontEndContext) -> Connection {
        let connection: Connection = Connection(
            ConnectionID(index: UInt32(slots.count), generation: 0),
            ClientInfo(id: Self.internalID, address: "", connectedAt: context.now), context)
        // It has no socket, so it must never enter the flush queue.
        connection.socket.isScheduled = true
        slots.append(connection)
        return connection
    }

    /// Forgets a connection. Replies that arrive for it later are dropped.
    func remove(_ connection: Connection) {
        let id = connection.id
        connection.releaseAll()
        connection.notify(.disconnected)
        slots[Int(id.index)] = nil
        slotOfClient[connection.info.id] = nil
        connection.context.logins.move(id.index, from: connection.login.user, to: nil)
        free.append(ConnectionID(index: id.index, generation: id.generation &+ 1))
        counter.remove()
        let counters: FrontEndCounters = connection.context.counters
        counters.connections.add(-1)
        connection.info.roles.update(subscribes: false, watchedKeys: 0, in: counters)
    }
}
