// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Answers `CLIENT LIST` and `PUBSUB`, and asks the other members for their part if the scope is the cluster.
///
/// It bypasses the log, so it also works on a standby and without a leader. A member that does not answer is left out.
final class ClusterSurvey {
    /// nil if the process has no channels to other members.
    weak var calls: GroupCalls?

    private let member: MemberState
    private let pubSub: PubSub
    private let control: ClientControl

    /// In milliseconds.
    private static var timeout: UInt64 { 1000 }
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
        askOthers(.names(topic, pattern: pattern), ticket) { [pubSub] answers in
            let own: [[UInt8]] = pubSub.subscribers[topic].names(matching: pattern)
            guard !answers.isEmpty else { return body(own) }
            var all: Set<[UInt8]> = Set(own)
            for case .bytes(let name) in answers.flatMap(\.elements) { all.insert(name) }
            body(all.sorted(by: SubscriberIndex.isBefore))
        }
    }

    /// `PUBSUB NUMPAT`, which counts a pattern once, however many members have it.
    func countPatterns(_ ticket: Ticket) {
        guard !others.isEmpty else {
            return ticket.send(.output(.number(pubSub.subscribers.patterns.count)))
        }
        names(of: .pattern, matching: Array("*".utf8), ticket) {
            ticket.send(.output(.number($0.count)))
        }
    }

    /// `PUBSUB NUMSUB`
    func countSubscribers(of names: [[UInt8]], _ topic: Topic, _ ticket: Ticket) {
        askOthers(.counts(topic, names), ticket) { [pubSub] answers in
            var sums: [Int64] = names.map { Int64(pubSub.subscribers[topic][$0].count) }
            for answer in answers {
                for case (let index, .integer(let count)) in zip(names.indices, answer.elements) {
                    sums[index] &+= count
                }
            }
            let pairs: [KVReply] = zip(names, sums).flatMap { [KVReply.bytes($0), .integer($1)] }
            ticket.answer { $0.append(.array(pairs), to: &$1) }
        }
    }

    /// Answers another member.
    func answer(_ question: ClientQuestion, _ reply: @escaping (KVReply?) -> Void) {
        switch question {
        case .list(let words): control.answer(words, kills: false, reply)
        case .names(let topic, let pattern):
            reply(.array(pubSub.subscribers[topic].names(matching: pattern).map { .bytes($0) }))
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
            calls.askAgainIfLost(
                .clients(question), of: .directory, on: other, timeout: Self.timeout
            ) {
                answers[index] = $0
                pending.leave()
            }
        }
        pending.leave()
    }
}
