// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// An administrative command that changes nothing, and whose answer needs the node, other members or the front ends.
enum Inquiry {
    case users(UserQuestion)
    /// `FUNCTION LIST`, `STATS` or `DUMP`, with the arguments in their log format.
    case functions(CommandID, arguments: [UInt8])
    case leader(LeaderQuestion, ClientView)
    /// `WAIT` or `WAITAOF` for no other member.
    case durability(DurabilityRequest)
    /// `CLIENT LIST` for this member.
    case clients(ClientSurvey)
    case idleTime(DatabaseKey)

    /// True if it reads the replicated state.
    var readsStore: Bool {
        switch self {
        case .users, .functions: true
        case .leader, .durability, .clients, .idleTime: false
        }
    }
}

/// Owns the answer to equal inquiries that a connection has sent one after the other in one batch.
///
/// All of them arrive before the back end looks for the answer, and no command of the connection runs between them. So
/// one answer is right for all. The front end must not touch the object after it has sent the batch.
package final class SharedInquiry {
    /// How far the back end is with the answer.
    enum State {
        case new, started
        case answered(Reply)
    }

    let inquiry: Inquiry
    /// The requests that have yet to get the answer.
    var requestCount: Int = 0
    var state: State = .new

    init(_ inquiry: Inquiry) { self.inquiry = inquiry }
}
