// SPDX-License-Identifier: Apache-2.0

/// Owns the queue of the clients that want to send a ``LargeRequest``. One at a time may hold one.
///
/// That request is outside the ``ClientMemory`` budget. It would use up all of it, and other clients would wait for seconds.
struct LargeTurns {
    /// The first has the turn.
    private var clients: [Client] = []

    var holder: Client? { clients.first }

    var hasWaitingClients: Bool { clients.count > 1 }

    mutating func add(_ client: Client) {
        clients.append(client)
        if clients.count == 1 { client.send(.largeTurnGranted) }
    }

    mutating func remove(_ client: Client) {
        guard let index = clients.firstIndex(where: { $0 === client }) else { return }
        clients.remove(at: index)
        if index == 0 { clients.first?.send(.largeTurnGranted) }
    }
}
