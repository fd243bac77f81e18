// SPDX-License-Identifier: Apache-2.0

import KVClient

/// Divides the clients and the commands of a load among the leaders of a sharded cluster.
struct LoadRoutes {
    /// The node of each client, as an index into ``SlotMap/nodes``.
    let clientNodes: [Int]
    /// For each node, the node whose clients send its commands: itself, unless it has no client.
    private let senders: [Int]
    /// For each node, the first command number that it has not looked at.
    private var cursors: [Int]
    private let slots: SlotMap
    private let slotOfCommand: (Int) -> UInt16
    private let requests: Int

    /// Gives each node clients in proportion to its share of the first commands.
    /// - Parameters:
    ///   - clients: 1 or more.
    ///   - requests: The number of commands, 1 or more.
    init(_ slots: SlotMap, clients: Int, requests: Int, slotOfCommand: @escaping (Int) -> UInt16) {
        let sample = (0..<min(requests, 4096)).map { slots.node(of: slotOfCommand($0)) ?? 0 }
            .sorted()
        let nodes = (0..<clients).map { sample[(2 * $0 + 1) * sample.count / (2 * clients)] }
        clientNodes = nodes
        senders = slots.nodes.indices.map { nodes.contains($0) ? $0 : nodes[0] }
        cursors = slots.nodes.map { _ in 0 }
        self.slots = slots
        self.slotOfCommand = slotOfCommand
        self.requests = requests
    }

    /// The number of the next command for a client; nil if its node has no more.
    mutating func next(for client: Int) -> Int? {
        let node = clientNodes[client]
        while cursors[node] < requests {
            let number = cursors[node]
            cursors[node] += 1
            if senders[slots.node(of: slotOfCommand(number)) ?? 0] == node { return number }
        }
        return nil
    }
}
