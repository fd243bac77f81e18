// SPDX-License-Identifier: Apache-2.0

package import KVGateway
package import KVStateMachine
internal import Raft
internal import Synchronization

/// Copies the directory's subscriber counts into a data group's log, ahead of a command that can read them.
///
/// So subscribing costs nothing in a group that runs no scripts and no transactions across groups.
package final class SubscriberMirror: SubscriberSource {
    private let log: SubscriberLog
    private let switchboard: Switchboard

    package init(_ log: SubscriberLog, _ switchboard: Switchboard) {
        self.log = log
        self.switchboard = switchboard
    }

    package var source: SubscriberTable { switchboard.subscribers.withLock { $0 } }

    package func update() {
        let goal: SubscriberTable = source
        guard goal.digest != log.expected.digest else { return }
        var isComplete: Bool = false
        for node in Set(goal.members + log.expected.members).sorted() {
            log.propose(goal[node], of: node) { [weak self] isApplied in
                if isApplied, !isComplete { self?.update() }
            }
        }
        isComplete = goal.digest == log.expected.digest
    }
}
