// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import RESP
internal import Raft

/// Answers `CLIENT LIST` and `PUBSUB`, and asks the other members for their part if the scope is the cluster.
///
/// It bypasses the log, so it also works on a standby and without a leader. A member that does not answer is left out.
package final class ClusterSurvey {
    /// nil if the process has no channels to other members.
    package weak var calls: (any MemberCalls)?

    private let member: MemberState
    private let pubSub: PubSub
    private let control: ClientControl

    private static var maximumQuestionBytes: Int { 256 << 10 }

    init(_ member: MemberState, _ pubSub: PubSub, _ control: ClientControl) {
        self.member = member
        self.pubSub = pubSub
        self.control = control
    }

    /// `CLIENT LIST`
    func list(_ survey: ClientSurvey, words: [[UInt8]], _ ticket: Ticket) {
        askOthers(.list(words), ticket) { [control] answers in
            control.list(survey) { own in
                var text: String = own
                for case .bytes(let lines) in answers {
                    text += String(decoding: lines, as: UTF8.self)
                }
                ticket.answer(byteCount: text.utf8.count) { $0.verbatim(text, to: &$1) }
            }
        }
    }

    /// Finds the sorted names for `PUBSUB CHANNELS`.
    func names(
        of topic: Topic, matching pattern: [UInt8], _ ticket: Ticket,
        _ body: @escaping ([[UInt8]]) -> Void
    ) {
        guard !others.isEmpty else { return body(pubSub.names(of: topic, matching: pattern)) }
        askOthers(.names(topic, pattern: pattern), ticket) { [pubSub] answers in
            let own: [[UInt8]] = pubSub.names(of: topic, matching: pattern)
            guard !answers.isEmpty else { return body(own) }
            var all: Set<[UInt8]> = Set(own)
            for case .bytes(let name) in answers.flatMap(\.elements) { all.insert(name) }
            body(all.sorted(by: SubscriberIndex.isBefore))
        }
    }

    /// `PUBSUB NUMPAT`, which counts a pattern once, however many members have it.
    func countPatterns(_ ticket: Ticket) {
        guard !others.isEmpty else {
            return ticket.send(output: .number(pubSub.subscribers.patterns.count), byteCount: 0)
        }
        names(of: .pattern, matching: Array("*".utf8), ticket) {
            ticket.send(.output(.number($0.count)))
        }
    }

    /// `PUBSUB NUMSUB`
    func countSubscribers(of names: [[UInt8]], _ topic: Topic, _ ticket: Ticket) {
        guard !others.isEmpty else { return answerCounts(of: names, topic, adding: [], ticket) }
        askOthers(.counts(topic, names), ticket) { [self] in
            answerCounts(of: names, topic, adding: $0.map(\.elements), ticket)
        }
    }

    /// - Parameter answers: The counts of each other member.
    private func answerCounts(
        of names: [[UInt8]], _ topic: Topic, adding answers: [[KVReply]], _ ticket: Ticket
    ) {
        let own: SubscriberIndex = pubSub.subscribers[topic]
        ticket.answer { writer, out in
            writer.beginArray(2 * names.count, to: &out)
            for (index, name) in names.enumerated() {
                var sum: Int64 = Int64(own[name].count)
                for answer in answers where index < answer.count {
                    if case .integer(let count) = answer[index] { sum &+= count }
                }
                writer.bulk(name, to: &out)
                writer.integer(sum, to: &out)
            }
        }
    }

    /// Answers another member.
    package func answer(_ question: ClientQuestion, _ reply: @escaping (KVReply?) -> Void) {
        switch question {
        case .list(let words): control.answer(words, kills: false, reply)
        case .names(let topic, let pattern):
            reply(.array(pubSub.names(of: topic, matching: pattern).map { .bytes($0) }))
        case .counts(let topic, let names):
            reply(.array(names.map { .number(pubSub.subscribers[topic][$0].count) }))
        }
    }

    private var others: [MemberID] {
        guard member.options.clientScope == .cluster,
            member.view.supports(StoreFeature.clusterWideClients.version)
        else { return [] }
        return (member.locate?() ?? []).filter { !$0.isDown && $0.id != member.status?.member }.map(
            \.id)
    }

    /// Calls `body` with the answers in the order of the members, unless it refuses the request.
    private func askOthers(
        _ question: ClientQuestion, _ ticket: Ticket, _ body: @escaping ([KVReply]) -> Void
    ) {
        let others: [MemberID] = others
        guard others.isEmpty || question.byteCount <= Self.maximumQuestionBytes else {
            return ticket.refuse(KVError.tooLarge(limit: Self.maximumQuestionBytes).text)
        }
        var answers: [KVReply?] = others.map { _ in nil }
        let pending: Countdown = Countdown { body(answers.compactMap(\.self)) }
        for (index, other) in others.enumerated() {
            guard let calls else { break }
            pending.enter()
            calls.ask(other, .clients(question)) {
                answers[index] = $0
                pending.leave()
            }
        }
        pending.leave()
    }
}
