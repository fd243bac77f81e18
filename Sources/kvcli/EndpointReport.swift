// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftPlatform

/// What one member said about itself; nil is what it did not say.
struct EndpointReport {
    let endpoint: String
    /// Why nothing else is known.
    var failure: ClientError?
    var answersPing = false
    /// Whether it has refused a command with `LOADING`.
    var isLoading = false
    var milliseconds: Int?
    var keys: Int64?
    var version: String?
    /// The fields of `INFO raft`.
    var raft: [String: String] = [:]
    var hash: (appliedIndex: Int64, text: String)?
    /// In a sharded cluster, the hashes of the node's replicas of data groups. `hash` is then the directory's.
    var groupHashes: [(group: Int, appliedIndex: Int64, text: String)] = []
    var hashError: String?

    /// Whether it answers, knows a leader, and is not halted.
    var isHealthy: Bool {
        answersPing && leader != nil && !isLoading && startingGroupCount == 0
            && HaltedReplica.all(in: self).isEmpty && reportedProblem == nil
            && startupProblem == nil
    }

    /// What the member itself finds wrong, such as a missing link.
    private var reportedProblem: String? { raft["raft_problem"].flatMap { $0.isEmpty ? nil : $0 } }

    private var startupProblem: String? { raft["raft_starting"].flatMap { $0.isEmpty ? nil : $0 } }

    /// The members that this one knows to be degraded.
    var degradedMembers: [(id: String, cause: Substring)] {
        raft["raft_degraded", default: ""].split(separator: " ").compactMap { (item: Substring) in
            let parts: [Substring] = item.split(separator: ":")
            return parts.count == 2 ? (String(parts[0]), parts[1]) : nil
        }
    }

    /// The replicas of data groups that have yet to catch up after the node's start.
    private var startingGroupCount: Int64 { number("raft_groups_starting") ?? 0 }

    /// The leader's id; 0 stands for none.
    var leader: Int64? { number("raft_leader_id").flatMap { $0 == 0 ? nil : $0 } }

    /// Whether a connection came about.
    var isReachable: Bool {
        if case .cannotConnect = failure { false } else { true }
    }

    /// What is wrong, or nil if nothing is; `named`: says at which endpoint.
    func problem(named: Bool) -> String? {
        let text: String
        switch failure {
        case .cannotConnect(_, let reason): text = "cannot connect: \(reason)"
        case .timeout(_, let milliseconds): text = "no reply within \(milliseconds) ms"
        case .connectionLost(_, let reason): text = "connection lost: \(reason)"
        case .protocolError(_, let reason): text = "not a Redis protocol reply: \(reason)"
        case .server, .notExecuted, .outcomeUnknown, .replyGone, .cancelled:
            text = failure?.description ?? ""
        case nil:
            if !answersPing {
                text = "PING was refused"
            } else if raft.isEmpty {
                text = "not a kvd member: INFO has no raft section"
            } else if let halt = HaltedReplica.all(in: self).first {
                text = "halted before \(halt.subject)"
            } else if let reportedProblem {
                text = reportedProblem
            } else if leader == nil {
                text = "no leader"
            } else if isLoading {
                text = "still loading its data"
            } else if startingGroupCount > 0 {
                text = "replicas are catching up"
            } else if let startupProblem {
                text = startupProblem
            } else {
                return nil
            }
        }
        return named ? "\(endpoint): \(text)" : text
    }

    func number(_ field: String) -> Int64? { raft[field].flatMap { Int64($0) } }

    init(endpoint: String) {
        self.endpoint = endpoint
    }

    /// Asks one member; `READONLY` lets it answer from what it has even when there is no leader.
    init(
        asking endpoint: String, for command: EndpointCommand, _ arguments: Arguments
    ) async {
        self.init(endpoint: endpoint)
        var options = arguments.clientOptions(.none)
        options.consistency = .linearizable
        options.connectTimeout = arguments.timeout
        options.patience = arguments.timeout
        do throws(ClientError) {
            let client = try KVClient(endpoints: [endpoint], options: options)
            let start = SystemClock.monotonicNanoseconds()
            let pong = try await ask(client, [["PING"]])[0]
            // A member that is loading, or waiting for a majority, still answers INFO.
            if case .error(let message) = pong, !isLoading {
                throw ClientError.server(message: message)
            }
            answersPing = isLoading || pong == .simpleString("PONG")
            milliseconds = Int((SystemClock.monotonicNanoseconds() - start) / 1_000_000)
            let questions = [["READONLY"], ["INFO", "raft"]] + command.questions
            let answers = try await ask(client, questions)
            // Not everybody may ask.
            if case .error(let message) = answers[1] { throw ClientError.server(message: message) }
            raft = answers[1].infoFields
            read(Array(answers.dropFirst(2)), to: command)
            if command == .hash, hash != nil { try await askGroups(client) }
        } catch {
            failure = error
        }
    }

    /// Asks all members at once: one that hangs does not delay the others.
    static func askAll(
        _ endpoints: [String], for command: EndpointCommand, _ arguments: Arguments
    ) async -> [EndpointReport] {
        await withTaskGroup(of: (Int, EndpointReport).self) { group in
            for (index, endpoint) in endpoints.enumerated() {
                group.addTask {
                    let report = await EndpointReport(
                        asking: endpoint, for: command, arguments)
                    return (index, report)
                }
            }
            var reports = endpoints.map { EndpointReport(endpoint: $0) }
            for await (index, report) in group { reports[index] = report }
            return reports
        }
    }

    private mutating func askGroups(_ client: KVClient) async throws(ClientError) {
        guard raft["raft_sharded"] == "1" else { return }
        for group in try await DiskCheck.dataGroups(of: client) {
            let answers: [Value] = try await ask(
                client, [["KV.GROUP", "SELECT", "\(group)"], ["KV.HASH"]])
            if answers[0].errorText == nil, let (index, text) = Self.hash(in: answers[1]) {
                groupHashes.append((group, index, text))
            } else {
                hashError =
                    "group \(group): \(answers.compactMap(\.errorText).first ?? "unexpected reply")"
            }
        }
    }

    private static func hash(in reply: Value) -> (appliedIndex: Int64, text: String)? {
        guard let pair = reply.elements, pair.count == 2,
            let index = pair[0].integer ?? pair[0].text.flatMap({ Int64($0) }),
            let text = pair[1].text
        else { return nil }
        return (index, text)
    }

    /// The answers to questions, error replies among them.
    private mutating func ask(
        _ client: KVClient, _ questions: [[String]]
    ) async throws(ClientError) -> [Value] {
        var answers: [Value] = []
        for question in questions {
            do throws(ClientError) {
                answers.append(try await client.call(question.map(\.word)))
            } catch {
                if case .notExecuted(_, let message) = error, message.hasPrefix("LOADING") {
                    isLoading = true
                    answers.append(.error(message))
                    continue
                }
                guard case .server(let message) = error else { throw error }
                answers.append(.error(message))
            }
        }
        return answers
    }

    private mutating func read(_ answers: [Value], to command: EndpointCommand) {
        switch command {
        case .health: break
        case .status:
            keys = answers[0].integer
            let server = answers[1].infoFields
            version = server["kvd_version"] ?? server["redis_version"]
        case .hash:
            hash = Self.hash(in: answers[0])
            if hash == nil {
                hashError = answers[0].text ?? "KV.HASH gave an unexpected reply"
            }
        }
    }
}
