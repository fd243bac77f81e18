// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft

/// Fills shared lists and sorted sets in every way that has to wake a client, and pops from them with blocking commands.
final class QueueWorkload {
    /// Keys of the same name are in several databases.
    static let targets = [
        WaitTarget(database: 0, key: "jobs", kind: .list),
        WaitTarget(database: 2, key: "jobs", kind: .list),
        WaitTarget(database: 2, key: "urgent", kind: .list),
        WaitTarget(database: 3, key: "jobs", kind: .list),
        WaitTarget(database: 3, key: "ranked", kind: .sortedSet),
        WaitTarget(database: 3, key: "scored", kind: .sortedSet),
    ]
    /// Lists for which only one client waits.
    static let inboxes = [
        WaitTarget(database: 0, key: "inbox", kind: .list),
        WaitTarget(database: 2, key: "inbox", kind: .list),
    ]
    private static let processingLists = [0, 2, 3].map {
        WaitTarget(database: $0, key: QueueChecker.processingKey, kind: .list)
    }
    /// A database that is empty between transactions.
    private static let spare = "6"

    private let violations: Violations
    private var checker = QueueChecker()
    private var lastElement = 0

    init(_ violations: Violations) { self.violations = violations }

    func produce(for target: WaitTarget, at now: MonotonicTime, _ random: inout SplitMix64)
        -> ClientCall
    {
        let elements = lastElement + 1...lastElement + random.one(of: [1, 1, 1, 2, 3])
        lastElement = elements.upperBound
        let (commands, condition) = Self.commands(adding: elements, to: target, &random)
        return ClientCall(database: target.database, commands: commands) { [self] result in
            var push = QueueChecker.Push(target: target, elements: elements, sent: now)
            switch result.outcome {
            case .notExecuted: return nil
            case .unknown: break
            case .reply(let reply):
                if let condition, reply[position: condition] == .integer(0) { return nil }
                push.acknowledged = result.now
            }
            checker.add(push)
            return nil
        }
    }

    /// - Returns: The commands, and the position of a reply in `EXEC` that is 0 if nothing was added.
    private static func commands(
        adding elements: ClosedRange<Int>, to target: WaitTarget, _ random: inout SplitMix64
    ) -> ([[String]], condition: Int?) {
        let (key, database, isList) = (target.key, "\(target.database)", target.kind == .list)
        func add(to key: String) -> [String] {
            [isList ? "RPUSH" : "ZADD", key]
                + elements.flatMap { isList ? ["\($0)"] : ["\($0)", "\($0)"] }
        }
        let (staged, cleanUp) = (add(to: "staged"), ["DEL", "staged"])
        let multi = ClientCall.transaction
        switch random.next(below: 12) {
        case 0: return (multi([add(to: key)]), nil)
        case 1:
            return ([["EVAL", "return redis.call(unpack(ARGV))", "1", key] + add(to: key)], nil)
        case 2: return (multi([staged, ["RENAMENX", "staged", key], cleanUp]), 1)
        case 3: return (multi([staged, ["COPY", "staged", key], cleanUp]), 1)
        case 4:
            let move = [add(to: key), ["MOVE", key, database], ["DEL", key]]
            return (multi([["SELECT", spare]] + move + [["SELECT", database]]), 2)
        case 5 where target.database != 0:
            let swap = ["SWAPDB", database, spare]
            return (
                multi([swap, ["SELECT", spare], add(to: key), ["SELECT", database], swap]), nil
            )
        case 6 where isList:
            return (
                multi([staged] + elements.map { _ in ["LMOVE", "staged", key, "LEFT", "RIGHT"] }),
                nil
            )
        case 6: return (multi([staged, ["ZUNIONSTORE", key, "2", key, "staged"], cleanUp]), nil)
        case _: return ([add(to: key)], nil)
        }
    }

    /// Draws a blocking pop, and the handler of its result.
    func pop(
        _ target: WaitTarget, milliseconds: UInt64, at now: MonotonicTime,
        _ random: inout SplitMix64
    ) -> (Wait, (CallResult, PopEvidence?) -> ClientCall?) {
        let (isList, isLeft) = (target.kind == .list, random.isOne(in: 2))
        let isMove = isList && random.isOne(in: 5)
        var targets = [target]
        if !isMove, Self.targets.contains(target), random.isOne(in: 3) {
            targets = (Self.targets + Self.processingLists).filter {
                $0.database == target.database && $0.kind == target.kind
            }.shuffled(using: &random)
        }
        let (keys, timeout) = (targets.map(\.key), "\(Double(milliseconds) / 1000)")
        let end = isList ? (isLeft ? "LEFT" : "RIGHT") : (isLeft ? "MIN" : "MAX")
        let count = !isMove && random.isOne(in: 4) ? random.number(in: 1...2) : nil
        let command: [String]
        if isMove, !isLeft, random.isOne(in: 2) {
            command = ["BRPOPLPUSH", target.key, QueueChecker.processingKey, timeout]
        } else if isMove {
            command = ["BLMOVE", target.key, QueueChecker.processingKey, end, "RIGHT", timeout]
        } else if let count {
            let name = isList ? "BLMPOP" : "BZMPOP"
            command = [name, timeout, "\(keys.count)"] + keys + [end, "COUNT", "\(count)"]
        } else {
            command = [isList ? (isLeft ? "BLPOP" : "BRPOP") : "BZPOP" + end] + keys + [timeout]
        }
        let wait = Wait(
            command: command, targets: targets, share: 1,
            timeout: milliseconds > 0 ? .milliseconds(milliseconds) : nil)
        return (
            wait,
            { [self] result, evidence in
                if result.outcome == .unknown, !isMove, let evidence {
                    checker.add(
                        QueueChecker.UnknownPop(targets: wait.targets, evidence: evidence),
                        count: count ?? 1)
                }
                guard case .reply(let reply) = result.outcome, reply != .null else { return nil }
                let key = isMove ? target.key : reply[position: 0].outline
                let popped = isMove ? reply : reply[position: 1]
                // BZMPOP pairs each member with its score.
                let elements = (popped.elements ?? [popped]).compactMap {
                    Int(($0.elements?.first ?? $0).outline)
                }
                guard let position = wait.targets.firstIndex(where: { $0.key == key }),
                    (1...(count ?? 1)).contains(elements.count)
                else {
                    report("\(reply.outline) to \(wait)")
                    return nil
                }
                for element in elements {
                    checker.add(
                        QueueChecker.Pop(
                            element: element, source: wait.targets[position],
                            skipped: Array(wait.targets[..<position]), isLeft: isLeft,
                            isMove: isMove,
                            sent: now, received: result.now))
                }
                return nil
            }
        )
    }

    func inspect(_ query: StoreQuery) {
        checker.inspect(Self.targets + Self.inboxes + Self.processingLists, query)
    }

    func check() {
        if let violation = checker.violation() { report(violation) }
    }

    private func report(_ found: String) {
        violations.report(QueueChecker.property, found: found, expected: "the behavior of a queue")
    }
}
