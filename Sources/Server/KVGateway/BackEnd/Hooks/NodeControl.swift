// SPDX-License-Identifier: Apache-2.0

package import KVShipping
package import KVStateMachine
package import Raft

/// The services of a node that concern more than its own member: the cluster map, maintenance and regions.
package protocol NodeControl: AnyObject {
    /// True while a new or restored cluster has yet to create its groups, or to become a standby.
    var delaysServing: Bool { get }
    /// Why the node's replicas have not all caught up after its start.
    var startupProblem: String? { get }
    /// nil unless the cluster is, or has been, one of a pair of regions.
    var regionRecord: RegionRecord? { get }

    /// Observes the directory of a sharded cluster after every entry, before its outcomes are reported.
    func applied(_ store: borrowing KVStore, at index: LogIndex, isNext: Bool)
    /// Answers whether a node can stop without making a group unavailable.
    func canStop(_ node: MemberID, _ ticket: Ticket)
    func ask(_ question: RelayedQuestion, of node: MemberID, _ ticket: Ticket)
    func start(_ request: GroupRequest, _ ticket: Ticket)
    func start(_ request: RegionRequest, _ ticket: Ticket)
}
