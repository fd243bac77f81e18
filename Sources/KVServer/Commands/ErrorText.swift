// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// The errors a gateway finds by itself, in the words of Redis 7.0 wherever Redis has some: clients
/// and test suites compare them literally.
enum ErrorText {
    static let notAnInt32 =
        "ERR value is out of range, value must between -2147483648 and 2147483647"
    static let unsupportedProtocol = "NOPROTO unsupported protocol version"
    static let protocolNotAnInteger = "ERR Protocol version is not an integer or out of range"
    static let clientName =
        "ERR Client names cannot contain spaces, newlines or special characters."
    static let tokenLength = "ERR a token has 1 to 64 bytes"
    static let tokenShare =
        "BUSY this connection uses more than its share of tokens, 50000 in 10 s; not executed"
    static let outOfMemory = KVError.outOfMemory.message + "; not executed"
    static let notMemory =
        "ERR CONFIG SET failed (possibly related to argument 'maxmemory') - argument must be a memory value"
    static let notKeyEvents =
        "ERR CONFIG SET failed (possibly related to argument 'notify-keyspace-events') - "
        + "Invalid event class character. Use 'Ag$lshzxeKEtd'."
    static let diskFull =
        "NOSPACE the cluster's disks are full: free some space, or delete keys; not executed"
    static let loading = "LOADING kvd is starting: it knows no leader yet; not executed"
    static let multiInMulti = "ERR MULTI calls can not be nested"
    static let watchInMulti = "ERR WATCH inside MULTI is not allowed"
    static let revisionTooLate =
        "ERR KV.REVISION key revision stands before all other commands of a transaction"
    static let notInTransaction = "ERR Command not allowed inside a transaction"
    static let transactionDiscarded = "EXECABORT Transaction discarded because of previous errors."
    static let tooMuchCollected =
        "BUSY too many bytes wait for EXEC or are watched; not executed"
    static let tooManyWaits = "BUSY too many keys are waited for; not executed"
    static let tooManySubscriptions = "BUSY too many subscriptions; not executed"
    static let noSnapshot =
        "NOSNAPSHOT this member does not have that one any more: begin again with KV.SNAPSHOT"
    static let noPassword =
        "ERR AUTH <password> called without any password configured for the default user."
        + " Are you sure your configuration is correct?"

    static let authenticationRequired = "NOAUTH Authentication required."
    static let wrongPassword = "WRONGPASS invalid username-password pair or user is disabled."
    static let helloWithoutPassword =
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH"
        + " <user> <pass> option can be used to authenticate the client and select the RESP protocol version"
        + " at the same time"
    static let syntax = "ERR syntax error"
    static let revision = "ERR SINCE takes a revision that KV.WATCH has told, or NOW"
    static let memberAddress = "ERR other members find one at HOST:PORT"
    static let memberID = "ERR the id of a member is a number from 1 to 65535"

    static func wrongArity(_ name: String) -> String {
        "ERR wrong number of arguments for '\(name)' command"
    }

    static func tooManyArguments(_ command: CommandID) -> String {
        "ERR too many arguments for '\(command.name)' command: ask in several; not executed"
    }

    static func snapshotPartLength(_ most: Int) -> String {
        "ERR a part of a snapshot has 1 to \(most) bytes"
    }

    static func notWhileSubscribed(_ command: CommandID) -> [UInt8] {
        bytes(
            "ERR Can't execute '\(command.name)': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET"
                + " are allowed in this context")
    }

    static func withoutMulti(_ name: String) -> String { "ERR \(name) without MULTI" }

    static func transactionDiscarded(because text: [UInt8]) -> [UInt8] {
        bytes("EXECABORT Transaction discarded because of: ")
            + (text.starts(with: "ERR ".utf8) ? text.dropFirst(4) : text[...])
    }

    static func notInForce(_ command: String, _ version: MachineVersion) -> String {
        "ERR '\(command)' takes machine version \(version), which not every member"
            + " runs yet: upgrade the remaining members; not executed"
    }

    static func isRead(_ command: CommandID, in container: CommandID) -> String {
        "ERR '\(command.name)' is a read: send it without \(container.name.uppercased());"
            + " not executed"
    }

    static func cannotBeCarried(_ command: CommandID, by container: CommandID) -> String {
        "ERR '\(command.name)' cannot be carried by \(container.name.uppercased());"
            + " not executed"
    }

    /// Names the command and the beginning of its arguments, 128 bytes of each.
    static func unknownCommand(_ arguments: RequestArguments) -> [UInt8] {
        var text = bytes("ERR unknown command '")
        text += word(arguments, 0, limit: 128)
        text += bytes("', with args beginning with: ")
        var count = 0
        for index in 1..<max(1, arguments.count) {
            guard count < 128 else { break }
            let quoted = bytes("'") + word(arguments, index, limit: 128 - count) + bytes("' ")
            count += quoted.count
            text += quoted
        }
        return text
    }

    static func unknownSubcommand(
        _ arguments: RequestArguments, of container: String
    ) -> [UInt8] {
        bytes("ERR unknown subcommand '") + word(arguments, 1, limit: 128)
            + bytes("'. Try \(container) HELP.")
    }

    static func unrecognizedOption(_ arguments: RequestArguments, _ index: Int) -> [UInt8] {
        bytes("ERR Unrecognized option '") + word(arguments, index) + bytes("'")
    }

    static func unsupportedOption(_ arguments: RequestArguments, _ index: Int) -> [UInt8] {
        bytes("ERR Unsupported option ") + word(arguments, index)
    }

    static func helloOption(_ arguments: RequestArguments, _ index: Int) -> [UInt8] {
        bytes("ERR Syntax error in HELLO option '") + word(arguments, index) + bytes("'")
    }

    static func unknownParameter(_ arguments: RequestArguments, _ index: Int) -> [UInt8] {
        bytes("ERR Unknown option or number of arguments for CONFIG SET - '")
            + word(arguments, index) + bytes("'")
    }

    static func immutableParameter(_ arguments: RequestArguments, _ index: Int) -> [UInt8] {
        bytes("ERR CONFIG SET failed (possibly related to argument '") + word(arguments, index)
            + bytes("') - can't set immutable config")
    }

    private static func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }

    /// An argument as C prints it: byte by byte, up to the first zero.
    private static func word(
        _ arguments: RequestArguments, _ index: Int, limit: Int = 1024
    ) -> ArraySlice<UInt8> {
        arguments.bytes(at: index).prefix { $0 != 0 }.prefix(limit)
    }
}
