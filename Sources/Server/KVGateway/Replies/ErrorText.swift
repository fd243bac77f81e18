// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
package import Raft

/// The errors that the gateway detects itself.
///
/// Where Redis 7.0 has the same error, the text is Redis', because clients and test suites compare it literally. Every
/// other text says what failed, with which value, and what to do.
package enum ErrorText {
    static let notAnInt32 =
        "ERR value is out of range, value must between -2147483648 and 2147483647"
    static let unsupportedProtocol = "NOPROTO unsupported protocol version"
    static let protocolNotAnInteger = "ERR Protocol version is not an integer or out of range"
    static let clientName =
        "ERR Client names cannot contain spaces, newlines or special characters."
    static let tokenShare =
        "BUSY this connection has used 50000 idempotency tokens within 10 s, which is the limit: slow down, or use KV.ONCE; not executed"
    static let outOfMemory = KVError.outOfMemory.message + "; not executed"
    static let keysDoNotFit =
        "OOM the keys have reached their limit, which is half of the smallest --resident-memory: delete keys or raise that option; not executed"
    static let diskFull =
        "NOSPACE the cluster's disks are full: free disk space or delete keys; not executed"
    static let diskStalled =
        "CLUSTERDOWN this member's disk is not responding and the member has fallen behind: connect to another member; not executed"
    static let loading =
        "LOADING kvd is starting and has not caught up with a leader yet: retry, or use another member; not executed"
    static let multiInMulti = "ERR MULTI calls can not be nested"
    static let watchInMulti = "ERR WATCH inside MULTI is not allowed"
    static let revisionTooLate =
        "ERR KV.REVISION key revision must come directly after MULTI, before the transaction's other commands"
    static let revisionWithoutMulti =
        "ERR KV.REVISION key revision is a condition for a transaction: send MULTI first, or omit the revision"
    static let notInTransaction = "ERR Command not allowed inside a transaction"
    static let transactionDiscarded = "EXECABORT Transaction discarded because of previous errors."
    static let watchFailed: String =
        "EXECABORT Transaction discarded because WATCH failed: retry from WATCH; not executed"
    static let tooMuchCollected =
        "BUSY the memory limit for queued transactions and watched keys is reached: retry later, or use a smaller transaction; not executed"
    static let tooManyWaits =
        "BUSY the memory limit for the keys of blocked clients is reached: retry later, or block on fewer keys; not executed"
    static let tooManySubscriptions =
        "BUSY the memory limit for subscriptions is reached: unsubscribe from some channels, or use another member; not executed"
    static let noSnapshot =
        "NOSNAPSHOT this member no longer has the requested snapshot: start again with KV.SNAPSHOT"
    static let noPassword =
        "ERR AUTH <password> called without any password configured for the default user."
        + " Are you sure your configuration is correct?"

    package static let unblocked: String = "UNBLOCKED client unblocked via CLIENT UNBLOCK"
    package static let permissionsChanged =
        "NOPERM this user's permissions changed while the command was waiting: send it again; not executed"
    static let authenticationRequired = "NOAUTH Authentication required."
    static let wrongPassword = "WRONGPASS invalid username-password pair or user is disabled."
    static let helloWithoutPassword =
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH"
        + " <user> <pass> option can be used to authenticate the client and select the RESP protocol version"
        + " at the same time"
    static let syntax = "ERR syntax error"

    static func refusal(_ refusal: Refusal, of user: [UInt8]) -> String {
        switch refusal {
        case .command(let name):
            "NOPERM User \(String(decoding: user, as: UTF8.self)) has no permissions to run the '\(name)' command"
        case .key: "NOPERM No permissions to access a key"
        case .channel: "NOPERM No permissions to access a channel"
        case .option(let name):
            "ERR \(name) option of SORT denied due to insufficient ACL permissions."
        }
    }

    static func tokenLength(_ count: Int) -> String {
        "ERR invalid idempotency token of \(count) bytes: expected 1 to 64 bytes"
    }

    /// Names an argument that is not valid, and says what is expected in its place.
    static func invalid(
        _ what: String, _ arguments: RequestArguments, _ index: Int, expected: String
    ) -> [UInt8] {
        bytes("ERR invalid \(what) '") + word(arguments, index, limit: 128)
            + bytes("': expected \(expected)")
    }

    static func revision(_ arguments: RequestArguments, _ index: Int) -> [UInt8] {
        invalid("revision", arguments, index, expected: "a revision from KV.WATCH, or NOW")
    }

    static func memberAddress(_ arguments: RequestArguments, _ index: Int) -> [UInt8] {
        invalid("peer address", arguments, index, expected: "HOST:PORT")
    }

    static func memberID(_ arguments: RequestArguments, _ index: Int) -> [UInt8] {
        invalid("member id", arguments, index, expected: "a number from 1 to 65535")
    }

    static func wrongArity(_ name: String) -> String {
        "ERR wrong number of arguments for '\(name)' command"
    }

    static func tooManyArguments(_ command: CommandID, limit: String) -> String {
        "ERR too many arguments for '\(command.name)' command: the limit is \(limit),"
            + " so split it into several commands; not executed"
    }

    static func snapshotPartLength(_ count: Int64, limit: Int) -> String {
        "ERR invalid byte count \(count) for KV.SNAPSHOT READ: expected 1 to \(limit)"
    }

    static func notWhileSubscribed(_ command: CommandID) -> [UInt8] {
        bytes(
            "ERR Can't execute '\(command.name)': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET"
                + " are allowed in this context")
    }

    static func withoutMulti(_ name: String) -> String { "ERR \(name) without MULTI" }

    package static var discardedPrefix: [UInt8] {
        bytes("EXECABORT Transaction discarded because of: ")
    }

    package static func transactionDiscarded(because text: [UInt8]) -> [UInt8] {
        discardedPrefix
            + (text.starts(with: "ERR ".utf8) ? text.dropFirst(4) : text[...])
    }

    package static func notInForce(_ command: String, _ version: MachineVersion) -> String {
        "ERR '\(command)' requires machine version \(version), which some members"
            + " do not support yet: upgrade the remaining members; not executed"
    }

    static func isRead(_ command: CommandID, in container: CommandID) -> String {
        "ERR '\(command.name)' is read-only and safe to retry: send it without \(container.name.uppercased());"
            + " not executed"
    }

    static func cannotBeCarried(_ command: CommandID, by container: CommandID) -> String {
        "ERR '\(command.name)' cannot be used with \(container.name.uppercased()), which accepts"
            + " only write commands and EXEC; not executed"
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
        let start = bytes("ERR unknown subcommand '") + word(arguments, 1, limit: 128)
        guard let known = ownSubcommands[container] else {
            return start + bytes("'. Try \(container) HELP.")
        }
        return start + bytes("' or wrong number of arguments: \(container) supports \(known)")
    }

    private static let ownSubcommands = [
        "KV.MEMBER": "LIST, ADD, REMOVE, PROMOTE, DEMOTE, MOVE, CANSTOP, RELAY",
        "KV.SESSION": "NEW, KEEPALIVE, CLOSE",
        "KV.SNAPSHOT": "READ",
        "KV.SCRUB": "STATUS",
        "KV.CLOCK": "STATUS and CORRECT",
        "SENTINEL": "MASTERS, MASTER, GET-MASTER-ADDR-BY-NAME, REPLICAS, SLAVES, SENTINELS, MYID",
    ]

    static func unrecognizedOption(_ arguments: RequestArguments, _ index: Int) -> [UInt8] {
        bytes("ERR Unrecognized option '") + word(arguments, index) + bytes("'")
    }

    static func helloOption(_ arguments: RequestArguments, _ index: Int) -> [UInt8] {
        bytes("ERR Syntax error in HELLO option '") + word(arguments, index) + bytes("'")
    }

    static func unknownParameter(_ arguments: RequestArguments, _ index: Int) -> [UInt8] {
        bytes("ERR Unknown option or number of arguments for CONFIG SET - '")
            + word(arguments, index) + bytes("'")
    }

    static func configFailed(_ parameter: String, _ reason: String) -> String {
        "ERR CONFIG SET failed (possibly related to argument '\(parameter)') - \(reason)"
    }

    private static func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }

    /// An argument as C prints it: byte by byte, up to the first zero.
    private static func word(
        _ arguments: RequestArguments, _ index: Int, limit: Int = 1024
    ) -> ArraySlice<UInt8> {
        arguments.bytes(at: index).prefix { $0 != 0 }.prefix(limit)
    }
}
