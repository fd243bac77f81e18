// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftJSON
import SwiftRaftPlatform

/// Runs commands and prints what comes of them.
struct Runner {
    private let arguments: Arguments
    private let client: KVClient
    private let style: ReplyFormatter.Style

    /// Connects when the first command is run.
    /// - Parameter protection: How writes are kept from taking effect twice when they are sent twice.
    init(
        _ arguments: Arguments, _ protection: KVClient.Options.WriteProtection
    ) throws(Complaint) {
        self.arguments = arguments
        do throws(ClientError) {
            client = try KVClient(
                endpoints: arguments.endpoints,
                options: arguments.clientOptions(protection, database: arguments.database))
        } catch {
            throw Complaint(error, endpointCount: arguments.endpoints.count)
        }
        let isAnnotated = FileDescriptor.standardOutput.isTerminal
        style = arguments.format == .json ? .json : isAnnotated ? .annotated : .raw
    }

    /// Where the next command goes.
    var endpoint: String { client.endpoint }

    /// Starts a sequence of commands on the runner's connection.
    func makeSequence() -> CommandSequence { CommandSequence(client) }

    /// Runs one command of the server and prints its reply.
    /// - Parameter line: Where the command stands in a script, to name it in an error.
    func run(
        command: [[UInt8]], in sequence: inout CommandSequence, line: Int? = nil
    ) async throws(Complaint) -> ExitCode {
        if !sequence.isInTransaction, Listener.isMeant(by: command) {
            var arguments = arguments
            arguments.take(sequence.login)
            try await Listener.print(command, sequence.database, arguments, style)
            return .success
        }
        switch await sequence.run([command]).first ?? .failure(.cancelled) {
        case .success(let reply):
            let isText = ReplyFormatter.isText(command) && style != .json
            let output = ReplyFormatter.format(reply, isText ? .text : style)
            try print(isText && style == .annotated ? output.text.escapingControls.word : output)
            return Self.code(of: reply, to: command)
        case .failure(.server(let message)) where style == .annotated:
            try print(ReplyFormatter.format(.error(message), style))
            return .failure
        case .failure(let error):
            let complaint = Complaint(error, endpointCount: arguments.endpoints.count)
            guard error.isAnswer else { throw complaint }
            Console.complain((line.map { "line \($0): " } ?? "") + complaint.message)
            return .failure
        }
    }

    /// Ends the session, if there is one.
    func close() async { await client.close() }

    /// Has another member lead, and prints which one does then.
    func moveLeader(to successor: String?) async throws(Complaint) -> ExitCode {
        let reply: Value = try await call(["KV.MOVELEADER"] + (successor.map { [$0] } ?? []))
        guard case .integer(let leader) = reply else {
            throw Complaint("unexpected reply to KV.MOVELEADER. Is the server kvd?", .failure)
        }
        let text =
            switch arguments.format {
            case .json: JSON.object([("leader", .integer(leader))]).outputLine
            case .simple, .table: "member \(leader) is the leader\n"
            }
        try print(Array(text.utf8))
        return .success
    }

    /// Asks for the members, or has them changed, and prints what has come of it.
    func run(_ command: MemberCommand) async throws(Complaint) -> ExitCode {
        let reply: Value = try await call(command.request)
        guard let text = command.render(reply, arguments.format) else {
            throw Complaint("unexpected reply to KV.MEMBER. Is the server kvd?", .failure)
        }
        try print(text.escapingControls.word)
        return .success
    }

    /// All endpoints there are: if only one was given, it knows the others.
    func everybody() async -> [String] {
        guard arguments.endpoints.count == 1,
            let members = try? await client.call("KV.MEMBER", "LIST")
        else { return arguments.endpoints }
        let others = members.clientAddresses
        return others.isEmpty ? arguments.endpoints : others
    }

    /// Asks every endpoint and prints the answers.
    func run(endpointCommand command: EndpointCommand) async throws(Complaint) -> ExitCode {
        let reports = await EndpointReport.askAll(
            await everybody(), for: command, arguments)
        try print(command.render(reports, arguments.format).escapingControls.word)
        for text in command.complaints(about: reports) {
            Console.complain(text)
        }
        return command.exitCode(for: reports)
    }

    /// Whether a reply says that a value asked for is not there, or that a condition did not hold.
    static func code(of reply: Value, to command: [[UInt8]]) -> ExitCode {
        let words = command.map { String(decoding: $0.prefix(16), as: UTF8.self).uppercased() }
        switch (words.first, reply) {
        case ("GET", .null), ("GETDEL", .null), ("GETEX", .null), ("RANDOMKEY", .null),
            ("JSON.GET", .null):
            return .notFound
        case ("SET", .null):
            return words.dropFirst(3).contains("GET") ? .success : .conditionFailed
        case ("SETNX", .integer(0)), ("MSETNX", .integer(0)), ("JSON.SET", .null):
            return .conditionFailed
        default: return .success
        }
    }

    private func call(_ command: [String]) async throws(Complaint) -> Value {
        do throws(ClientError) { return try await client.call(command.map(\.word)) } catch {
            throw Complaint(error, endpointCount: arguments.endpoints.count)
        }
    }

    private func print(_ bytes: [UInt8]) throws(Complaint) {
        guard Console.write(bytes, to: .standardOutput) else {
            var complaint = Complaint("cannot write to standard output", .inputOutput)
            complaint.isAfterExecution = true
            throw complaint
        }
    }
}
