// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import RESP

/// Runs ``ClientRequest``s. It owns the surveys that front ends have yet to answer, and the end of `CLIENT PAUSE`.
package final class ClientControl {
    /// When the pause ends, in milliseconds; never if there is none.
    private(set) var pauseEnd = UInt64.max

    private let member: MemberState
    private let clients: ClientTable
    private var surveys = RoundQueue<PendingSurvey>()

    /// A survey with the results that have arrived.
    private struct PendingSurvey {
        let completion: ([SurveyedClient]) -> Void
        var missingFrontEnds: Int
        var matches: [SurveyedClient] = []
    }

    init(_ member: MemberState, _ clients: ClientTable) {
        self.member = member
        self.clients = clients
    }

    func start(_ request: ClientRequest, _ ticket: Ticket) {
        switch request {
        case .survey(let survey):
            run(survey) { Self.answer(survey.action, with: $0, ticket) }
        case .pause(_, milliseconds: 0) where member.view.pause == nil: ticket.answerOK()
        case .pause(let pause, let milliseconds):
            // A second pause can only lengthen the first, or suspend more commands.
            pauseEnd = max(member.view.pause == nil ? 0 : pauseEnd, member.now + milliseconds)
            if member.view.pause != .all { member.changeView { $0.pause = pause } }
            ticket.answerOK()
        case .unpause:
            endPause()
            ticket.answerOK()
        }
    }

    /// Finds the lines of `CLIENT LIST` for this member.
    func list(_ survey: ClientSurvey, completion: @escaping (String) -> Void) {
        run(survey) { completion(Self.lines(of: $0)) }
    }

    /// Runs another member's `CLIENT LIST` or `CLIENT KILL`.
    package func answer(_ words: [[UInt8]], kills: Bool, _ reply: @escaping (KVReply?) -> Void) {
        let filter: ClientFilter? = RequestArguments.with(words) {
            try? ClientFilter($0, forKill: kills, users: member.view.users)
        }
        guard let filter else { return reply(nil) }
        run(ClientSurvey(action: kills ? .kill : .list, filter: filter, caller: 0)) {
            reply(kills ? .number($0.count) : .bytes(Array(Self.lines(of: $0).utf8)))
        }
    }

    private func run(_ survey: ClientSurvey, completion: @escaping ([SurveyedClient]) -> Void) {
        clients.broadcast(.survey(number: surveys.nextNumber, survey))
        surveys.append(
            PendingSurvey(completion: completion, missingFrontEnds: clients.frontEndCount))
    }

    /// Takes one front end's result of a survey, and replies once it has all results.
    func add(_ matches: [SurveyedClient], toSurvey number: UInt64) {
        surveys[number]?.matches += matches
        surveys[number]?.missingFrontEnds -= 1
        guard surveys[number]?.missingFrontEnds == 0, let survey = surveys.take(number) else {
            return
        }
        survey.completion(survey.matches)
    }

    private static func lines(of matches: [SurveyedClient]) -> String {
        matches.sorted { $0.id < $1.id }.map(\.line).joined()
    }

    private static func answer(
        _ action: ClientSurvey.Action, with matches: [SurveyedClient], _ ticket: Ticket
    ) {
        switch action {
        case .list:
            let text: String = lines(of: matches)
            ticket.answer(byteCount: text.utf8.count) { $0.verbatim(text, to: &$1) }
        case .kill, .unblock: ticket.answer { $0.integer(Int64(matches.count), to: &$1) }
        case .killAddress:
            guard !matches.isEmpty else { return ticket.refuse("ERR No such client") }
            ticket.answer { $0.ok(to: &$1) }
        }
    }

    @inline(__always)
    func endPauseIfDue() { if member.now >= pauseEnd { endPause() } }

    private func endPause() {
        pauseEnd = .max
        if member.view.pause != nil { member.changeView { $0.pause = nil } }
    }
}
