// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVShipping
internal import KVStateMachine
internal import Raft

/// A group's answer to a ``StandbyOrder``.
struct StandbyProgress: Codable, Equatable, Sendable {
    let generation: UInt64
    /// The order's cut, if the group has done all that the order asks.
    var doneCut: Int64?
    var isInstalled: Bool = false
    /// The order time of a complete copy that waits to be installed.
    var copyTime: Int64?
    /// The group has staged all entries before this order time. It is `.max` after the source's last entry.
    var frontier: Int64 = 0
    /// The cut that would apply all writes that the group has staged. Release 0.3.0 does not send it.
    var wantedCut: Int64?
    /// The state has all of the source's writes before this time.
    var replicatedTime: Int64 = 0
    var sourceIndex: UInt64 = 0
    var verifiedIndex: UInt64 = 0
    var copiedBytes: Int = 0
    /// True if the group cannot go on without a new copy.
    var mustStartOver: Bool = false
    /// Set if the source does not have the history that the group has applied. The group's data may be the better one.
    var divergence: String?
    var problem: String?
}

/// Submits a group's standby steps, one at a time.
final class StepWriter {
    private let member: MemberState
    /// The state's count when the last step was submitted, and the time in milliseconds at which it may be lost.
    private var pending: (count: UInt64, until: UInt64)?
    private var cached: (bytes: [UInt8], note: GroupNote) = ([], GroupNote())

    init(_ member: MemberState) { self.member = member }

    var note: GroupNote {
        let state: StandbyState = member.node.standby
        if state.note != cached.bytes { cached = (state.note, GroupNote(state)) }
        return cached.note
    }

    var isBusy: Bool { pending != nil }
    var deadline: UInt64 { pending?.until ?? .max }

    /// - Parameter change: Changes the note in the same step.
    func submit(_ step: StandbyStep, _ change: (inout GroupNote) -> Void = { _ in }) {
        var (step, new): (StandbyStep, GroupNote) = (step, note)
        change(&new)
        if new != note { step.note = .encoding(new) }
        let count: UInt64 = member.node.standby.stepCount
        pending = (count, member.now + 200)
        member.node.submit(step, after: count)
    }

    /// Returns true once after the last step has been applied or given up.
    func takeCompletion() -> Bool {
        guard let pending,
            member.now >= pending.until || member.node.standby.stepCount != pending.count
        else { return false }
        self.pending = nil
        return true
    }
}
