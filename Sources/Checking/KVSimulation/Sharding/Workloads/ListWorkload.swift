// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// Owns what clients have appended to lists and popped from queues. It checks the order of pipelined commands, and that
/// blocking pops neither lose nor repeat an element.
final class ListWorkload {
    /// What has become of the elements of one list.
    private struct Elements {
        /// The length that each acknowledged append has returned.
        var lengths: [String: Int] = [:]
        var refused: Set<String> = []
        var popped: Set<String> = []
        /// The keys that each pop with an unknown outcome has named.
        var unknownPops: [[String]] = []
        /// The key of each element, as it was pushed.
        var keys: [String: String] = [:]
        /// The keys that hold the list's elements, if there are several.
        var linkedKeys: [String]?
        var hasMoves: Bool = false
    }

    private let violations: Violations
    private var lists: [String: Elements] = [:]
    private var lastValue: Int = 0

    private let queueName: String
    /// Queues are used for only a few calls, so that a pop with an unknown outcome can explain only a few elements.
    private var generation: Int = 0

    init(_ violations: Violations, queueName: String = "linked") {
        (self.violations, self.queueName) = (violations, queueName)
    }

    /// Elements move between these queues, so they count as one list with the name of the first.
    private var linkedKeys: [String] {
        ShardedWorkloads.tags.prefix(3).map { "\(queueName):\(generation)\($0)" }
    }

    /// Makes the next calls use new queues.
    func replaceQueues() { generation += 1 }

    /// A list that is only appended to.
    func orderedKey(tag: String) -> String { "ordered:\(lastValue / 200)\(tag)" }

    /// Appends and reads in one pipeline, which is sent slowly so that a slot can move in the middle of it.
    func pipeline(tag: String, _ random: inout SplitMix64) -> ClientCall {
        let key: String = orderedKey(tag: tag)
        let commands: [[String]] = (0..<random.number(in: 3...12)).map { _ in
            random.isOne(in: 4) ? ["LLEN", key] : push(to: key)
        }
        let gap: Interval? =
            random.isOne(in: 4) ? nil : Interval(nanoseconds: random.next(below: 4_000_000))
        return ClientCall(commands: commands, gap: gap) { [self] result in
            var length: Int64 = 0
            for (command, reply) in zip(commands, result.replies) {
                if command[0] == "RPUSH" { record(command, reply) }
                guard let new = reply.integer else { continue }
                if new < length + (command[0] == "RPUSH" ? 1 : 0) {
                    violations.report(
                        "a connection's commands for one slot take effect in order",
                        found: "\(result.replies.map(\.outline)) to \(commands)",
                        expected: "growing lengths")
                }
                length = new
            }
            return nil
        }
    }

    /// Appends to a queue, or waits for its next element.
    func queue(tag: String, _ random: inout SplitMix64) -> ClientCall {
        if random.isOne(in: 24) { replaceQueues() }
        let key: String = "queue:\(generation)\(tag)"
        return call(random.isOne(in: 2) ? push(to: key) : ["BLPOP", key, "0.15"], countedIn: key)
    }

    /// Appends to one of several queues in different slots, or waits to pop or to move an element.
    func linkedQueues(_ random: inout SplitMix64) -> ClientCall {
        if random.isOne(in: 24) { replaceQueues() }
        let keys: [String] = linkedKeys.shuffled(using: &random)
        let command: [String] =
            switch random.next(below: 7) {
            case 0, 1: ["BLPOP"] + keys.prefix(random.number(in: 2...3)) + ["0.15"]
            case 2, 3: ["BLMOVE", keys[0], keys[1], "LEFT", "RIGHT", "0.15"]
            case _: push(to: keys[0])
            }
        return call(command, countedIn: linkedList)
    }

    func popFromLinkedQueues() -> ClientCall {
        call(["BRPOP"] + linkedKeys + ["0.3"], countedIn: linkedList)
    }

    /// Most elements go to the last queue, so that a pop depends on the others being empty.
    func pushToLinkedQueues(count: Int, _ random: inout SplitMix64) -> ClientCall {
        let commands: [[String]] = (0..<count).map { _ in
            push(to: linkedKeys[random.one(of: [0, 1, 2, 2, 2, 2])])
        }
        return ClientCall(commands: commands) { [self, list = linkedList] result in
            for (command, reply) in zip(commands, result.replies) {
                record(command, reply, in: list)
            }
            return nil
        }
    }

    /// The name under which the current linked queues are counted.
    private var linkedList: String {
        lists[linkedKeys[0], default: Elements()].linkedKeys = linkedKeys
        return linkedKeys[0]
    }

    private func call(_ command: [String], countedIn key: String) -> ClientCall {
        ClientCall(commands: [command]) { [self] result in
            // A move keeps its element, whatever its outcome is.
            if command[0] == "BLMOVE" {
                lists[key]?.hasMoves = true
            } else if command[0] == "RPUSH" {
                for reply in result.replies { record(command, reply, in: key) }
            } else if result.outcome == .unknown {
                lists[key, default: Elements()].unknownPops.append(command.dropFirst().dropLast())
            } else if let element = result.replies.first?[position: 1].text,
                !lists[key, default: Elements()].popped.insert(element).inserted
            {
                report("\(element) was popped from \(key) twice")
            }
            return nil
        }
    }

    func check(_ query: ([String]) -> Value) {
        for (key, list) in lists.sorted(by: { $0.key < $1.key }) {
            let stored: [String] = (list.linkedKeys ?? [key]).flatMap {
                query(["LRANGE", $0, "0", "-1"]).texts
            }
            let all: Set<String> = list.popped.union(stored)
            if all.count != list.popped.count + stored.count {
                report("\(key) has had an element twice")
            }
            if let element = all.intersection(list.refused).min() {
                report("\(key) has had \(element), which was refused")
            }
            let missing: [String] = list.lengths.keys.sorted().filter { element in
                guard key.hasPrefix("ordered"), let length = list.lengths[element] else {
                    return !all.contains(element)
                }
                return length > stored.count || stored[length - 1] != element
            }
            let lost: [String] = LossAccounting.unexplained(missing, by: list.unknownPops) {
                keys, element in
                list.hasMoves || list.keys[element].map(keys.contains) == true
            }
            if !lost.isEmpty { report("\(key) lacks \(lost)") }
        }
    }

    /// Appends a new element.
    func push(to key: String) -> [String] {
        lastValue += 1
        // A list is checked for repeated elements even if none of its pushes gets a reply.
        if key.hasPrefix("ordered"), lists[key] == nil { lists[key] = Elements() }
        return ["RPUSH", key, "\(lastValue)"]
    }

    /// Takes the reply to a ``push(to:)``.
    /// - Parameter list: The name under which the key is counted; nil for its own.
    func record(_ command: [String], _ reply: Value, in list: String? = nil) {
        let list: String = list ?? command[1]
        lists[list, default: Elements()].keys[command[2]] = command[1]
        if let length = reply.integer {
            lists[list]?.lengths[command[2]] = Int(length)
        } else if reply.outcome == .notExecuted {
            lists[list]?.refused.insert(command[2])
        }
    }

    private func report(_ found: String) {
        violations.report(
            "a list holds each acknowledged element once", found: found,
            expected: "every acknowledged element in its place, and no refused one")
    }
}
