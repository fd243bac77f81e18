// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Models silent corruption of a part of one member's state that no command reads, and checks the rebuild.
///
/// The corruption shows in the state checksum that the member compares with the others. It is also in every snapshot
/// that the member takes meanwhile. The state machine itself is left alone, so the model works for any machine.
struct StateCorruption {
    let victim: MemberID
    private let docket: Docket
    /// The first entry after which the corrupted member's state is wrong.
    private let firstIndex: LogIndex
    /// The indexes of the snapshots that the corrupted member took while its state was corrupt. Never iterated.
    private var snapshots: Set<LogIndex> = []
    /// True while the corrupted member's in-memory state is still corrupt.
    private(set) var isActive = true
    /// True once the corrupted member has reported that its state checksum differs from the majority's.
    private(set) var isDetected = false

    init(of victim: MemberID, from index: LogIndex, docket: Docket) {
        (self.victim, firstIndex, self.docket) = (victim, index, docket)
    }

    var hasCorruptSnapshot: Bool { !snapshots.isEmpty }

    /// The state checksum that a member computes after an entry, given that of the correct state.
    func checksum(_ correct: UInt64, on member: MemberID, at index: LogIndex) -> UInt64 {
        isCorrupt(member, at: index) ? ~correct : correct
    }

    private func isCorrupt(_ member: MemberID, at index: LogIndex) -> Bool {
        member == victim && isActive && index >= firstIndex
    }

    mutating func captured(at index: LogIndex, on member: MemberID) {
        guard member == victim else { return }
        if isCorrupt(member, at: index) { snapshots.insert(index) } else { snapshots.remove(index) }
    }

    mutating func received(snapshotAt index: LogIndex, on member: MemberID) {
        if member == victim { snapshots.remove(index) }
    }

    /// Records that the corrupted member is killed while it rebuilds its state. If it has not renamed its corrupt
    /// snapshots to `*.damaged` yet, it has to detect the corruption again.
    mutating func interruptRebuild() {
        if isActive { isDetected = false }
    }

    mutating func restored(from index: LogIndex, on member: MemberID) {
        guard member == victim else { return }
        isActive = snapshots.contains(index)
        guard isActive, isDetected else { return }
        docket.note(
            "a member rebuilds a corrupt state without the snapshots that it took of that state",
            found: "\(member) restored its snapshot at \(index)",
            expected: "a snapshot before entry \(firstIndex), or one from the leader")
    }

    mutating func reported(_ divergence: Divergence, by member: MemberID) {
        if member == victim, isActive {
            isDetected = isDetected || divergence.isOutvoted
        } else if divergence.isOutvoted || divergence.others != [victim] {
            docket.note(
                "only the member with the corrupt state is outvoted",
                found: "\(member) reported: \(divergence)", expected: "only \(victim) differs")
        }
    }
}
