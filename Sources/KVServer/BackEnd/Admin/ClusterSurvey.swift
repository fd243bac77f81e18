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
        case .list(let words):
            let filter: ClientFilter? = RequestArguments.with(words) {
                try? ClientFilter($0, forKill: false, users: member.view.users)
            }
            guard let filter else { return reply(nil) }
            control.list(ClientSurvey(action: .list, filter: filter, caller: 0)) {
                reply(.bytes(Array($0.utf8)))
            }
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
            pending.enter()
            ask(other, question, until: member.now + Self.timeout, attempts: 2) {
                answers[index] = $0
                pending.leave()
            }
        }
        pending.leave()
    }

    /// The first message to a member that has restarted is lost, because it resets the channel. So there are two attempts.
    private func ask(
        _ other: MemberID, _ question: ClientQuestion, until deadline: UInt64, attempts: Int,
        _ body: @escaping (KVReply?) -> Void
    ) {
        guard let calls, attempts > 0, member.now < deadline else { return body(nil) }
        calls.ask(.clients(question), of: .directory, on: other, timeout: deadline - member.now) {
            [weak self] answer in
            guard answer == nil, let self else { return body(answer) }
            ask(other, question, until: deadline, attempts: attempts - 1, body)
        }
    }
}
