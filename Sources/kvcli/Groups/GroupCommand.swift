// SPDX-License-Identifier: Apache-2.0

import SwiftRaftNumerics

/// `kvcli group`, `slots`, `database`, `rebalance` and `drain`: what the command line asks of a sharded cluster.
enum GroupCommand: Equatable {
    case list, status
    case change(Change, replicas: Int?, Flags)
    case repair(group: Int, from: RepairData, Flags)

    /// What a lost group is rebuilt from.
    enum RepairData: Equatable {
        case survivor, nothing
        case backup(path: String)
    }

    /// A change of the cluster's plan.
    enum Change: Equatable {
        case add(count: Int)
        case remove(group: Int)
        case move(ClosedRange<Int>, to: Int)
        case moveDatabase(Int, to: Int)
        case rebalance, cancel
        case drain(node: Int)
        case undrain(node: Int)
    }

    struct Flags: Equatable {
        var isDryRun = false
        var isConfirmed = false
        var waits = true
        var isForced: Bool = false
    }

    /// The options that take no value.
    static let flags = [
        "--dry-run", "--no-wait", "--yes", "--cancel", "--undo", "--empty", "--force",
    ]
    static let options = flags + ["--replicas", "--to", "--from-backup"]

    private static let usages: [String: String] = [
        "group": "group list|status|add [N] [--replicas N] [--yes]|remove ID|repair ID",
        "slots": "slots move FIRST-LAST --to ID",
        "database": "database move N --to ID",
        "rebalance": "rebalance [--replicas N|--cancel]",
        "drain": "drain NODE [--undo]",
    ]

    /// - Parameters:
    ///   - words: The command's name and the words after it.
    ///   - values: The options that were given.
    init(_ words: [String], _ values: [String: String]) throws(Complaint) {
        var unused = Set(values.keys)
        func has(_ name: String) -> Bool { unused.remove(name) != nil }
        func replicas() throws(Complaint) -> Int? {
            has("--replicas") ? Int(try Arguments.number("--replicas", in: values, 1...7, 0)) : nil
        }
        func change(_ change: Change, replicas: Int? = nil) -> Self {
            let isConfirmed: Bool = change != .cancel && has("--yes")
            let flags = Flags(
                isDryRun: has("--dry-run"), isConfirmed: isConfirmed, waits: !has("--no-wait"))
            return .change(change, replicas: replicas, flags)
        }
        switch (words[0], words.dropFirst().first, words.count) {
        case ("group", "list", 2): self = .list
        case ("group", "status", 2): self = .status
        case ("group", "add", 2...3):
            let count = words.count == 2 ? 1 : try Self.number(words[2], "number of groups", 255)
            self = change(.add(count: count), replicas: try replicas())
        case ("group", "remove", 3):
            self = change(.remove(group: try Self.number(words[2], "group ID")))
        case ("group", "repair", 3):
            guard values["--from-backup"] == nil || values["--empty"] == nil else {
                throw Arguments.usage("use either --from-backup or --empty")
            }
            let data: RepairData =
                has("--from-backup")
                ? .backup(path: values["--from-backup"] ?? "")
                : has("--empty") ? .nothing : .survivor
            self = .repair(
                group: try Self.number(words[2], "group ID"), from: data,
                Flags(
                    isDryRun: has("--dry-run"), isConfirmed: has("--yes"), waits: !has("--no-wait"),
                    isForced: has("--force"))
            )
        case ("group", "repair", _):
            throw Arguments.usage(
                "usage: group repair ID [--from-backup FILE|--empty] [--force] [--dry-run] [--yes]")
        case ("slots", "move", 3) where has("--to"):
            let group = try Self.number(values["--to"] ?? "", "group ID")
            self = change(.move(try Self.slots(words[2]), to: group))
        case ("database", "move", 3) where has("--to"):
            let group: Int = try Self.number(values["--to"] ?? "", "group ID")
            self = change(.moveDatabase(try Self.number(words[2], "database", 15), to: group))
        case ("rebalance", _, 1):
            self = has("--cancel") ? change(.cancel) : change(.rebalance, replicas: try replicas())
        case ("drain", _, 2):
            let node = try Self.number(words[1], "node ID")
            self = change(has("--undo") ? .undrain(node: node) : .drain(node: node))
        default: throw Arguments.usage("usage: \(Self.usages[words[0]] ?? words[0])")
        }
        if let name = unused.min() {
            let command = words + (self.isCancel ? ["--cancel"] : [])
            throw Arguments.usage("\(name) does not apply to \(command.joined(separator: " "))")
        }
    }

    private var isCancel: Bool { if case .change(.cancel, _, _) = self { true } else { false } }

    private static func number(_ text: String, _ name: String, _ maximum: Int = 65_535)
        throws(Complaint) -> Int
    {
        guard let number = Int(text), 1...maximum ~= number else {
            throw Arguments.usage("invalid \(name) \"\(text)\": expected 1 to \(maximum)")
        }
        return number
    }

    private static func slots(_ text: String) throws(Complaint) -> ClosedRange<Int> {
        let bounds = text.split(separator: "-", omittingEmptySubsequences: false).map { Int($0) }
        guard bounds.count <= 2, let first = bounds[0], let last = bounds[bounds.count - 1],
            first <= last, last < KeySlot.count
        else {
            throw Arguments.usage("invalid slots \"\(text)\": expected FIRST-LAST within 0-16383")
        }
        return first...last
    }
}

extension GroupCommand.Change {
    /// The arguments of `KV.GROUP`.
    var request: [String] {
        switch self {
        case .add(let count): ["ADD", "\(count)"]
        case .remove(let group): ["REMOVE", "\(group)"]
        case .move(let slots, let group):
            ["MOVE", "\(slots.lowerBound)", "\(slots.upperBound)", "\(group)"]
        case .moveDatabase(let number, let group): ["MOVEDB", "\(number)", "\(group)"]
        case .rebalance: ["REBALANCE"]
        case .cancel: ["CANCEL"]
        case .drain(let node): ["DRAIN", "\(node)"]
        case .undrain(let node): ["UNDRAIN", "\(node)"]
        }
    }

    /// False if the cluster shows that the change was cancelled or replaced by another one.
    func isVisible(in list: GroupList, _ status: PlanStatus) -> Bool {
        switch self {
        case .add:
            return list.groups.allSatisfy {
                $0.id != 0 && !($0.slots.isEmpty && $0.databases.isEmpty)
            }
        case .remove(let group): return !list.groups.contains { $0.id == group }
        case .move(let slots, let group):
            let owned = list.groups.first { $0.id == group }?.slots ?? []
            return slots.allSatisfy { slot in owned.contains { $0.contains(slot) } }
        case .moveDatabase(let number, let group):
            return list.groups.contains { $0.id == group && $0.databases.contains(number) }
        case .drain(let node): return status.nodes.allSatisfy { $0.id != node || $0.groups.isEmpty }
        case .rebalance, .cancel, .undrain: return true
        }
    }
}
