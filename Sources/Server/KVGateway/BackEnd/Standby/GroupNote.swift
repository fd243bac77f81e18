// SPDX-License-Identifier: Apache-2.0

package import KVShipping
internal import KVStateMachine
package import Raft

/// What kvd keeps in a group's `StandbyState.note`. The names are part of the log format.
package struct GroupNote: Codable, Equatable, Sendable {
    /// The snapshot that is being copied.
    struct Download: Codable, Equatable, Sendable {
        let node: MemberID
        let index: LogIndex
        /// At least its order time.
        let time: Int64
    }

    /// The latest ``RegionRecord/generation`` on which the group has acted.
    var generation: UInt64 = 0
    var download: Download?
    /// True if the state is this generation's copy.
    var isInstalled: Bool = false
    /// How far this group's log is ahead of the time of the source's store, in milliseconds; nil for the store's `ClockSetting.skipped`.
    var clockLead: Int64?
    /// The same for a copy that is not installed yet; nil for 0. Until then, the state has the time of an earlier source.
    var copyClockLead: Int64?
    package var fork: Fork?
    /// Only in the directory.
    package var record: RegionRecord?
}

extension GroupNote {
    package init(_ state: StandbyState) {
        self = (state.note.isEmpty ? nil : try? state.note.decoded()) ?? GroupNote()
    }
}
