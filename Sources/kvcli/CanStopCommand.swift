// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftJSON
import SwiftRaftPlatform

/// `kvcli member can-stop`: asks whether the cluster can spare a member now.
struct CanStopCommand: Equatable {
    private struct Answer {
        var id: Int?
        var canStop: Bool = false
        var isPermanent: Bool = false
        let reason: String
    }

    /// nil for the member at the endpoint.
    let member: UInt16?
    /// How long to keep asking while the answer is no.
    let wait: Duration

    static let options: [String] = ["--wait"]

    init(_ words: ArraySlice<String>, _ values: [String: String]) throws(Complaint) {
        member = words.first.flatMap { UInt16($0) }
        guard words.isEmpty || words.count == 1 && member ?? 0 > 0 else {
            throw Arguments.usage("usage: member can-stop [ID] [--wait SECONDS]")
        }
        wait = .seconds(try Arguments.number("--wait", in: values, 0...1e6, 0))
    }

    func run(_ arguments: Arguments) async throws(Complaint) -> ExitCode {
        guard member != nil || arguments.endpoints.count == 1 else {
            throw Arguments.usage("with several endpoints, member can-stop needs the member's ID")
        }
        let deadline: ContinuousClock.Instant = .now + wait
        var shown: String?
        while true {
            let answer: Answer = try await ask(arguments)
            if answer.canStop || answer.isPermanent || .now >= deadline || Task.isCancelled {
                Console.show(text(of: answer, arguments.format))
                return answer.canStop ? .success : .conditionFailed
            }
            if answer.reason != shown { Console.complain("waiting: \(answer.reason)") }
            shown = answer.reason
            try? await Task.sleep(for: .milliseconds(500))
        }
    }

    private func ask(_ arguments: Arguments) async throws(Complaint) -> Answer {
        let request: [String] = ["KV.MEMBER", "CANSTOP"] + (member.map { ["\($0)"] } ?? [])
        var client: KVClient?
        let reply: Result<Value, ClientError>
        do throws(ClientError) {
            let opened: KVClient = try arguments.makeClient()
            client = opened
            reply = .success(try await opened.call(request.map(\.word)))
        } catch {
            reply = .failure(error)
        }
        await client?.close()
        switch reply {
        case .success(let value):
            let fields: ReplyFields = ReplyFields(value)
            let reason: String = fields.text("reason")
            guard !reason.isEmpty else {
                throw Complaint("unexpected reply to KV.MEMBER. Is the server kvd?", .failure)
            }
            return Answer(
                id: fields.number("id"), canStop: fields.number("can_stop") == 1,
                isPermanent: fields.number("permanent") == 1, reason: reason)
        case .failure(.notExecuted(_, let message)):
            return Answer(id: member.map(Int.init), reason: "the member cannot tell: \(message)")
        case .failure(.cannotConnect(let endpoint, let reason)) where wait > .zero:
            return Answer(
                id: member.map(Int.init), reason: "cannot connect to \(endpoint): \(reason)")
        case .failure(.timeout):
            return Answer(id: member.map(Int.init), reason: "the member does not answer in time")
        case .failure(.server(let message)) where message.hasPrefix("ERR there is no member"):
            throw Complaint("\(message.dropFirst(4)). See: kvcli member list", .notFound)
        case .failure(.server(let message)) where message.hasPrefix("ERR unknown subcommand"):
            throw Complaint(
                "this member runs a release before 0.4.0. Ask an upgraded member, or use: kvcli endpoint health",
                .failure)
        case .failure(let error): throw Complaint(error, endpointCount: arguments.endpoints.count)
        }
    }

    private func text(of answer: Answer, _ format: Arguments.Format) -> String {
        guard format != .json else {
            let object: JSON = [
                "id": .integer(answer.id), "canStop": .bool(answer.canStop),
                "permanent": .bool(answer.isPermanent), "reason": .string(answer.reason),
            ]
            return object.outputLine
        }
        let subject: String = answer.id.map { "member \($0)" } ?? "the member"
        return "\(subject) \(answer.canStop ? "can" : "cannot") stop now: \(answer.reason)\n"
            .escapingControls
    }
}
