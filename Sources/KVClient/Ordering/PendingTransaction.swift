// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// A transaction that the client holds until `EXEC`, so that it can send it to any member.
///
/// `WATCH` is held as the revisions of the keys, which `KV.REVISION` checks inside the transaction.
struct PendingTransaction: Sendable {
    private struct Watch: Sendable {
        let database: Int
        let key: [UInt8]
        let revision: Int64
    }

    private var watches: [Watch] = []
    /// The commands since `MULTI`; nil before it.
    private(set) var commands: [Command]?
    /// Whether a command was refused or has failed, so that `EXEC` must abort.
    private var isAborted = false

    var isOpen: Bool { commands != nil }

    mutating func watch(_ key: [UInt8], in database: Int, at revision: Int64) {
        watches.append(Watch(database: database, key: key, revision: revision))
    }

    mutating func open() { commands = [] }

    /// Adds a command that the server has queued on the connection.
    mutating func record(_ command: Command) { commands?.append(command) }

    /// Queues commands, and asks the server whether it accepts them.
    /// - Returns: For each command `QUEUED`, or why it was refused.
    mutating func queue(
        _ added: [Command], with sender: CommandSender, timeout: Duration?
    ) async -> [CommandResult] {
        guard !added.isEmpty else { return [] }
        commands? += added
        let results: [CommandResult]
        do throws(ClientError) {
            let discard = Command(words: "DISCARD")
            results = try await sender.transaction(added, end: discard, timeout: timeout).queued
                .map { $0.result(from: sender.endpoint) }
        } catch {
            results = added.map { _ in .failure(error) }
        }
        if results.contains(where: { (try? $0.get()) == nil }) { isAborted = true }
        return results
    }

    /// Queues commands and executes the transaction.
    /// - Returns: The results of `added`, then that of `exec`.
    mutating func commit(
        _ added: [Command], by exec: Command, in database: Int, with sender: CommandSender,
        timeout: Duration?
    ) async -> [CommandResult] {
        if isAborted {
            let message = "EXECABORT Transaction discarded because of previous errors."
            return await queue(added, with: sender, timeout: timeout)
                + [.failure(.server(message: message))]
        }
        commands? += added
        let checks = checks(returningTo: database)
        do throws(ClientError) {
            let outcome = try await sender.transaction(
                checks + (commands ?? []), end: exec, timeout: timeout)
            let endpoint = sender.endpoint
            var end = outcome.end.elements.map { Value.array(Array($0.dropFirst(checks.count))) }
            // Commands that were accepted one by one can be refused together.
            let earlier = outcome.queued.dropLast(added.count).compactMap(\.errorReply)
            if let refusal = earlier.first(where: { $0.code == "CROSSSLOT" }) {
                end = .error("EXECABORT Transaction discarded because of: \(refusal.text)")
            }
            return (outcome.queued.suffix(added.count) + [end ?? outcome.end]).map {
                $0.result(from: endpoint)
            }
        } catch {
            return (0...added.count).map { _ in .failure(error) }
        }
    }

    /// The commands that make the transaction depend on the watched keys.
    private func checks(returningTo database: Int) -> [Command] {
        var checks: [Command] = []
        var selected = database
        for watch in watches {
            if watch.database != selected {
                checks.append(Command(words: "SELECT", "\(watch.database)"))
            }
            selected = watch.database
            checks.append(
                Command(words: "KV.REVISION") + [watch.key, Array("\(watch.revision)".utf8)])
        }
        if selected != database { checks.append(Command(words: "SELECT", "\(database)")) }
        return checks
    }
}
