// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The disk space that one or more nodes may use together to retain old log files for their ``LogHold``s.
///
/// It is half of the space that would be free without the retained files, less what the nodes need for themselves.
/// Give the nodes on one disk the same object. They then also leave each other the space for their next snapshots.
/// This class is thread-safe.
public final class LogRetentionBudget: Sendable {
    /// The most bytes that retained log files may take, or `nil` if only the free space limits the budget.
    public let maximumBytes: Int?

    private let users: Locked<(lastID: Int, all: [Int: Usage])> = Locked((0, [:]))

    /// One node's use of the disk. The dictionary of usages is only looked up and aggregated, so
    /// its order does not matter.
    private struct Usage: Sendable {
        /// The size of the node's retained log files. `reserveBytes` is the free disk space that the node needs for
        /// itself, which those files must not take.
        var byteCount: Int = 0
        var reserveBytes: Int = 0
        /// The disk space that the node needs for its next snapshot and its log.
        var claimedBytes: Int = 0
    }

    /// Creates a disk budget for retained log files.
    /// - Parameter maximumBytes: An upper limit. Without one, a file system that does not report its free space gets 1 GiB.
    public init(maximumBytes: Int? = nil) { self.maximumBytes = maximumBytes.map { max(0, $0) } }

    var usedBytes: Int { users.withLock { $0.all.values.reduce(0) { $0 + $1.byteCount } } }

    func makeShare() -> Share {
        let id: Int = users.withLock { users in
            users.lastID += 1
            return users.lastID
        }
        return Share(id, of: self)
    }

    /// One node's part of the disk budget for retained log files.
    final class Share: Sendable {
        private let id: Int
        private let budget: LogRetentionBudget

        fileprivate init(_ id: Int, of budget: LogRetentionBudget) {
            (self.id, self.budget) = (id, budget)
        }

        deinit { budget.users.withLock { $0.all[id] = nil } }

        func set(byteCount: Int, reserveBytes: Int) {
            budget.users.withLock { users in
                users.all[id, default: Usage()].byteCount = byteCount
                users.all[id, default: Usage()].reserveBytes = reserveBytes
            }
        }

        /// Records the space that this node needs for its next snapshot and its log.
        ///
        /// All nodes may take a snapshot at the same time, so each leaves that space free for the
        /// others.
        /// - Returns: The sum of the other nodes' claims.
        func claim(_ byteCount: Int) -> Int {
            budget.users.withLock { users in
                users.all[id, default: Usage()].claimedBytes = byteCount
                return users.all.values.reduce(0) { $0 + $1.claimedBytes } - byteCount
            }
        }

        /// Returns how many bytes of old log files this node may retain, and how many all nodes may retain together.
        ///
        /// A node may use whatever the others leave, and at least an equal share. So the largest
        /// users shrink first.
        func limit(freeBytes: Int?) -> (own: Int, all: Int) {
            let all: [Int: Usage] = budget.users.withLock { $0.all }
            let others: [Int] = all.filter { $0.key != id && $0.value.byteCount > 0 }.map(
                \.value.byteCount)
            let (used, reserve): (Int, Int) = (
                all.values.reduce(0) { $0 + $1.byteCount },
                all.values.map(\.reserveBytes).max() ?? 0
            )
            let available: Int? = freeBytes.map { max(0, min($0, .max / 2) + used - reserve) / 2 }
            let limit: Int = [available, budget.maximumBytes].compactMap(\.self).min() ?? 1 << 30
            return (max(limit - others.reduce(0, +), limit / (others.count + 1)), limit)
        }
    }
}
