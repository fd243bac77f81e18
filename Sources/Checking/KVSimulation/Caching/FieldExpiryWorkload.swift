// SPDX-License-Identifier: Apache-2.0

import Linearizability
import RESP
import Raft
import RaftSimulation

/// Sets, changes and reads the TTLs of hash fields, and checks that each field behaves like a key with a TTL.
///
/// Each field is a key of its own in the history, so ``KeyValueModel`` checks that the field expires neither early nor
/// late, and never comes back. The users move on to a new hash regularly, which keeps the histories short.
final class FieldExpiryWorkload {
    /// A command, its meaning for the model, and the translation of its reply.
    private struct Step {
        let command: [String]
        let request: KeyValueRequest
        let answer: (Value) -> KeyValueAnswer
    }

    /// One of the hashes, which are numbered in the order of their use.
    private struct Hash {
        let number: Int

        var key: String { "fields-\(number)" }
        var database: UInt8 { FieldExpiryWorkload.databases[number % 2] }
        var historyKeys: [[UInt8]] { FieldExpiryWorkload.fields.map(historyKey) }

        func historyKey(_ field: String) -> [UInt8] { Array("\(key) \(field)".utf8) }
    }

    static let databases: [UInt8] = [0, 4]
    private static let fields: [String] = ["a", "b", "c", "d"]
    private static let writesPerHash: Int = 24

    private let violations: Violations
    private var history: KeyValueHistory = KeyValueHistory()
    private var writeCount: Int = 0
    /// The hashes below this number have been deleted, so that the data does not grow.
    private var firstLiveHash: Int = 0

    init(_ violations: Violations) { self.violations = violations }

    private var newestHash: Int { writeCount / Self.writesPerHash }

    func write(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall {
        guard firstLiveHash + 1 >= newestHash else { return deleteOldestHash(context) }
        writeCount += 1
        let hash: Hash = Hash(number: newestHash)
        return call(drawWrite(to: hash, &random), hash, context)
    }

    func read(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall {
        let hash: Hash = Hash(number: max(0, newestHash - (random.isOne(in: 4) ? 1 : 0)))
        return call(drawRead(of: hash, &random), hash, context)
    }

    private func deleteOldestHash(_ context: CallContext) -> ClientCall {
        let hash: Hash = Hash(number: firstLiveHash)
        let step: Step = Step(command: ["DEL", hash.key], request: .deleteAll(hash.historyKeys)) {
            [self] _ in
            firstLiveHash = max(firstLiveHash, hash.number + 1)
            return .unspecified
        }
        return call(step, hash, context)
    }

    private func drawWrite(to hash: Hash, _ random: inout SplitMix64) -> Step {
        let field: String = random.one(of: Self.fields)
        // The gaps keep the values distinct despite increments.
        let value: String = "\(writeCount * 1000)"
        let milliseconds: UInt64 = 1 + random.next(below: random.one(of: [20, 400, 1000, 3000]))
        let ttl: KeyValueLimit = .after(Interval.milliseconds(milliseconds).nanoseconds)
        func step(
            _ name: String, _ arguments: [String], _ command: KeyValueCommand,
            answer: @escaping (Value) -> KeyValueAnswer = FieldExpiryWorkload.integer
        ) -> Step {
            Step(
                command: [name, hash.key] + arguments,
                request: .one(hash.historyKey(field), command), answer: answer)
        }
        func set(_ words: [String], _ options: KeyValueSetOptions) -> Step {
            step("HSETEX", words + ["FIELDS", "1", field, value], .set(Array(value.utf8), options))
            { $0.integer == 1 ? .ok : .null }
        }
        func isChanged(_ reply: Value) -> KeyValueAnswer {
            .integer(reply[position: 0].integer == 1 ? 1 : 0)
        }
        let (expiry, names): ([String], [String]) = (["\(milliseconds)"], ["FIELDS", "1", field])
        return switch random.next(below: 14) {
        case 0..<5: set(["PX"] + expiry, KeyValueSetOptions(limit: .to(ttl)))
        case 5:
            set(["FNX", "PX"] + expiry, KeyValueSetOptions(condition: .ifAbsent, limit: .to(ttl)))
        case 6: set(["KEEPTTL"], KeyValueSetOptions(limit: .keep))
        case 7..<10: step("HPEXPIRE", expiry + names, .expire(ttl), answer: isChanged)
        case 10: step("HPERSIST", names, .persist, answer: isChanged)
        case 11: step("HSET", [field, value], .set(Array(value.utf8))) { _ in .ok }
        case 12: step("HINCRBY", [field, "1"], .add(1))
        case _: step("HDEL", [field], .delete)
        }
    }

    private func drawRead(of hash: Hash, _ random: inout SplitMix64) -> Step {
        let field: String = random.one(of: Self.fields)
        switch random.next(below: 6) {
        case 0..<2: return readAll(of: hash)
        case 2..<4:
            return Step(command: ["HGETALL", hash.key], request: .getAll(hash.historyKeys)) {
                reply in .each(Self.fields.map { Self.value(reply[field: $0]) })
            }
        case 4:
            return Step(
                command: ["HLEN", hash.key], request: .countExisting(hash.historyKeys),
                answer: Self.integer)
        case _:
            return Step(
                command: ["HPTTL", hash.key, "FIELDS", "1", field],
                request: .one(hash.historyKey(field), .timeToLive)
            ) { Self.integer($0[position: 0]) }
        }
    }

    private func readAll(of hash: Hash) -> Step {
        Step(command: ["HMGET", hash.key] + Self.fields, request: .getAll(hash.historyKeys)) {
            reply in .each(Self.fields.indices.map { Self.value(reply[position: $0]) })
        }
    }

    private static func value(_ reply: Value) -> KeyValueAnswer {
        reply.text.map { .value(Array($0.utf8)) } ?? .null
    }

    private static func integer(_ reply: Value) -> KeyValueAnswer {
        reply.integer.map(KeyValueAnswer.integer) ?? value(reply)
    }

    private func call(_ step: Step, _ hash: Hash, _ context: CallContext) -> ClientCall {
        let id: OperationID = history.call(
            client: context.user, step.request, at: context.now.nanoseconds)
        return ClientCall(database: hash.database, commands: [step.command]) { [self] result in
            switch result.outcome {
            case .reply(let reply):
                if reply.errorCode != nil {
                    violations.reportInvalidReply("\(reply) to \(step.command)")
                }
                history.return(id, step.answer(reply), at: result.now.nanoseconds)
            case .notExecuted: history.certainlyNotExecuted(id)
            case .unknown: history.returnUnknown(id)
            }
            return nil
        }
    }

    // MARK: The end of a run

    /// Reads all hashes, including the deleted ones, through a linearizable read.
    func inspect(called: MonotonicTime, now: MonotonicTime, _ query: StoreQuery) {
        let hashes: [Hash] = (0...newestHash).map(Hash.init)
        let ids: [OperationID] = hashes.map {
            history.call(client: -1, readAll(of: $0).request, at: called.nanoseconds)
        }
        for (hash, id) in zip(hashes, ids) {
            let step: Step = readAll(of: hash)
            history.return(id, step.answer(query(hash.database, step.command)), at: now.nanoseconds)
        }
    }

    /// - Returns: False if the search has used up its budget.
    func check(_ bounds: TimeBounds) -> Bool {
        let model: KeyValueModel = KeyValueModel(
            early: bounds.early.nanoseconds, late: bounds.late.nanoseconds)
        switch model.check(history, budget: 50_000) {
        case .linearizable: break
        case .undecided: return false
        case .violation(let counterexample):
            violations.report(
                "a hash field lives until its deadline and no longer", found: "\(counterexample)",
                expected: "an order of the operations on the field that explains every reply")
        }
        return true
    }
}
