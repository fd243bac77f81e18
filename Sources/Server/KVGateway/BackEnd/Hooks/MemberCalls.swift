// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// A question that a back end asks another member without the log.
package enum MemberQuestion {
    case clients(ClientQuestion)
    /// The answer is `OK` once the member has applied the entry.
    case applied(LogIndex)
    case idleTime(DatabaseKey, in: GroupNumber)
}

/// The channels to the other members' back ends.
package protocol MemberCalls: AnyObject {
    /// - Parameter completion: Gets nil if there is no answer within a second.
    func ask(_ node: MemberID, _ question: MemberQuestion, completion: @escaping (KVReply?) -> Void)
    func after(milliseconds: UInt64, _ body: @escaping () -> Void)
}
