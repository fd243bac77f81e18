// SPDX-License-Identifier: Apache-2.0

/// Collects the members' answers to a leader's question about which machine and framework versions they can run.
///
/// If the leader's program supports newer versions than the active ones, the leader asks all other voters and learners.
/// It raises the version when all have answered that they support it too.
///
/// *Safety.* Whatever the answers are, two members never apply an entry under different versions. The version rises at
/// a log entry, and a member whose program cannot run the active version applies nothing and stops
/// (``RaftError/Code/unsupportedMachineVersion``).
///
/// The survey exists to avoid such stops. A version rises only if every member of the leader's configuration could run
/// it at some moment since the question was asked:
///
/// - An answer names the leader's term and the question number, so an answer to another leader does not count.
/// - A question that is older than an election timeout is replaced by a new one.
/// - A member is asked again whenever a connection to or from it opens or closes, because it may have restarted with
///   another program. So once a disconnect is noticed, the answer of an earlier incarnation does not count.
///
/// *Remaining risk.* A member may answer, and then restart with an older program before it applies the entry that
/// raises the version. It stops at that entry with an error that says what to do. The other members continue.
struct VersionSurvey: Sendable {
    private struct Answer: Sendable {
        let member: MemberID
        let abilities: Abilities
    }

    /// The number of this leader's latest query for supported versions. Asking a single member again also increments it.
    private(set) var number: UInt64 = 0
    /// The lowest number of a version query whose answers count.
    /// `firstOfMember` overrides it for members that were asked again.
    private var first: UInt64 = 1
    private var firstOfMember: [(member: MemberID, number: UInt64)] = []
    /// When the members were first sent the current version query; nil if a new query is due.
    private var begun: MonotonicTime?
    private var answers: [Answer] = []
    /// When the members were last asked which versions they support.
    var lastAsked = MonotonicTime.zero
    /// The index of the entry that this leader has appended to activate newer machine or framework versions; nil once
    /// this member has applied it.
    var rise: LogIndex?

    /// Whether the current query for the members' supported versions began less than `limit` ago.
    func isOpen(at now: MonotonicTime, limit: Interval) -> Bool {
        begun.map { now - $0 < limit } ?? false
    }

    /// Starts a new query for the versions that the members support, and discards all earlier answers.
    mutating func begin(at now: MonotonicTime) {
        number += 1
        first = number
        firstOfMember.removeAll()
        begun = now
        answers.removeAll(keepingCapacity: true)
    }

    /// Forgets which versions a member supports. From now on, only its answer to a newer query counts.
    mutating func askAnew(_ member: MemberID) {
        number += 1
        answers.removeAll { $0.member == member }
        firstOfMember.removeAll { $0.member == member }
        firstOfMember.append((member, number))
    }

    /// Records which versions a member supports, unless its answer is outdated or it has already answered.
    mutating func take(_ answer: VersionAnswer, from member: MemberID) {
        let oldest = firstOfMember.first { $0.member == member }?.number ?? first
        guard begun != nil, answer.number >= oldest, !hasAnswered(member) else { return }
        answers.append(Answer(member: member, abilities: answer.abilities))
    }

    func hasAnswered(_ member: MemberID) -> Bool { answers.contains { $0.member == member } }

    /// The newest versions that all members can run; nil if there are none, or if a member has not answered.
    /// - Parameters:
    ///   - own: The versions that the leader can run.
    ///   - others: All other members.
    func newestCommon(own: Abilities, others: [MemberID]) -> Versions? {
        guard others.allSatisfy(hasAnswered) else { return nil }
        let meant = answers.filter { others.contains($0.member) }.map(\.abilities)
        return Abilities.newestCommon([own] + meant)
    }
}

/// A leader's request that a member report the machine and framework versions that it can run.
package struct VersionQuestion: Sendable, Hashable {
    package var term: Term
    /// The number of this version query within the leader's term. The answer repeats it.
    package var number: UInt64
}

package struct VersionAnswer: Sendable, Hashable {
    package var term: Term
    package var number: UInt64
    /// The machine and framework versions that the sender's program can run.
    package var abilities: Abilities
}
