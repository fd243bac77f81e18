// SPDX-License-Identifier: Apache-2.0

internal import Raft
package import Synchronization

/// Shares a node's ``MemoryLedger`` between its threads.
package final class NodeMemory: Sendable {
    private let ledger: Mutex<MemoryLedger>
    private let changes: Atomic<Int> = Atomic(0)
    /// The sum of ``ReplicaMemory/growth`` of the node's replicas.
    package let growth: Atomic<Int> = Atomic(0)

    init(node: MemberID) { ledger = Mutex(MemoryLedger(node: node)) }

    /// Stays the same while the ledger does.
    package var version: Int { changes.load(ordering: .relaxed) }

    package func read<Value: Sendable>(_ body: (MemoryLedger) -> Value) -> Value {
        ledger.withLock { body($0) }
    }

    package func change(_ body: (inout MemoryLedger) -> Void) {
        ledger.withLock {
            body(&$0)
            changes.wrappingAdd(1, ordering: .relaxed)
        }
    }
}
