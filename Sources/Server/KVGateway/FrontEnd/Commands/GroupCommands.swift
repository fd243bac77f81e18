// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft
internal import SwiftRaftNumerics

/// Validates `KV.GROUP` and answers `KV.FORWARD`. It owns nothing.
enum GroupCommands {
    /// The longest pause of moves, so that a backup that has died does not stop them for good.
    private static var longestPause: UInt64 { 600_000 }

    /// `KV.FORWARD` makes a connection route like one to the proxy port, until it is closed.
    ///
    /// The reply stays true for the connection, because enabling sharding closes all connections.
    static func forward(on connection: Connection) -> Step {
        connection.routing?.forwards = true
        connection.info.view.isForwarded = true
        let isSharded: Bool = connection.routing != nil
        return connection.answer { $0.integer(isSharded ? 1 : 0, to: &$1) }
    }

    static func group(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let word: String = arguments.string(at: 1).lowercased()
        if word == "skip" { return skip(arguments, on: connection) }
        if let step = RecoveryCommands.run(word, arguments, on: connection) { return step }
        let counts: [String: Int] = [
            "list": 0, "status": 0, "add": 1, "remove": 1, "move": 3, "movedb": 2, "rebalance": 0,
            "drain": 1,
            "undrain": 1, "cancel": 0, "pause": 1, "select": 1,
        ]
        guard let count = counts[word] else {
            return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "KV.GROUP"))
        }
        guard arguments.count >= 2 + count else {
            return connection.refuse(ErrorText.wrongArity("kv.group|" + word))
        }
        let numbers: [UInt64] = (2..<2 + count).compactMap(arguments.unsigned)
        guard numbers.count == count else { return connection.refuse(.notAnInteger) }
        guard let options = options(of: word, arguments, from: 2 + count) else {
            return connection.refuse(.syntax)
        }
        let group: GroupNumber = GroupNumber(clamping: numbers.last ?? 0)
        let change: GroupRequest.Change
        switch word {
        case "list": return connection.ask(.groups(.list))
        case "status": return connection.ask(.groups(.status))
        case "select":
            guard connection.context.view.shards?.replicas(of: group) != nil || group == .directory
            else {
                return connection.refuse("ERR there is no group \(numbers[0]): see KV.GROUP LIST")
            }
            connection.routing?.selectedGroup = group
            return connection.answerOK()
        case "pause":
            guard numbers[0] <= longestPause else {
                return connection.refuse(
                    "ERR invalid pause of \(numbers[0]) ms: expected at most \(longestPause)")
            }
            return connection.ask(.groups(.pause(milliseconds: Int64(numbers[0]))))
        case "add": change = .add(count: Int(clamping: numbers[0]))
        case "remove": change = .remove(group)
        case "move":
            guard numbers[0] <= numbers[1], numbers[1] < KeySlot.count else {
                return connection.refuse(
                    "ERR invalid slots \(numbers[0])-\(numbers[1]): expected a range within 0-16383"
                )
            }
            change = .move(UInt16(numbers[0])...UInt16(numbers[1]), to: group)
        case "movedb":
            guard 1..<UInt64(KVStore.databaseCount) ~= numbers[0] else {
                return connection.refuse(
                    "ERR invalid database \(numbers[0]): expected 1 to 15, because database 0 moves by slots"
                )
            }
            let slot: UInt16 = DatabaseSlot.of(UInt8(numbers[0]))
            change = .move(slot...slot, to: group)
        case "drain", "undrain":
            guard let node = MemberID(numbers[0]) else {
                return connection.refuse(ErrorText.memberID(arguments, 2))
            }
            change = .drain(node, word == "drain")
        case "cancel": change = .cancel
        case _: change = .rebalance
        }
        return connection.ask(.groups(.change(change, options)))
    }

    /// `KV.GROUP SKIP group position`, for this node's replica of the group.
    private static func skip(_ arguments: RequestArguments, on connection: Connection) -> Step {
        guard arguments.count == 4 else {
            return connection.refuse(ErrorText.wrongArity("kv.group|skip"))
        }
        guard let number = arguments.unsigned(at: 2) else {
            return connection.refuse(.notAnInteger)
        }
        let parts: [Substring] = arguments.string(at: 3)
            .split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, let index = UInt64(parts[0]), let offset = UInt32(parts[1]) else {
            return connection.refuse("ERR invalid position: expected INDEX.OFFSET, as in INFO raft")
        }
        let group: GroupNumber = GroupNumber(clamping: number)
        if group != .directory {
            guard connection.context.view.shards?.replicas(of: group) != nil,
                let routing = connection.routing
            else {
                return connection.refuse("ERR there is no group \(number): see KV.GROUP LIST")
            }
            guard connection.replies.isSettled else { return .wait }
            routing.target = .replica(group)
        }
        return connection.ask(.skipCommand(CommandPosition(index: LogIndex(index), offset: offset)))
    }

    /// nil if there is one that the subcommand does not have.
    private static func options(of word: String, _ arguments: RequestArguments, from start: Int)
        -> GroupRequest.Options?
    {
        var (options, index): (GroupRequest.Options, Int) = (GroupRequest.Options(), start)
        while index < arguments.count {
            if arguments.matches(index, "DRYRUN"),
                !["list", "status", "pause", "select"].contains(word)
            {
                options.isDryRun = true
            } else if arguments.matches(index, "CONFIRM"),
                !["list", "status", "pause", "select", "cancel"].contains(word)
            {
                options.isConfirmed = true
            } else if arguments.matches(index, "REPLICAS"), word == "add" || word == "rebalance",
                index + 1 < arguments.count, let count = arguments.unsigned(at: index + 1)
            {
                options.replicaCount = Int(clamping: count)
                index += 1
            } else {
                return nil
            }
            index += 1
        }
        return options
    }
}
