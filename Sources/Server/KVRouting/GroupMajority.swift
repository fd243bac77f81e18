// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

// What the map says about a group's majority. The map lags behind the group's own log.
extension ClusterMap.Group {
    /// The replicas that have been created, and how many of them are on nodes that are present.
    ///
    /// A learner that is not running is left out, because the group does not need it.
    package func replicaCounts(without absent: Set<MemberID>) -> (running: Int, all: Int) {
        let running: [ClusterMap.Replica] = replicas.filter {
            ($0.state == .created || $0.state == .leaving) && !absent.contains($0.node)
        }
        let missing: Int = replicas.count {
            !running.contains($0) && !$0.isLearner && ($0.state != .planned || $0.addedAt == 0)
        }
        return (running.count, running.count + missing)
    }

    /// True if the group probably has a majority. That is good enough to report on it, and to add replicas.
    package func hasMajority(without absent: Set<MemberID>) -> Bool {
        let (running, all): (Int, Int) = replicaCounts(without: absent)
        return 2 * running > all
    }

    /// True if the group has a majority whichever of its changes in progress have taken effect.
    ///
    /// So a replica counts for the majority only if it votes for certain, and against it if it may vote.
    package func isSureOfMajority(without absent: Set<MemberID>) -> Bool {
        // An initial member that has not been created is lost if its node restarts. A group that has started cannot be replaced.
        func isMissing(_ replica: ClusterMap.Replica) -> Bool {
            absent.contains(replica.node) || replica.state == .lost
                || replica.state == .planned && replica.addedAt == 0 && leader != nil
        }
        let missing: Int = replicas.count(where: isMissing)
        let present: Int = replicas.count {
            !isMissing($0) && $0.isKnownVoter && ($0.state == .created || $0.state == .planned)
        }
        return present > missing
    }

    /// True for a new, empty group that lacks a majority of its initial members.
    package func cannotStart(without absent: Set<MemberID>) -> Bool {
        leader == nil && !isRestored && repair == nil && !isSureOfMajority(without: absent)
    }
}
