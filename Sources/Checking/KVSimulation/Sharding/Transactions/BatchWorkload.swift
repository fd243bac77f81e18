// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import SwiftRaftNumerics

/// Has many clients of one node append to the same two lists at once, so that their transactions run as batches, while others
/// read both lists.
///
/// Every write appends to both lists, so a read that is atomic finds them equally long.
final class BatchWorkload: FeatureClient {
    private lazy var lists: ListWorkload = ListWorkload(cluster.violations)
    private var round: Int = 0

    override func beginRound() {
        guard
            let node = cluster.nodeIDs.filter(cluster.acceptsAnyKeys).randomElement(using: &random),
            cluster.allGroupsSupport(.crossGroupTransactions)
        else { return start() }
        round += 1
        let tags: [String] = ShardedWorkloads.tags.shuffled(using: &random)
        let owners: [GroupNumber?] = tags.map {
            cluster.groups.map?.owners[KeySlot.of(Array($0.utf8))].group
        }
        let other: Int = owners.firstIndex { $0 != owners[0] } ?? 1
        let keys: [String] = [tags[0], tags[other]].map {
            "ordered:batch\(round)\($0)"
        }
        for _ in 0..<random.number(in: 4...8) {
            // Several transactions on one connection run as a merged pipeline.
            write(keys, count: random.one(of: [1, 1, 1, 3]), on: connect(to: node))
        }
        read(keys, times: 3, on: connect(to: node))
        readInOrder(keys, times: 3, on: connect(to: node))
    }

    override func verify(on connection: ClientConnection) {
        lists.check(cluster.settlement.query)
    }

    private func write(_ keys: [String], count: Int, on connection: ClientConnection) {
        let requests: [ListRequest] = (0..<count).map { _ in
            ListRequest(keys.map(lists.push), &random)
        }
        let commands: [[String]] = requests.flatMap(\.commands)
        send(commands, on: connection) { [unowned self] result in
            expectOnlyRefusals(in: result, of: commands)
            var replies: ArraySlice<Value> = result.replies[...]
            for request in requests {
                let results: [Value] = request.takeResults(from: &replies)
                for (command, reply) in zip(request.operations, results) {
                    lists.record(command, reply)
                }
                expectEqualLengths(results)
            }
        }
    }

    private func read(_ keys: [String], times: Int, on connection: ClientConnection) {
        let commands: [[String]] = ClientCall.transaction(keys.map { ["LLEN", $0] })
        send(commands, on: connection) { [unowned self] result in
            expectOnlyRefusals(in: result, of: commands)
            if result.isComplete { expectEqualLengths(result.replies.last?.elements ?? []) }
            if times > 1 { read(keys, times: times - 1, on: connection) }
        }
    }

    /// The reads of a pipeline take effect in order, so the lengths never fall.
    private func readInOrder(_ keys: [String], times: Int, on connection: ClientConnection) {
        let commands: [[String]] = (keys + keys + keys).map { ["LLEN", $0] }
        send(commands, on: connection) { [unowned self] result in
            expectOnlyRefusals(in: result, of: commands)
            let lengths: [Int64] = result.replies.compactMap(\.integer)
            if lengths != lengths.sorted() {
                cluster.violations.report(
                    "a pipeline on the proxy port takes effect in order",
                    found: "the lengths \(lengths) of \(keys)",
                    expected: "lengths that never fall")
            }
            if times > 1 { readInOrder(keys, times: times - 1, on: connection) }
        }
    }

    private func expectEqualLengths(_ replies: [Value]) {
        guard Set(replies.compactMap(\.integer)).count > 1 else { return }
        cluster.violations.report(
            "a transaction commits in all of its groups or in none",
            found: "the lengths \(replies.map(\.outline))",
            expected: "equal lengths")
    }
}
