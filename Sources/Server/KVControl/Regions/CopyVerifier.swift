// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVShipping
internal import KVStateMachine
internal import Raft

/// Compares a standby's store with the hashes that its source reports, whenever it stands at the index of one.
final class CopyVerifier {
    /// The source's latest entry at which the hashes were equal.
    private(set) var verifiedIndex: LogIndex = .zero
    private(set) var failure: String?

    private var hashes: [GroupShipment.StateHash] = []

    /// - Parameter received: The last entry that the standby had when it asked.
    func add(_ header: GroupShipment.Header, after received: LogIndex) {
        if header.index < received {
            failure =
                "the primary's log ends at entry \(header.index), but it has shipped entry \(received)"
        }
        guard let hash = header.hash else { return }
        if hash.index > hashes.last?.index ?? verifiedIndex { hashes = hashes.suffix(15) + [hash] }
    }

    func check(_ state: StandbyState, on node: any GroupNode) {
        guard let index = hashes.firstIndex(where: { $0.index == state.appliedIndex }) else {
            return
        }
        let (expected, count): (GroupShipment.StateHash, UInt64) = (
            hashes.remove(at: index), state.stepCount
        )
        // A read runs between entries.
        node.readOnce(.stale) { [weak self, unowned node] store in
            guard node.standby.stepCount == count else { return }
            if store.stateHash == expected.value {
                self?.verifiedIndex = expected.index
            } else {
                self?.failure = "the data differs from the primary's at its entry \(expected.index)"
            }
        }
    }
}
