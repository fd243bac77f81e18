// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// Sends two mixed pipelines and several transactions at once to lists in several groups. The lengths in their replies must fit one
/// serial order that keeps the order of each pipeline.
final class PipelineWorkload: FeatureClient {
    /// The position of a command or a transaction in the history of each of its lists.
    private typealias Effect = [(key: String, position: Int64)]

    private let lists: ListWorkload
    /// What each connection of this round has executed, in the order of sending.
    private var sequences: [[Effect]] = []
    /// False if the round began during an upgrade. A group at an earlier machine version keeps only each slot's order.
    private var isOrderPromised: Bool = false

    init(_ cluster: ShardedCluster, _ lists: ListWorkload, random: SplitMix64) {
        self.lists = lists
        let longestPause: UInt64 = cluster.profile.has(.earlyTimeouts) ? 400 : 1200
        super.init(cluster, longestPause: longestPause, random: random)
    }

    override func beginRound() {
        let nodes: [MemberID] = cluster.nodeIDs.filter(cluster.acceptsAnyKeys)
        guard !nodes.isEmpty else { return start() }
        sequences = []
        isOrderPromised = cluster.allGroupsSupport(.crossGroupTransactions)
        var tags: [String] = Array(
            ShardedWorkloads.tags.shuffled(using: &random).prefix(random.number(in: 2...4)))
        if cluster.profile.has(.databases), nodes.allSatisfy(cluster.acceptsDatabases),
            random.isOne(in: 2)
        {
            tags.insert(ListRequest.databaseTag, at: random.number(in: 0...tags.count))
        }
        let keys: [String] = tags.map(lists.orderedKey)
        // Most of the transactions share a node, which can run them together.
        let node: MemberID = random.one(of: nodes)
        for _ in 0..<random.number(in: 1...4) {
            run(
                [ListRequest(keys.suffix(2).map(lists.push), &random)],
                on: random.isOne(in: 4) ? random.one(of: nodes) : node)
        }
        for order in [keys, keys.reversed()] {
            let requests: [ListRequest] = (order + order.prefix(random.number(in: 0...4))).map {
                key in
                let second: [String] =
                    isOrderPromised && key != keys[0] && random.isOne(in: 5) ? [keys[0]] : []
                return ListRequest(
                    ([key] + second).map {
                        random.isOne(in: 3) ? ["LLEN", $0] : lists.push(to: $0)
                    }, &random)
            }
            run(requests, on: random.one(of: nodes))
        }
    }

    private func run(_ requests: [ListRequest], on node: MemberID) {
        let commands: [[String]] = requests.flatMap(\.commands)
        send(commands, on: connect(to: node)) { [unowned self] result in
            expectOnlyRefusals(in: result, of: commands)
            var replies: ArraySlice<Value> = result.replies[...]
            check(requests.map { record($0.operations, $0.takeResults(from: &replies)) })
        }
    }

    private func record(_ commands: [[String]], _ replies: [Value]) -> Effect {
        zip(commands, replies).compactMap { command, reply in
            let isRead: Bool = command[0] == "LLEN"
            if !isRead { lists.record(command, reply) }
            // A read lies between two appends.
            return reply.integer.map { (command[1], 2 * $0 + (isRead ? 1 : 0)) }
        }
    }

    private func check(_ sequence: [Effect]) {
        if isOrderPromised {
            sequences.append(sequence)
        } else {
            for key in Set(sequence.compactMap(\.first?.key)).sorted() {
                sequences.append(sequence.filter { $0.first?.key == key })
            }
        }
        var rest: [[Effect]] = sequences
        func mayBeNext(_ effect: Effect) -> Bool {
            effect.allSatisfy { own in
                !rest.joined().joined().contains { $0.key == own.key && $0.position < own.position }
            }
        }
        while let next = rest.firstIndex(where: { $0.first.map(mayBeNext) == true }) {
            rest[next].removeFirst()
        }
        guard !rest.joined().isEmpty else { return }
        cluster.violations.report(
            "a pipeline on the proxy port takes effect in order", found: "a cycle in \(rest)",
            expected: "one order of the commands in all groups")
    }
}
