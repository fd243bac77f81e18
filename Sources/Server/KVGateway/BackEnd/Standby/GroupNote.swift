// SPDX-License-Identifier: Apache-2.0

package import KVShipping
internal import KVStateMachine
package import Raft

/// What kvd keeps in a group's `StandbyState.note`. The names are part of the log format.
package struct GroupNote: Codable, Equatable, Sendable {
    /// The snapshot that is being copied.
    package struct Download: Codable, Equatable, Sendable {
        package let node: MemberID
        package let index: LogIndex
        /// At least its order time.
        package let time: Int64

        package init(node: MemberID, index: LogIndex, time: Int64) {
            self.node = node
            self.index = index
            self.time = time
        }
    }

    /// The latest ``RegionRecord/generation`` on which the group has acted.
    package var generation: UInt64 = 0
    package var download: Download?
    /// True if the state is this generation's copy.
    package var isInstalled: Bool = false
    /// How far this group's log is ahead of the time of the source's store, in milliseconds; nil for the store's `ClockSetting.skipped`.
    package var clockLead: Int64?
    /// The same for a copy that is not installed yet; nil for 0. Until then, the state has the time of an earlier source.
    package var copyClockLead: Int64?
    package var fork: Fork?
    /// Only in the directory.
    package var record: RegionRecord?

    package init(
        generation: UInt64 = 0, clockLead: Int64? = nil, fork: Fork? = nil,
        record: RegionRecord? = nil
    ) {
        self.generation = generation
        self.clockLead = clockLead
        self.fork = fork
        self.record = record
    }
}

extension GroupNote {
    package init(_ state: StandbyState) {
        self = (state.note.isEmpty ? nil : try? state.note.decoded()) ?? GroupNote()
    }
}
