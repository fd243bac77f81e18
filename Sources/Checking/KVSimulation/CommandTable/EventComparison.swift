// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import RESP
internal import Raft
internal import RaftSimulation

/// Compares the messages and keyspace notifications of a cluster with those of the reference store.
final class EventComparison {
    /// The number of the client's current step.
    var step: Int = 0

    /// The keys of writes that may have run across groups. Such a write sends no event if it leaves the same value.
    var keysAcrossGroups: Set<String> = []

    /// The events that always mean a change.
    private static let changes: Set<String> = [
        "del", "rename_from", "lpush", "rpush", "lpop", "rpop", "sadd", "srem", "zrem", "hdel",
        "xadd",
    ]
    private var keyspace: String { "__keyspace@\(reference.database)__:" }
    private var subscriptions: [[String]] {
        ["", keyspace].map {
            ["PSUBSCRIBE", $0 + KeyPool.prefix + "*"]
        }
    }

    /// By channel.
    private var expected: [String: [String]] = [:]
    private var received: [String: [(text: String, step: Int)]] = [:]
    /// For some channels, the step from which on the reference tells nothing. Only looked up.
    private var unknownFrom: [String: Int] = [:]
    private let reference: ReferenceStore
    private var referenceSubscriber: ClientConnection?
    private var subscriber: ClientConnection?
    private var connectionCount: Int = 0

    init(_ reference: ReferenceStore) {
        self.reference = reference
        referenceSubscriber = reference.subscribe(subscriptions) { [weak self] in
            self?.expected[$0[position: 2].outline, default: []].append($0[position: 3].outline)
        }
    }

    /// Subscribes on a node, unless there is a subscription.
    func subscribe(on node: MemberID, of cluster: ShardedCluster) {
        guard subscriber?.isOpen != true else { return }
        let connection: ClientConnection = cluster.connect(to: node)
        (subscriber, connectionCount) = (connection, connectionCount + 1)
        // A node that lags can deliver what an earlier connection has had. So each connection is checked by itself.
        check(isComplete: false, cluster.violations)
        received = [:]
        connection.onEvent = { [weak self] in
            guard let self else { return }
            received[$0[position: 2].outline, default: []].append(($0[position: 3].outline, step))
        }
        connection.call(subscriptions) { [unowned connection] in
            if $0.replies.contains(where: { $0.errorCode != nil }) { connection.close() }
        }
    }

    func ignore(_ key: String) {
        for channel in [key, keyspace + key] where unknownFrom[channel] == nil {
            unknownFrom[channel] = step
        }
    }

    /// - Parameter isComplete: Whether only a closed connection can have lost events.
    func check(isComplete: Bool, _ violations: Violations) {
        reference.drain()
        for channel in Set(expected.keys).union(received.keys).sorted() {
            let end: Int = unknownFrom[channel] ?? .max
            var found: [String] = received[channel, default: []].filter {
                $0.step < min(end, step) || isComplete && end == .max
            }.map(\.text)
            var wanted: [String] = expected[channel] ?? []
            // The message of a script is relayed, so a later one can overtake it.
            if !channel.hasPrefix(keyspace) {
                (found, wanted) = (found.sorted(), wanted.sorted())
            }
            var rest: ArraySlice<String> = found[...]
            for text in wanted where text == rest.first { rest.removeFirst() }
            let mayLack: Bool =
                !isComplete || end < .max || connectionCount > 1 || subscriber?.isOpen != true
            let isAcross: Bool = keysAcrossGroups.contains { keyspace + $0 == channel }
            let isRequired: (String) -> Bool = { !isAcross || Self.changes.contains($0) }
            guard
                !rest.isEmpty
                    || !mayLack && found.count(where: isRequired) < wanted.count(where: isRequired)
            else { continue }
            violations.report(
                "events equal those of the reference store",
                found: "\(found.map { $0.prefix(20) }) on \(channel)",
                expected: "\(wanted.map { $0.prefix(20) })")
        }
    }
}
