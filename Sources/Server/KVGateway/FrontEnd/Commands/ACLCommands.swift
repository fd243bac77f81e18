// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Handles `ACL`. It owns nothing.
///
/// Changes of users go through the log, and questions about them are linearizable reads. So all members give the same replies.
enum ACLCommands {
    /// `ACL SETUSER | DELUSER | GETUSER | LIST | USERS | DRYRUN | WHOAMI | CAT | GENPASS | LOG | HELP`
    static func acl(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let count = arguments.count
        let word = arguments.keyword(at: 1)
        switch word {
        case "setuser" where count >= 3:
            return setUser(arguments.bytes(at: 2), arguments.all(from: 3), on: connection)
        case "deluser" where count >= 3:
            let names = arguments.all(from: 2)
            guard !names.contains(User.defaultName) else {
                return connection.refuse("ERR The 'default' user cannot be removed")
            }
            return propose("kv.deluser", names, on: connection)
        case "getuser" where count == 3:
            return connection.inquire(.users(.user(arguments.bytes(at: 2))), arguments)
        case "list" where count == 2: return connection.inquire(.users(.rules), arguments)
        case "users" where count == 2: return connection.inquire(.users(.names), arguments)
        case "dryrun" where count >= 4: return dryRun(arguments, on: connection)
        case "whoami" where count == 2:
            let name = connection.login.user?.name ?? User.defaultName
            return connection.answer { $0.bulk(name, to: &$1) }
        case "cat" where count <= 3: return listCategories(arguments, on: connection)
        case "genpass" where count <= 3: return generatePassword(arguments, on: connection)
        case "log" where count == 2: return connection.batch(.refusals(count: 10), arguments)
        case "log" where count == 3:
            // In a batch it could wait, and then remove the denials of later commands.
            if arguments.matches(2, "RESET") { return connection.ask(.resetRefusals) }
            guard let number = arguments.integer(at: 2) else {
                return connection.refuse(.notAnInteger)
            }
            return connection.batch(.refusals(count: Int(max(0, number))), arguments)
        case "load", "save":
            return connection.refuse(
                "ERR This Redis instance is not configured to use an ACL file. kvd needs none: it replicates users and stores them with the data"
            )
        case "help" where count == 2: return connection.answer(encoded: help)
        case "setuser", "deluser", "getuser", "list", "users", "dryrun", "whoami", "help":
            return connection.refuse(ErrorText.wrongArity("acl|\(word)"))
        case "cat", "log", "genpass":
            return connection.refuse(
                "ERR unknown subcommand or wrong number of arguments for '\(arguments.string(at: 1))'. Try ACL HELP."
            )
        case _: return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "ACL"))
        }
    }

    /// `CONFIG SET requirepass password` changes the default user on all members, so it needs the right to do that.
    static func setDefaultPassword(_ password: [UInt8], on connection: Connection) -> Step {
        if connection.transaction.isQueuing { return connection.refuse(ErrorText.notInTransaction) }
        let words: [[UInt8]] = [Array("acl".utf8), Array("setuser".utf8)]
        if let id = CommandID(named: words[0]),
            let refusal = connection.login.user?.refusal(of: id, words)
        {
            return connection.refuse(
                ErrorText.refusal(refusal, of: connection.login.user?.name ?? []))
        }
        guard connection.context.view.isServing else {
            return connection.refuse(connection.context.view.unavailableError)
        }
        let rules: [[UInt8]] =
            password.isEmpty
            ? [Array("nopass".utf8)] : [Array("resetpass".utf8), Array(">".utf8) + password]
        return setUser(User.defaultName, rules, on: connection)
    }

    private static func setUser(_ name: [UInt8], _ words: [[UInt8]], on connection: Connection)
        -> Step
    {
        do throws(KVError) {
            let rules = try UserRules.words(
                from: words, for: name, connection.context.view.password)
            return propose("kv.setuser", [name] + rules, on: connection)
        } catch {
            return connection.refuse(error)
        }
    }

    /// Sends an internal command to the log.
    private static func propose(_ name: String, _ words: [[UInt8]], on connection: Connection)
        -> Step
    {
        guard let id = CommandID(named: Array(name.utf8)) else {
            preconditionFailure("there is no '\(name)'")
        }
        let context = connection.context
        guard context.view.supports(StoreFeature.users.version) else {
            return connection.refuse(ErrorText.notInForce("acl", StoreFeature.users.version))
        }
        if let routing = connection.routing {
            guard routing.isIdle else { return .wait }
            routing.target = .definitions(.groups)
        }
        var encoded = ByteWriter()
        do throws(KVError) {
            _ = try KVCommand.encode(id, words, at: context.clusterTime, to: &encoded)
        } catch {
            return connection.refuse(error)
        }
        let start = context.outbox.payload.bytes.count
        context.outbox.payload.write(raw: encoded.bytes)
        let command = LogCommand(id: id, makesDataGrow: false, expands: false, hasScripts: false)
        connection.send(.log(command), from: start, .write)
        connection.modes.changesUsers = true
        connection.input.holdsWrites = true
        return .done
    }

    /// True for `ACL SETUSER` and `ACL DELUSER`, of which a pipeline may have many in flight.
    static func changesUsers(_ arguments: RequestArguments) -> Bool {
        arguments.count > 1 && arguments.matches(0, "ACL")
            && (arguments.matches(1, "SETUSER") || arguments.matches(1, "DELUSER"))
    }

    /// `ACL DRYRUN user command [argument …]`
    private static func dryRun(_ arguments: RequestArguments, on connection: Connection) -> Step {
        guard let user = connection.context.view.users.user(named: arguments.bytes(at: 2)) else {
            return connection.refuse("ERR User '\(arguments.string(at: 2))' not found")
        }
        let words = arguments.suffix(from: 3)
        guard let command = unsafe connection.context.commands.find(words[0]) else {
            return connection.refuse("ERR Command '\(words.string(at: 0))' not found")
        }
        guard command.wordCounts.contains(words.count) else {
            return connection.refuse(.wrongArity(command.id))
        }
        let prefix = "This user has no permissions to"
        let refusal = unsafe user.refusal(
            of: command.id, count: words.count, argument: { unsafe words[$0] })
        let text: String
        switch refusal {
        case nil: return connection.answerOK()
        case .command(let name): text = "\(prefix) run the '\(name)' command"
        case .key(let key):
            text = "\(prefix) access the '\(String(decoding: key, as: UTF8.self))' key"
        case .channel(let channel):
            text = "\(prefix) access the '\(String(decoding: channel, as: UTF8.self))' channel"
        case .option(let name): text = "\(prefix) use the \(name) option, which reads any key"
        }
        return connection.answer { $0.bulk(text, to: &$1) }
    }

    /// `ACL CAT [category]`
    private static func listCategories(_ arguments: RequestArguments, on connection: Connection)
        -> Step
    {
        var names = CommandCategories.names
        if arguments.count == 3 {
            let name = arguments.string(at: 2)
            guard let category = CommandCategories(named: name.lowercased()) else {
                return connection.refuse("ERR Unknown category '\(name.prefix(128))'")
            }
            names = category.commandNames
        }
        return connection.answer { writer, out in
            writer.beginArray(names.count, to: &out)
            for name in names { writer.bulk(name, to: &out) }
        }
    }

    /// `ACL GENPASS [bits]`
    private static func generatePassword(_ arguments: RequestArguments, on connection: Connection)
        -> Step
    {
        guard let bits = arguments.count == 3 ? arguments.integer(at: 2) : 256 else {
            return connection.refuse(.notAnInteger)
        }
        guard 1...4096 ~= bits else {
            return connection.refuse(
                "ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096"
            )
        }
        guard let draw = connection.context.options.process.randomHexadecimal else {
            return connection.refuse(
                "ERR ACL GENPASS is unavailable because this server has no random number source: generate the password on the client"
            )
        }
        let count = (Int(bits) + 3) / 4
        return connection.answer { $0.bulk(String(draw((count + 1) / 2).prefix(count)), to: &$1) }
    }

    private static let help: [UInt8] = ReplyWriter.encode(lines: [
        "ACL <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
        "CAT [<category>]", "    List all command categories, or the commands in one category.",
        "DELUSER <username> [<username> ...]", "    Delete users and close their connections.",
        "DRYRUN <username> <command> [<arg> ...]",
        "    Check whether the user is allowed to run the command.",
        "GETUSER <username>", "    Show a user's rules.",
        "GENPASS [<bits>]", "    Generate a random password.",
        "LIST", "    Show all users with their rules.",
        "LOG [<count> | RESET]", "    Show the requests that this member has denied.",
        "SETUSER <username> <rule> [<rule> ...]", "    Create a user, or add rules to one.",
        "USERS", "    List the names of all users.",
        "WHOAMI", "    Return the username of the current connection.",
        "HELP", "    Prints this help.",
    ])
}
