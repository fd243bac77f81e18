// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Validates the commands with which operators manage members, leadership and snapshots. It owns nothing.
package enum MemberCommands {
    /// `KV.MEMBER LIST | ADD address [LEARNER] | REMOVE id | PROMOTE id | DEMOTE id | MOVE id address | CANSTOP [id] | RELAY id …`
    static func member(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let count = arguments.count
        let word = arguments.string(at: 1).lowercased()
        switch word {
        case "list" where count == 2: return connection.ask(.listMembers)
        case "add" where count == 3, "add" where count == 4 && arguments.matches(3, "LEARNER"):
            let address = arguments.string(at: 2)
            guard isAddress(address) else {
                return connection.refuse(ErrorText.memberAddress(arguments, 2))
            }
            return connection.ask(.changeMembers([.add(address: address, isLearner: count == 4)]))
        case "move" where count == 4, "remove" where count == 3, "promote" where count == 3,
            "demote" where count == 3:
            guard let id = arguments.unsigned(at: 2).flatMap({ MemberID($0) }) else {
                return connection.refuse(ErrorText.memberID(arguments, 2))
            }
            if word == "move", !isAddress(arguments.string(at: 3)) {
                return connection.refuse(ErrorText.memberAddress(arguments, 3))
            }
            let change: MembershipChange =
                switch word {
                case "move": .move(id, to: arguments.string(at: 3))
                case "remove": .remove(id)
                case "promote": .promote(id)
                case _: .demote(id)
                }
            return connection.ask(.changeMembers([change]))
        case "canstop" where count == 2: return connection.ask(.canStop(nil))
        case "canstop" where count == 3, "relay" where count > 3:
            guard let id = arguments.unsigned(at: 2).flatMap({ MemberID($0) }) else {
                return connection.refuse(ErrorText.memberID(arguments, 2))
            }
            guard word == "relay" else { return connection.ask(.canStop(id)) }
            return RequestArguments.with(arguments.all(from: 3)) {
                relay($0, to: id, on: connection)
            }
        case "list", "add", "move", "remove", "promote", "demote", "canstop", "relay":
            return connection.refuse(ErrorText.wrongArity("kv.member"))
        case _: return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "KV.MEMBER"))
        }
    }

    /// The user needs the permission for the relayed command too.
    private static func relay(
        _ arguments: RequestArguments, to node: MemberID, on connection: Connection
    ) -> Step {
        func begins(_ words: String..., thenNumber: Bool) -> Bool {
            arguments.count == words.count + (thenNumber ? 1 : 0)
                && words.enumerated().allSatisfy { arguments.string(at: $0).uppercased() == $1 }
                && (!thenNumber || arguments.unsigned(at: words.count) != nil)
        }
        let question: RelayedQuestion
        if begins("SLOWLOG", "GET", thenNumber: true) {
            question = .slowLog(count: Int(clamping: arguments.unsigned(at: 2) ?? 0))
        } else if begins("CLIENT", "LIST", thenNumber: false)
            || begins("CLIENT", "KILL", "ID", thenNumber: true)
        {
            question = .clients(arguments.all(from: 0), kills: arguments.count > 2)
        } else {
            return connection.refuse(
                "ERR only SLOWLOG GET count, CLIENT LIST and CLIENT KILL ID id can be relayed")
        }
        if connection.login.isRestricted,
            let command = unsafe connection.context.commands.find(arguments[0]),
            let refusal = AccessControl.check(command.id, arguments, on: connection)
        {
            return refusal
        }
        return connection.ask(.relay(question, to: node))
    }

    /// `KV.MOVELEADER [id]`
    static func moveLeader(
        _ id: CommandID, _ arguments: RequestArguments, on connection: Connection
    ) -> Step {
        guard arguments.count <= 2 else { return connection.refuse(.wrongArity(id)) }
        guard arguments.count == 2 else { return connection.ask(.transferLeadership(to: nil)) }
        guard let successor = arguments.unsigned(at: 1).flatMap({ MemberID($0) }) else {
            return connection.refuse(ErrorText.memberID(arguments, 1))
        }
        return connection.ask(.transferLeadership(to: successor))
    }

    /// A member serves backups even without a majority. The client may have logged in before the member had read its users.
    private static func mayBackUp(_ connection: Connection) -> Bool {
        let view: MemberView = connection.context.view
        return view.diversion == nil && view.hasReplayedLog
            && connection.login.isStillValid(in: view)
    }

    /// True for the commands by which a stale backup finds the groups of a node that does not serve yet.
    @inline(never)
    static func preparesBackup(_ arguments: RequestArguments, on connection: Connection) -> Bool {
        connection.routing != nil && mayBackUp(connection)
            && (arguments.matches(0, "KV.GROUP") && arguments.matches(1, "SELECT")
                || arguments.matches(0, "KV.MEMBER") && arguments.matches(1, "LIST"))
    }

    /// `KV.SNAPSHOT [SAVE | WAIT index | READ index offset count]`
    static func snapshot(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let view = connection.context.view
        guard view.isServing || mayBackUp(connection) else {
            return connection.refuse(view.unavailableError)
        }
        guard arguments.count > 1 else { return connection.ask(.takeSnapshot) }
        if arguments.matches(1, "SAVE") {
            guard arguments.count == 2 else {
                return connection.refuse(ErrorText.wrongArity("kv.snapshot|save"))
            }
            guard connection.replies.isSettled else { return .wait }
            return connection.ask(
                .operations(.saveForDownload(isStale: connection.consistency == .stale)))
        }
        if arguments.matches(1, "WAIT") {
            guard arguments.count == 3 else {
                return connection.refuse(ErrorText.wrongArity("kv.snapshot|wait"))
            }
            guard let index = arguments.unsigned(at: 2) else {
                return connection.refuse(.notAnInteger)
            }
            return connection.ask(.operations(.awaitSnapshot(index: index)))
        }
        guard arguments.matches(1, "READ") else {
            return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "KV.SNAPSHOT"))
        }
        guard arguments.count == 5 else {
            return connection.refuse(ErrorText.wrongArity("kv.snapshot|read"))
        }
        guard let index = arguments.unsigned(at: 2), let offset = arguments.integer(at: 3),
            let count = arguments.integer(at: 4), offset >= 0
        else { return connection.refuse(.notAnInteger) }
        // A part fits into the memory that every connection is assured of.
        let limit = connection.context.options.assuredBytes
        guard 1...Int64(limit) ~= count else {
            return connection.refuse(ErrorText.snapshotPartLength(count, limit: limit))
        }
        if let routing = connection.routing, routing.selectedGroup == nil {
            return connection.ask(.readBackup(offset: Int(offset), count: Int(count)))
        }
        return connection.ask(
            .readSnapshot(LogIndex(index), offset: Int(offset), count: Int(count)))
    }

    /// `KV.SCRUB [STATUS]`
    static func scrub(_ arguments: RequestArguments, on connection: Connection) -> Step {
        guard arguments.count > 1 else { return connection.ask(.startScrub) }
        guard arguments.count == 2, arguments.matches(1, "STATUS") else {
            return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "KV.SCRUB"))
        }
        return connection.ask(.scrubStatus)
    }

    static func clock(_ arguments: RequestArguments, on connection: Connection) -> Step {
        if arguments.matches(1, "STATUS") { return connection.ask(.clockStatus) }
        if arguments.matches(1, "CORRECT") { return connection.ask(.correctClock) }
        return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "KV.CLOCK"))
    }

    /// True for `HOST:PORT` with a plausible host.
    package static func isAddress(_ text: String) -> Bool {
        guard text.utf8.count <= 255, let colon = text.lastIndex(of: ":"), colon > text.startIndex
        else { return false }
        var host = text[..<colon]
        if host.first == "[", host.last == "]" { host = host.dropFirst().dropLast() }
        // Addresses are compared as text, so a port has only one spelling.
        let port = text[colon...].dropFirst()
        return !host.isEmpty && UInt16(port).map { $0 > 0 && "\($0)" == port } ?? false
            && host.allSatisfy {
                $0.isASCII && ($0.isLetter || $0.isNumber || ".-_:%".contains($0))
            }
    }
}
