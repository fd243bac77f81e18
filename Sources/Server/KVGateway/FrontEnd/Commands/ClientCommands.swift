// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Handles `CLIENT`. It owns nothing.
enum ClientCommands {
    /// `CLIENT subcommand [argument …]`
    static func client(_ arguments: RequestArguments, on connection: Connection) -> Step {
        connection.info.view.noteDataCommand()
        let word = arguments.keyword(at: 1)
        switch (word, arguments.count) {
        case ("help", 2): return connection.answer(encoded: help)
        case ("id", 2):
            let id = Int64(connection.info.id)
            return connection.answer { $0.integer(id, to: &$1) }
        case ("info", 2):
            let line = description(of: connection) + "\n"
            return connection.answer { $0.verbatim(line, to: &$1) }
        case ("list", _): return ClientAdminCommands.list(arguments, on: connection)
        case ("kill", 3...): return ClientAdminCommands.kill(arguments, on: connection)
        case ("pause", 3...4): return ClientAdminCommands.pause(arguments, on: connection)
        case ("unpause", 2): return ClientAdminCommands.unpause(arguments, on: connection)
        case ("reply", 3): return reply(arguments, on: connection)
        case ("tracking", 3...): return TrackingCommands.tracking(arguments, on: connection)
        case ("caching", 3): return TrackingCommands.caching(arguments, on: connection)
        case ("trackinginfo", 2): return TrackingCommands.describe(connection)
        case ("getredir", 2):
            let id = TrackingCommands.redirect(of: connection)
            return connection.answer { $0.integer(id, to: &$1) }
        case ("capa", 3...):
            // As in Valkey, unknown capabilities are ignored.
            if (2..<arguments.count).contains(where: { arguments.matches($0, "REDIRECT") }) {
                connection.info.acceptsRedirects = true
            }
            return connection.answerOK()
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
            let isOn = arguments.matches(2, "ON")
            guard isOn || arguments.matches(2, "OFF") else { return connection.refuse(.syntax) }
            if word == "no-evict" {
                connection.info.isNoEvict = isOn
            } else {
                connection.info.isNoTouch = isOn
            }
            return connection.answerOK()
        case ("setinfo", 4): return setInfo(arguments, on: connection)
        case ("unblock", 3...4): return unblock(arguments, on: connection)
        case _ where CommandDescription.named("client|" + word) != nil:
            return connection.refuse(ErrorText.wrongArity("client|" + word))
        case _: return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "CLIENT"))
        }
    }

    /// False for the subcommands whose effect must not begin before `EXEC`. `CLIENT` runs when it is queued.
    static func isAllowedInTransaction(_ arguments: RequestArguments) -> Bool {
        !["kill", "pause", "unpause", "reply", "tracking"].contains(
            arguments.keyword(at: 1))
    }

    /// The letters of the `flags` field of `CLIENT LIST`, in Redis' order.
    static func flags(of connection: Connection) -> String {
        let tracking = connection.modes.tracking
        let flags: [(letter: Character, isSet: Bool)] = [
            ("O", connection.calls.isMonitor),
            ("P", connection.subscriptions.isActive),
            ("x", connection.transaction.isQueuing),
            ("b", connection.isBlocked),
            ("t", tracking != nil),
            ("R", tracking?.isRedirectBroken == true),
            ("B", tracking?.settings.mode == .broadcast),
            ("c", connection.isClosing),
            ("U", connection.info.socket.localAddress.hasSuffix(":0")),
            ("r", connection.consistency != .linearizable),
            ("e", connection.info.isNoEvict),
            ("T", connection.info.isNoTouch),
        ]
        let letters = String(flags.filter(\.isSet).map(\.letter))
        return letters.isEmpty ? "N" : letters
    }

    /// A line of `CLIENT LIST`. `rbs` and `rbp` are 0, because a connection has no reply buffer of its own.
    static func description(of connection: Connection) -> String {
        let (info, now) = (connection.info, connection.context.now)
        let user = String(decoding: connection.login.user?.name ?? User.defaultName, as: UTF8.self)
        let subscriptions = connection.subscriptions
        let (socket, transaction) = (connection.socket, connection.transaction)
        let pendingBytes = connection.replies.pendingBytes
        let lentBytes: Int = connection.replies.outputBytes - connection.replies.output.ownCount
        let events = (socket.interest.reads ? "r" : "") + (socket.interest.writes ? "w" : "")
        return """
            id=\(info.id) addr=\(info.address) laddr=\(info.socket.localAddress) \
            fd=\(info.socket.descriptor) name=\(info.name) \
            age=\((now - info.connectedAt) / 1000) idle=\((now - info.lastActiveAt) / 1000) \
            flags=\(flags(of: connection)) db=\(connection.database) \
            sub=\(subscriptions.count(of: .channel)) psub=\(subscriptions.count(of: .pattern)) \
            ssub=\(subscriptions.count(of: .shardChannel)) \
            multi=\(transaction.queuedCount) watch=\(transaction.watchedCount) \
            qbuf=\(connection.input.unread.count) \
            qbuf-free=\(connection.input.unread.heldBytes - connection.input.unread.count) \
            argv-mem=0 multi-mem=\(transaction.byteCount) rbs=0 rbp=0 \
            obl=\(pendingBytes) oll=0 omem=\(pendingBytes) omem-shared=\(lentBytes) \
            tot-mem=\(connection.heldBytes) \
            events=\(events) owed=\(connection.replies.owedCount) \
            cmd=\(info.lastCommand?.name ?? "NULL") user=\(user) \
            redir=\(TrackingCommands.redirect(of: connection)) resp=\(connection.version.rawValue) \
            lib-name=\(info.libraryName) lib-ver=\(info.libraryVersion) \
            io-thread=\(connection.context.threadNumber) tot-net-in=\(socket.receivedBytes) \
            tot-net-out=\(socket.sentBytes) tot-cmds=\(info.commandCount) \
            read-events=\(socket.readCount) avg-pipeline-len-sum=\(info.commandCount) \
            avg-pipeline-len-cnt=\(info.pipelineCount)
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

    /// `CLIENT REPLY ON | OFF | SKIP`. The ``ModalDispatcher`` drops the replies.
    private static func reply(_ arguments: RequestArguments, on connection: Connection) -> Step {
        if arguments.matches(2, "ON") {
            connection.modes.replies = .on
            return connection.answerOK()
        }
        if arguments.matches(2, "OFF") {
            connection.modes.replies = .off
        } else if !arguments.matches(2, "SKIP") {
            return connection.refuse(.syntax)
        } else if connection.modes.replies != .off {
            connection.modes.replies = .skipNext
        }
        return .done
    }

    /// `CLIENT UNBLOCK id [TIMEOUT | ERROR]`
    private static func unblock(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let isError = arguments.count == 4 && arguments.matches(3, "ERROR")
        guard arguments.count == 3 || isError || arguments.matches(3, "TIMEOUT") else {
            return connection.refuse("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
        }
        guard let id = arguments.unsigned(at: 2) else { return connection.refuse(.notAnInteger) }
        guard connection.routing != nil else {
            return connection.batch(.unblock(clientID: id, withError: isError), arguments)
        }
        let survey: ClientSurvey = ClientSurvey(
            action: .unblock(withError: isError), filter: ClientFilter(id: id),
            caller: connection.info.id)
        return connection.ask(.clients(.survey(survey)))
    }

    private static let help: [UInt8] = ReplyWriter.encode(lines: [
        "CLIENT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
        "CACHING (YES|NO)",
        "    Track the keys of the next command in OPTIN mode, or not in OPTOUT mode.",
        "CAPA <capability> [<capability> ...]",
        "    Announce capabilities of the client. They have no effect.",
        "GETNAME", "    Return the name of the current connection.",
        "GETREDIR", "    Return the ID of the client that receives this client's invalidations.",
        "ID", "    Return the ID of the current connection.",
        "INFO", "    Return information about the current client connection.",
        "KILL <ip:port>", "    Close the connection from that address.",
        "KILL <filter> <value> [<filter> <value> ...]",
        "    Close the connections to this member that match all filters:",
        "    * ID <id> [<id> ...], TYPE (NORMAL|PUBSUB|MASTER|REPLICA), USER <name>",
        "    * ADDR <ip:port>, LADDR <ip:port>, IP <ip>, DB <number>, FLAGS <letters>",
        "    * NAME <name>, LIB-NAME <name>, LIB-VER <version>, CAPA <letters>",
        "    * NOT-ID, NOT-TYPE and so on, which negate the filters above",
        "    * MAXAGE <seconds>, IDLE <seconds>: at least that old, or idle that long",
        "    * SKIPME (YES|NO): whether to spare the current connection (default: YES)",
        "LIST [<filter> <value> ...]",
        "    Describe the connections to this member. The filters are those of KILL.",
        "NO-EVICT (ON|OFF)", "    Set the flag e of the connection. It has no effect.",
        "NO-TOUCH (ON|OFF)", "    Set the flag T of the connection. It has no effect.",
        "PAUSE <milliseconds> [WRITE|ALL]",
        "    Suspend the writes, or all commands, of this member's clients.",
        "REPLY (ON|OFF|SKIP)", "    Turn replies on or off, or skip the reply to the next command.",
        "SETINFO (LIB-NAME|LIB-VER) <value>",
        "    Set the name or version of the client library.",
        "SETNAME <name>", "    Assign the name <name> to the current connection.",
        "TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> ...]",
        "         [OPTIN] [OPTOUT] [NOLOOP]",
        "    Turn invalidation messages for client-side caching on or off.",
        "TRACKINGINFO", "    Return the tracking options of the current connection.",
        "UNBLOCK <clientid> [TIMEOUT|ERROR]",
        "    Unblock the specified blocked client.",
        "UNPAUSE", "    End the pause of this member's clients.",
        "HELP", "    Prints this help.",
    ])
}
