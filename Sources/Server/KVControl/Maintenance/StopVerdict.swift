// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The answer to "may this node stop now?".
package struct StopVerdict: Equatable, Sendable {
    package enum Answer: Sendable {
        case yes
        /// Waiting may change it.
        case notNow
        /// Only an operator can change it, for example because a group has fewer than three voters.
        case never
        case unknownMember
    }

    package let node: MemberID
    package let answer: Answer
    package let reason: String

    package init(_ node: MemberID, _ answer: Answer, _ reason: String) {
        (self.node, self.answer, self.reason) = (node, answer, reason)
    }
}
