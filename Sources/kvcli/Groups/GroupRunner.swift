// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftJSON
import SwiftRaftPlatform

/// Runs a ``GroupCommand``: shows the plan of a change, and follows it until it is done.
struct GroupRunner: Sendable {
    private let arguments: Arguments
    private let client: KVClient

    private static let pollInterval = Duration.milliseconds(250)
    /// How long the cluster may be unreachable before the wait is given up.
    private static let contactTimeout = Duration.seconds(60)
    private static let advice = """
        To follow it: kvcli group status
        To cancel it: kvcli rebalance --cancel

        """

    init(_ arguments: Arguments) throws(Complaint) {
        self.arguments = arguments
        do throws(ClientError) { client = try arguments.makeClient() } catch {
            throw Complaint(error, endpointCount: arguments.endpoints.count)
        }
    }

    func run(_ command: GroupCommand) async throws(Complaint) -> ExitCode {
        switch command {
        case .list:
            try Console.showResult(try await ask("LIST", GroupList.init).render(arguments.format))
        case .status:
            try Console.showResult(
                try await ask("STATUS", PlanStatus.init).render(arguments.format))
        case .repair(let group, let data, let flags):
            let repair: GroupRepairCommand = GroupRepairCommand(
                group: group, data: data, flags: flags, arguments: arguments)
            return try await follow(repairOf: group, by: try repair.run(), flags)
        case .change(let change, let replicas, let flags):
            let request = change.request + (replicas.map { ["REPLICAS", "\($0)"] } ?? [])
            if replicas == 1 {
                Console.show(
                    "Warning: with one replica, the loss of a node loses its groups' keys.\n",
                    to: .standardError)
            }
            let steps =
                flags.isDryRun
                ? try parse(await call(request + ["DRYRUN"]), Self.steps)
                : try await submit(request, isConfirmed: flags.isConfirmed)
            return try await follow(change, steps, flags)
        }
        return .success
    }

    // MARK: Changing the plan

    /// - Returns: The steps of the new plan.
    private func submit(_ request: [String], isConfirmed: Bool) async throws(Complaint) -> [String]
    {
        let result = await call(request)
        guard case .failure(.server(let message)) = result, message.hasPrefix("CONFIRM ") else {
            return try parse(result, Self.steps)
        }
        let steps = try parse(await call(request + ["DRYRUN"]), Self.steps)
        Console.show(Self.warning(message), to: .standardError)
        if !isConfirmed {
            let action: String =
                message.hasPrefix("CONFIRM sharding") ? "Shard the cluster" : "Go on"
            try StandardInput.confirm(
                "This will:\n\(PlanStatus.text(of: steps))\(action)?",
                orAddYes: "to \(action.lowercased())")
        }
        return try parse(await call(request + ["CONFIRM"]), Self.steps)
    }

    /// The server's request for confirmation, as a paragraph and a list.
    static func warning(_ message: String) -> String {
        var text = message.dropFirst("CONFIRM ".count)
        if let end = text.firstRange(of: ". Repeat the command") { text = text[..<end.lowerBound] }
        let parts = text.split(separator: ": ", maxSplits: 1)
        let items = parts.dropFirst().flatMap { $0.split(separator: "; ") }.map { "- \($0)" }
        let head = "Warning: \(parts.first ?? "")\(items.isEmpty ? "." : ":")"
        return head.paragraph + PlanStatus.text(of: items) + "\n"
    }

    // MARK: Following the plan

    private func follow(
        _ change: GroupCommand.Change, _ steps: [String], _ flags: GroupCommand.Flags
    )
        async throws(Complaint) -> ExitCode
    {
        func report(isDone: Bool, _ text: String) throws(Complaint) {
            let json: JSON = [
                "steps": .array(steps.map { .string($0) }), "dryRun": .bool(flags.isDryRun),
                "done": .bool(isDone),
            ]
            try Console.showResult(arguments.format == .json ? json.outputLine : text)
        }
        if arguments.format != .json, !steps.isEmpty {
            try Console.showResult("Plan:\n" + PlanStatus.text(of: steps))
        }
        guard !flags.isDryRun, !steps.isEmpty else {
            let text =
                flags.isDryRun
                ? (steps.isEmpty ? "Nothing to move. " : "") + "Dry run: nothing was changed.\n"
                : Self.summary(of: change, hasSteps: false)
            try report(isDone: !flags.isDryRun, text)
            return .success
        }
        guard flags.waits else {
            try report(isDone: false, "The cluster is carrying out the plan.\n" + Self.advice)
            return .success
        }
        if change != .cancel {
            Console.show(
                "Ctrl-C only stops waiting. To cancel the plan: kvcli rebalance --cancel\n",
                to: .standardError)
        }
        guard
            let status = try await Interruption.endsOnly({
                await waitUntilDone(isCancel: change == .cancel)
            }).get()
        else {
            Console.show("The cluster goes on with the plan.\n" + Self.advice, to: .standardError)
            return .interrupted
        }
        let list = try await ask("LIST", GroupList.init)
        guard change.isVisible(in: list, status) else {
            throw Complaint("the plan was cancelled or replaced. See: kvcli group list", .failure)
        }
        let rest = status.isDone ? "" : "Still pending:\n" + PlanStatus.text(of: status.steps)
        try report(
            isDone: true,
            "\n" + list.render(arguments.format) + "\n" + Self.summary(of: change, hasSteps: true)
                + rest + status.warningText)
        return .success
    }

    /// Waits until the new groups serve. Other groups may still wait for the nodes that are down.
    private func follow(repairOf lost: Int, by groups: [Int], _ flags: GroupCommand.Flags)
        async throws(Complaint) -> ExitCode
    {
        let names: String =
            (groups.count == 1 ? "group " : "groups ")
            + groups.map { "\($0)" }.joined(separator: ", ")
        var text: String =
            flags.isDryRun
            ? "Dry run: nothing was changed.\n" : "Group \(lost) is being rebuilt as \(names).\n"
        let waits: Bool = flags.waits && !flags.isDryRun
        if waits {
            Console.show(
                text + "Ctrl-C only stops waiting. If it does not finish, see the nodes' logs.\n",
                to: .standardError)
            let failure: @Sendable (PlanStatus) -> String? = { status in
                status.warnings.first { text in
                    groups.contains { text.hasPrefix("the repair has failed for group \($0):") }
                }
            }
            let hasEnded: @Sendable (PlanStatus) -> Bool = {
                Set($0.nodes.flatMap(\.leads)).isSuperset(of: groups) || failure($0) != nil
            }
            guard
                let status = try await Interruption.endsOnly({ await waitUntilDone(or: hasEnded) })
                    .get()
            else { return .interrupted }
            if let message = failure(status) { throw Complaint(message, .failure) }
            text =
                "\n" + (try await ask("LIST", GroupList.init)).render(arguments.format)
                + "\nGroup \(lost) was rebuilt as \(names).\n"
        }
        let json: JSON = [
            "groups": .integers(groups), "dryRun": .bool(flags.isDryRun), "done": .bool(waits),
        ]
        try Console.showResult(arguments.format == .json ? json.outputLine : text)
        return .success
    }

    private static func summary(of change: GroupCommand.Change, hasSteps: Bool) -> String {
        switch change {
        case .add, .remove, .move, .moveDatabase, .rebalance:
            hasSteps ? "Done.\n" : "Nothing to move.\n"
        case .cancel: "The plan is cancelled. What has moved stays where it is.\n"
        case .drain(let node):
            "Node \(node) is drained. To remove it: kvcli member remove \(node)\n"
        case .undrain(let node):
            "Node \(node) takes replicas again. To give it some: kvcli rebalance\n"
        }
    }

    /// - Returns: The last status; nil if the task was cancelled.
    private func waitUntilDone(
        isCancel: Bool = false, or isEnough: @Sendable (PlanStatus) -> Bool = { _ in false }
    ) async -> Result<PlanStatus?, Complaint> {
        let isTerminal = FileDescriptor.standardError.isTerminal
        let erase = isTerminal ? "\r".padded(to: 80) + "\r" : ""
        defer { Console.write(erase, to: .standardError) }
        let start = ContinuousClock.now
        var (progress, lastContact) = (PlanProgress(isCancel: isCancel), start)
        var shown = (line: "", at: start)
        while !Task.isCancelled {
            let result = await call(["STATUS"])
            let now = ContinuousClock.now
            do throws(Complaint) {
                let status = try parse(result, PlanStatus.init)
                lastContact = now
                switch isEnough(status) ? .done : progress.record(status, at: now - start) {
                case .done: return .success(status)
                case .stalled:
                    Console.write(erase, to: .standardError)
                    Console.complain(
                        "no progress for \(PlanProgress.stallSeconds) s; still waiting. See: kvcli group status"
                    )
                    Console.show(status.warningText, to: .standardError)
                case .waiting: break
                }
                // A log gets a line at most every two seconds.
                if isTerminal || status.progress != shown.line && now - shown.at >= .seconds(2) {
                    shown = (status.progress, now)
                    Console.write(erase + shown.line + (isTerminal ? "" : "\n"), to: .standardError)
                }
            } catch {
                if !Task.isCancelled, result.isAnswer || now - lastContact > Self.contactTimeout {
                    let message =
                        "cannot follow the plan, which the cluster keeps: \(error.message)"
                    return .failure(Complaint(message, error.code))
                }
            }
            try? await Task.sleep(for: Self.pollInterval)
        }
        return .success(nil)
    }

    // MARK: Requests

    private func call(_ request: [String]) async -> CommandResult {
        do throws(ClientError) {
            return .success(try await client.call((["KV.GROUP"] + request).map(\.word)))
        } catch {
            return .failure(error)
        }
    }

    private func ask<Answer>(_ subcommand: String, _ read: (Value) -> Answer?)
        async throws(Complaint) -> Answer
    {
        try parse(await call([subcommand]), read)
    }

    private func parse<Answer>(_ result: CommandResult, _ read: (Value) -> Answer?)
        throws(Complaint) -> Answer
    {
        switch result {
        case .success(let reply):
            if let answer = read(reply) { return answer }
            throw Complaint("unexpected reply to KV.GROUP. Is the server kvd?", .failure)
        case .failure(.server(let message)) where message.hasPrefix("ERR unknown command"):
            throw Complaint("the server does not support sharding: upgrade kvd", .failure)
        case .failure(.server(let message)):
            let text = message.replacing("KV.GROUP LIST", with: "kvcli group list")
                .replacing("KV.MEMBER LIST", with: "kvcli member list")
            throw Complaint(.server(message: text), endpointCount: arguments.endpoints.count)
        case .failure(let error): throw Complaint(error, endpointCount: arguments.endpoints.count)
        }
    }

    private static func steps(_ reply: Value) -> [String]? { reply.elements?.compactMap(\.text) }
}
