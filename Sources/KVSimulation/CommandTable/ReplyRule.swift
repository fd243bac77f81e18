// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// How far a reply has to equal that of the reference store. It mostly follows from the command's tips.
enum ReplyRule {
    case exact, anyOrder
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
            self = id.spec.tips.contains(.unordered) ? .anyOrder : .exact
        }
    }

    func accepts(_ found: Value, _ expected: Value) -> Bool {
        switch self {
        case .exact: return found == expected
        case .anyOrder:
            return found == expected
                || found.elements != nil && found.texts.sorted() == expected.texts.sorted()
        case .sameErrors: return found.errorCode == expected.errorCode
        case .unchecked: return true
        case .clock, .anyNumbers:
            if let found = found.elements, let expected = expected.elements {
                return found.elementsEqual(expected, by: accepts)
            }
            guard let left = found.integer, let right = expected.integer else {
                return found == expected
            }
            return self == .anyNumbers || abs(left - right) <= abs(right) / 10_000
        }
    }
}

extension [String] {
    var commandID: CommandID? { first.flatMap { CommandID(named: [UInt8]($0.utf8)) } }
}
