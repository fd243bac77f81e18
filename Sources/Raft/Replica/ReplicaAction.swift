// SPDX-License-Identifier: Apache-2.0

/// Work that a handler leaves to the replica, because it reaches state that the handler does not have.
///
/// The replica performs the actions in order, as soon as the handler has returned.
enum ReplicaAction: Sendable {
    case send(WireMessage, to: MemberID)
    case step(Event)
    /// Appends an entry with the current timestamp.
    case append(LogEntry.Kind, payload: [UInt8]? = nil)
    /// Appends an entry, and announces its commit to the followers without delay.
    case appendUrgent(LogEntry)
    /// Appends an empty entry that advances cluster time, and announces its commit to the followers without delay.
    case appendUrgentTick
    /// Appends the decision to skip a command, and announces its commit to the followers without delay.
    case appendSkip(CommandPosition)
    case readLog(from: LogIndex, through: LogIndex, ReplicaLogRead.Purpose)
    /// Transfers leadership to the follower that can take it soonest.
    case startLeadershipTransfer
    /// Transfers leadership to a member, unless a transfer is in progress.
    case yieldLeadership(to: MemberID?)
}

extension ReplicaOutput {
    mutating func request(_ action: consuming ReplicaAction) { actions.append(action) }

    mutating func send(_ message: WireMessage, to peer: MemberID) {
        actions.append(.send(message, to: peer))
    }
}
