// SPDX-License-Identifier: Apache-2.0

/// Records how far a member has applied its log, so that its next start knows where it died.
package protocol ApplyRecorder: AnyObject, Sendable {
    /// Records the log position of the command that is being applied; nil if there is none.
    func move(to position: CommandPosition?)
    /// Records that the state machine has applied the log up to an index. Call it before any result leaves the member.
    func reached(_ index: LogIndex)
    /// Records a trap at a command when the member has stopped, because it stops for an error that the command has thrown.
    func blame(_ command: CommandPosition)
}
