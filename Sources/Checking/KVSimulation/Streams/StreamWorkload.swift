// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft

/// Owns a stream on which one user acts as several consumers, and compares every reply with a ``StreamModel``.
///
/// Each transaction also adds its number to a second stream, the journal. The journal's ids tell the cluster time of
/// each transaction, so generated ids and idle times are compared exactly. The journal also tells which transactions
/// with an unknown outcome were executed, and in which order.
final class StreamWorkload {
    private static let property = "a stream behaves like the model of a Redis stream"
    private static let database: UInt8 = 5
    private static let key = "stream"
    /// Long values spread the stream over several pages.
    private static let padding = String(repeating: "x", count: 200)
    /// Handling this many bytes takes four steps, the most that a seed with short slices allows.
    private static let longPadding = String(repeating: "x", count: 4096)

    private let violations: Violations
    private var model = StreamModel(key: StreamWorkload.key)
    /// The transactions that the model has not executed, by number.
    private var open: [String: [StreamCommand]] = [:]
    private var lastNumber = 0
    /// The id of the last journal entry that the model has executed.
    private var journaled = StreamID()

    init(_ violations: Violations) { self.violations = violations }

    func call(_ random: inout SplitMix64) -> ClientCall {
        lastNumber += 1
        let number = "\(lastNumber)"
        let commands = draw(&random)
        open[number] = commands
        let journal = [
            ["XADD", "journal", "MINID", "\(journaled)", "*", "number", number],
            ["XRANGE", "journal", "(\(journaled)", "+"],
        ]
        let words = ClientCall.transaction(journal + commands.map { $0.words(key: Self.key) })
        return ClientCall(database: Self.database, commands: words) { [self] result in
            switch result.outcome {
            case .reply(let replies): check(replies, of: number)
            case .notExecuted: open[number] = nil
            case .unknown: break
            }
            return nil
        }
    }

    private func draw(_ random: inout SplitMix64) -> [StreamCommand] {
        // The first command also creates the stream.
        var commands: [StreamCommand] = [.group("first", .create(at: StreamID()))]
        for position in 0..<random.number(in: 1...20) {
            let value = "\(lastNumber).\(position)" + (random.isOne(in: 2) ? Self.padding : "")
            commands.append(.draw(&random, for: model, value: value))
        }
        if random.isOne(in: 6) { commands += drawBacklog(&random) }
        let everything = StreamCommand.GroupCommand.pending(
            from: StreamID(), count: 100, minimumIdle: 0, consumer: nil)
        let view = random.one(of: [everything, everything, .consumers])
        return commands + [.group(random.one(of: ["first", "first", "second"]), view), .groupInfo]
    }

    /// A consumer reads a burst of entries, and then reads all its pending entries again, as it would after a restart.
    ///
    /// One entry is so long that a command may use up its steps on the bytes, and pause in the middle of the burst.
    private func drawBacklog(_ random: inout SplitMix64) -> [StreamCommand] {
        let consumer = random.one(of: StreamCommand.consumers)
        var values = (0..<random.number(in: 3...6)).map { "\(lastNumber).backlog.\($0)" }
        values[random.number(in: 0...2)] += Self.longPadding
        return values.map { .add(nil, value: $0, nil) } + [
            .group("first", .readNew(consumer: consumer, count: 100, isNoAck: false)),
            .group("first", .readHistory(consumer: consumer, after: StreamID(), count: 100)),
        ]
    }

    private func check(_ replies: Value, of number: String) {
        for entry in replies[position: 1].elements ?? [] {
            let executed = entry[position: 1][field: "number"].outline
            guard let id = StreamID(entry[position: 0].text),
                let commands = open.removeValue(forKey: executed)
            else {
                return report("the journal entry \(entry.outline)", "a transaction that is open")
            }
            journaled = id
            for (position, command) in commands.enumerated() {
                let reply = executed == number ? replies[position: position + 2] : .null
                let (found, expected) = model.execute(command, at: id.milliseconds, reply: reply)
                guard executed == number, found.outline != expected.outline else { continue }
                let words = command.words(key: Self.key).joined(separator: " ")
                report("\(found.outline) to \(words) in transaction \(number)", expected.outline)
            }
        }
        if open[number] != nil { report(replies.outline, "transaction \(number) in the journal") }
    }

    private func report(_ found: String, _ expected: String) {
        violations.report(Self.property, found: found, expected: expected)
    }
}
