// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The free space that each node on one disk needs for its next snapshot and its log.
///
/// All of them may take a snapshot at the same time, so each leaves room for the others. This class is thread-safe.
final class DiskReserves: Sendable {
    /// The dictionary is only looked up and summed.
    private let state: Locked<(lastID: Int, bytes: [Int: Int])> = Locked((0, [:]))

    func makeClaim() -> Claim {
        let id: Int = state.withLock { state in
            state.lastID += 1
            return state.lastID
        }
        return Claim(id, of: self)
    }

    /// One node's part, which ends with the node.
    final class Claim: Sendable {
        private let id: Int
        private let reserves: DiskReserves

        fileprivate init(_ id: Int, of reserves: DiskReserves) {
            (self.id, self.reserves) = (id, reserves)
        }

        deinit { reserves.state.withLock { $0.bytes[id] = nil } }

        /// - Returns: The sum of the other nodes' claims.
        func update(to byteCount: Int) -> Int {
            reserves.state.withLock { state in
                state.bytes[id] = byteCount
                return state.bytes.values.reduce(0, +) - byteCount
            }
        }
    }
}
