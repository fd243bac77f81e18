// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft

extension GroupNode {
    /// A read that needs only one call of `body`, and answers no client's command.
    func readOnce(
        _ consistency: ReadConsistency, timeout: Interval? = nil,
        body: @escaping (borrowing KVStore) -> Void, failure: @escaping () -> Void = {}
    ) {
        read(NodeRead(consistency: consistency, timeout: timeout)) { store, _ in
            body(store)
            return true
        } failure: { _ in
            failure()
        }
    }
}
