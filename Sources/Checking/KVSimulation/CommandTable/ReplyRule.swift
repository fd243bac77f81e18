// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// How far a reply has to equal that of the reference store. It mostly follows from the command's tips.
enum ReplyRule {
    case exact, anyOrder, pairsInAnyOrder
    /// Times may differ a little.
    case clock
    /// Numbers may differ, such as idle times.
    case anyNumbers
    /// The reply is random, or depends on the layout of the cluster.
    case sameErrors
    /// The command is not protected against a second execution.
    case unchecked

    init(_ words: [String]) {
        guard let id = words.commandID else { preconditionFailure("\(words) is no command") }
        if id.spec.usesIndexes {
            self =
                ["ft.search", "ft.aggregate"].contains(id.name) && words[1] != "scratch"
                ? .anyOrder : .unchecked
        } else if id.name.hasSuffix("ttl") || id.name.hasSuffix("expiretime")
            || words.starts(with: ["XINFO", "STREAM"])
        {
            self = .clock
        } else if id.spec.group.rawValue == "stream" {
            let hasIdleTimes: Bool =
                id.name == "xpending" && words.count > 3 || words.contains("CONSUMERS")
                || words.contains("CLAIM")
            self = hasIdleTimes ? .anyNumbers : .exact
        } else if id.spec.tips.contains(.varies)
            || [.pubsub, .server, .transactions].contains(id.spec.group) || words.contains("MEMORY")
            || id.name == "object"
        {
            self = .sameErrors
        } else {
            self =
                id.name == "hgetall"
                ? .pairsInAnyOrder : id.spec.tips.contains(.unordered) ? .anyOrder : .exact
        }
    }

    /// A day, for the faults of clocks. A number's size tells whether it is a time, and in which unit.
    private static func tolerance(for number: Int64) -> Int64 {
        number > 1_000_000_000_000 ? 86_400_000 : number > 1_000_000_000 ? 86_400 : 0
    }

    private static func pairs(_ reply: Value) -> [String] {
        let texts: [String] = reply.texts
        return stride(from: 0, to: texts.count, by: 2).map {
            texts[$0...].prefix(2).joined(separator: "=")
        }.sorted()
    }

    func accepts(_ found: Value, _ expected: Value) -> Bool {
        switch self {
        // Across groups, even a single command runs as a transaction, and its error says so.
        case .exact:
            return found == expected
                || found.isRollback && !expected.isRollback && found.errorCode == expected.errorCode
        case .anyOrder:
            return found == expected
                || found.elements != nil && found.texts.sorted() == expected.texts.sorted()
        case .pairsInAnyOrder:
            return found == expected
                || found.elements != nil && Self.pairs(found) == Self.pairs(expected)
        case .sameErrors: return found.errorCode == expected.errorCode
        case .unchecked: return true
        case .clock, .anyNumbers:
            if let found = found.elements, let expected = expected.elements {
                return found.elementsEqual(expected, by: accepts)
            }
            guard let left = found.integer, let right = expected.integer else {
                return found == expected
            }
            return self == .anyNumbers || abs(left - right) <= Self.tolerance(for: right)
        }
    }
}

extension [String] {
    var commandID: CommandID? { first.flatMap { CommandID(named: [UInt8]($0.utf8)) } }
}
