// SPDX-License-Identifier: Apache-2.0

/// The indexes that one replica, or any replica of a node, cannot search yet. Each list has their names.
package struct IndexStatus: Equatable, Sendable {
    /// Why builds do not advance.
    package enum Obstacle: String, Sendable {
        case memory, stalled

        package var advice: String {
            switch self {
            case .memory: "delete keys, raise the memory limit or drop an index"
            case .stalled:
                "check for unreadable values with kvcli check disk, and check --resident-memory"
            }
        }
    }

    package internal(set) var incomplete: [[UInt8]] = []
    /// Those that the replica builds because it has started or installed a snapshot. Clients already rely on them.
    package internal(set) var awaited: [[UInt8]] = []
    /// Those that the ``obstacle`` keeps from being built.
    package internal(set) var blocked: [[UInt8]] = []
    package internal(set) var obstacle: Obstacle?

    package init() {}

    package var isRestoring: Bool { !awaited.isEmpty }

    /// It names no index, because readiness checks need no credentials.
    package var problem: String? {
        isRestoring ? "indexes are being built: \(awaited.count) left" : nil
    }

    /// Adds the node's replicas of data groups to the status of its directory.
    package func including(_ replicas: [GroupReport]) -> IndexStatus {
        func add(_ names: [[UInt8]], to list: inout [[UInt8]]) {
            let known: Set<[UInt8]> = Set(list)
            list += names.filter { !known.contains($0) }
        }
        var sum: IndexStatus = self
        for replica in replicas where replica.group != 0 {
            add(replica.indexes.incomplete, to: &sum.incomplete)
            add(replica.indexes.awaited, to: &sum.awaited)
            add(replica.indexes.blocked, to: &sum.blocked)
            sum.obstacle = sum.obstacle ?? replica.indexes.obstacle
        }
        return sum
    }

    var infoLines: [(name: String, value: String)] {
        [
            ("search_indexes_incomplete", String(incomplete.count)),
            ("search_indexes_blocked", String(blocked.count)),
            ("search_blocked_cause", obstacle?.rawValue ?? "none"),
        ]
    }
}
