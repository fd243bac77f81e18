// SPDX-License-Identifier: Apache-2.0

package import KVShipping
package import KVStateMachine

/// What the directory's leader asks of a group's leader. It follows from the committed ``RegionRecord``, so it may arrive late
/// or twice. The names are part of node protocol 2.
package struct StandbyOrder: Codable, Equatable, Sendable {
    package enum Task: Codable, Equatable, Sendable {
        /// Take no more writes, and drop what an earlier generation has staged.
        case stop
        /// Stage a snapshot, and the entries after it at least up to the cut.
        case copy
        /// Install the copy, stage entries, and apply those before the cut.
        case follow
        case promote(Promotion)
    }

    package let generation: UInt64
    package let task: Task
    package let cut: Int64
    package let source: RegionRecord.Peer
    /// The group needs an entry from this order time on, so that the writes of all groups can be applied. Without it, as from
    /// release 0.3.0, the group always asks for stamps.
    package var wantedCut: Int64?

    package init(
        generation: UInt64, task: Task, cut: Int64, source: RegionRecord.Peer,
        wantedCut: Int64? = nil
    ) {
        self.generation = generation
        self.task = task
        self.cut = cut
        self.source = source
        self.wantedCut = wantedCut
    }
}
