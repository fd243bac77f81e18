// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft
internal import SwiftRaftNumerics

/// Validates the subcommands of `KV.GROUP` for backups and repairs. It owns nothing.
enum RecoveryCommands {
    /// The time for which a backup may withhold replies, in milliseconds. Requests time out soon after the longest.
    private static var barrierRange: ClosedRange<UInt64> { 10...2000 }
    private static var longestPart: Int { 1 << 20 }
    /// More than a cluster can have.
    private static var maximumNodes: Int { 1024 }

    /// - Returns: nil for another subcommand.
    static func run(_ word: String, _ arguments: RequestArguments, on connection: Connection)
        -> Step?
    {
        let counts: [String: ClosedRange<Int>] = [
            "snapshot": 4...3 + maximumNodes, "upload": 5...5,
            "repair": 3...6 + 3 * ClusterMap.maximumGroups,
        ]
        guard let count = counts[word] else { return nil }
        guard count.contains(arguments.count) else {
            return connection.refuse(ErrorText.wrongArity("kv.group|" + word))
        }
        guard let number = arguments.unsigned(at: 2) else {
            return connection.refuse(.notAnInteger)
        }
        do throws(KVError) {
            let request: GroupRequest =
                switch word {
                case "snapshot": try snapshot(number, arguments)
                case "upload": try upload(number, arguments)
                case _: try repair(number, arguments)
                }
            return connection.ask(.groups(request))
        } catch {
            return connection.refuse(error)
        }
    }

    /// `SNAPSHOT milliseconds node [node …]`
    private static func snapshot(_ milliseconds: UInt64, _ arguments: RequestArguments)
        throws(KVError) -> GroupRequest
    {
        let nodes: [MemberID] = (3..<arguments.count).compactMap {
            arguments.unsigned(at: $0).flatMap { MemberID($0) }
        }
        guard nodes.count == arguments.count - 3 else { throw .notAnInteger }
        guard barrierRange.contains(milliseconds) else {
            throw KVError(
                "ERR invalid pause of \(milliseconds) ms: expected \(barrierRange.lowerBound) to \(barrierRange.upperBound)"
            )
        }
        return .snapshot(milliseconds: UInt16(milliseconds), nodes: nodes)
    }

    /// `UPLOAD token offset bytes`
    private static func upload(_ token: UInt64, _ arguments: RequestArguments) throws(KVError)
        -> GroupRequest
    {
        guard let offset = arguments.unsigned(at: 3) else { throw .notAnInteger }
        guard unsafe arguments[4].count <= longestPart else { throw .tooLarge(limit: longestPart) }
        return .upload(token: token, offset: Int(offset), arguments.bytes(at: 4))
    }

    /// `REPAIR group [EMPTY | FROM token slots …] [FORCE] [CONFIRM] [DRYRUN]`
    private static func repair(_ group: UInt64, _ arguments: RequestArguments) throws(KVError)
        -> GroupRequest
    {
        var (request, index): (RepairRequest, Int) = (
            RepairRequest(group: GroupNumber(clamping: group)), 3
        )
        guard arguments.extent <= 64 << 10 else { throw .tooLarge(limit: 64 << 10) }
        while index < arguments.count {
            if arguments.matches(index, "CONFIRM") {
                request.isConfirmed = true
            } else if arguments.matches(index, "FORCE") {
                request.isForced = true
            } else if arguments.matches(index, "DRYRUN") {
                request.isDryRun = true
            } else if arguments.matches(index, "EMPTY"), request.parts.isEmpty {
                request.parts = [RepairPlan.Part(source: .nothing, slots: [])]
            } else if arguments.matches(index, "FROM"), index + 2 < arguments.count,
                let token = arguments.unsigned(at: index + 1),
                !request.parts.contains(where: {
                    $0.source == .nothing || $0.source == .upload(token)
                })
            {
                request.parts.append(
                    RepairPlan.Part(
                        source: .upload(token), slots: try slots(arguments.string(at: index + 2))))
                index += 2
            } else {
                throw .syntax
            }
            index += 1
        }
        return .repair(request)
    }

    /// Parses ascending ranges and then databases, such as `0-99,200-200,db3`.
    private static func slots(_ text: String) throws(KVError) -> [SlotRange] {
        var ranges: [SlotRange] = []
        for part in text.split(separator: ",") {
            guard let range = range(part),
                ranges.last.map({ $0.upperBound < range.lowerBound }) ?? true
            else {
                throw KVError(
                    "ERR invalid slots: expected ascending ranges within 0-16383 and then databases, such as 0-99,200-299,db3"
                )
            }
            ranges.append(range)
        }
        return ranges
    }

    private static func range(_ text: Substring) -> SlotRange? {
        if text.hasPrefix("db") {
            guard let number = UInt8(text.dropFirst(2)), 1..<KVStore.databaseCount ~= Int(number)
            else { return nil }
            return DatabaseSlot.of(number)...DatabaseSlot.of(number)
        }
        let bounds: [UInt16?] = text.split(separator: "-", omittingEmptySubsequences: false).map {
            UInt16($0)
        }
        guard bounds.count == 2, let first = bounds[0], let last = bounds[1], first <= last,
            last < KeySlot.count
        else { return nil }
        return first...last
    }
}
