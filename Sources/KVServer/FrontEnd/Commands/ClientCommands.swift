// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Handles `CLIENT`. It owns nothing.
enum ClientCommands {
    /// `CLIENT ID | INFO | LIST | GETNAME | SETNAME | SETINFO | NO-EVICT | NO-TOUCH | UNBLOCK | HELP`
    static func client(_ arguments: RequestArguments, on connection: Connection) -> Step {
        connection.info.view.noteDataCommand()
        let word = arguments.string(at: 1).lowercased()
        switch (word, arguments.count) {
        case ("help", _): return connection.answer(lines: help)
        case ("id", 2):
            let id = Int64(connection.info.id)
            return connection.answer { $0.integer(id, to: &$1) }
        case ("info", 2):
            let line = description(of: connection) + "\n"
            return connection.answer { $0.verbatim(line, to: &$1) }
        case ("list", 2): return connection.ask(.listClients)
        case ("getname", 2):
            let name = connection.info.name
            return connection.answer { writer, out in
                if name.isEmpty { writer.null(to: &out) } else { writer.bulk(name, to: &out) }
            }
        case ("setname", 3):
            guard let name = printableName(arguments, 2) else {
                return connection.refuse(ErrorText.clientName)
            }
            connection.info.name = name
            return connection.answerOK()
        case ("no-evict", 3), ("no-touch", 3):
            // They are accepted for compatibility, and change nothing.
            let isValid = arguments.matches(2, "ON") || arguments.matches(2, "OFF")
            return isValid ? connection.answerOK() : connection.refuse(.syntax)
        case ("setinfo", 4): return setInfo(arguments, on: connection)
        case ("unblock", 3...4): return unblock(arguments, on: connection)
        case _ where subcommands.contains(word):
            return connection.refuse(ErrorText.wrongArity("client|" + word))
        case _: return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "CLIENT"))
        }
    }

    /// A line of `CLIENT LIST`, with those fields of Redis that have a meaning here.
    static func description(of connection: Connection) -> String {
        let (info, now) = (connection.info, connection.context.now)
        let user = String(decoding: connection.login.user?.name ?? User.defaultName, as: UTF8.self)
        let subscriptions = connection.subscriptions
        let flags =
            (subscriptions.isActive ? "P" : "") + (connection.isBlocked ? "b" : "")
            + (connection.consistency == .linearizable ? "" : "r")
        let pendingBytes = connection.replies.pendingBytes
        return """
            id=\(info.id) addr=\(info.address) name=\(info.name) \
            age=\((now - info.connectedAt) / 1000) idle=\((now - info.lastActiveAt) / 1000) \
            flags=\(flags.isEmpty ? "N" : flags) db=\(connection.database) \
            sub=\(subscriptions.count(of: .channel)) psub=\(subscriptions.count(of: .pattern)) \
            ssub=0 multi=\(connection.transaction.queuedCount) \
            qbuf=\(connection.input.unread.count) obl=\(pendingBytes) oll=0 omem=\(pendingBytes) \
            owed=\(connection.replies.owedCount) cmd=\(info.lastCommand?.name ?? "NULL") \
            user=\(user) redir=-1 resp=\(connection.version.rawValue) \
            lib-name=\(info.libraryName) lib-ver=\(info.libraryVersion)
            """
    }

    /// An argument that can be shown in a list of clients; nil if it is long, or has spaces or control characters.
    static func printableName(_ arguments: RequestArguments, _ index: Int) -> String? {
        let isPrintable = unsafe arguments[index].allSatisfy { $0 > 0x20 && $0 < 0x7F }
        guard isPrintable, unsafe arguments[index].count <= 1024 else { return nil }
        return arguments.string(at: index)
    }

    private static func setInfo(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let isName = arguments.matches(2, "LIB-NAME")
        guard isName || arguments.matches(2, "LIB-VER") else {
            return connection.refuse(ErrorText.unrecognizedOption(arguments, 2))
        }
        guard let value = printableName(arguments, 3) else {
            let what = isName ? "lib-name" : "lib-ver"
            return connection.refuse(
                "ERR \(what) cannot contain spaces, newlines or special characters.")
        }
        if isName {
            connection.info.libraryName = value
        } else {
            connection.info.libraryVersion = value
        }
        return connection.answerOK()
    }

    /// `CLIENT UNBLOCK id [TIMEOUT | ERROR]`
    private static func unblock(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let isError = arguments.count == 4 && arguments.matches(3, "ERROR")
        guard arguments.count == 3 || isError || arguments.matches(3, "TIMEOUT") else {
            return connection.refuse("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
        }
        guard let id = arguments.unsigned(at: 2) else { return connection.refuse(.notAnInteger) }
        return connection.ask(.unblock(clientID: id, withError: isError))
    }

    private static let subcommands = [
        "id", "info", "list", "getname", "setname", "setinfo", "no-evict", "no-touch", "unblock",
    ]

    private static let help = [
        "CLIENT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
        "GETNAME", "    Return the name of the current connection.",
        "ID", "    Return the ID of the current connection.",
        "INFO", "    Return information about the current client connection.",
        "LIST", "    Return information about client connections.",
        "SETINFO (LIB-NAME|LIB-VER) <value>",
        "    Set the name or version of the client library.",
        "SETNAME <name>", "    Assign the name <name> to the current connection.",
        "UNBLOCK <clientid> [TIMEOUT|ERROR]",
        "    Unblock the specified blocked client.",
        "HELP", "    Prints this help.",
    ]
}
