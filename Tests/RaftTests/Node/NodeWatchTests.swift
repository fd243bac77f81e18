// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform
import Testing

@Suite(.serialized, .timeLimit(.minutes(1))) struct NodeWatchTests {
    /// What somebody has seen of a counter.
    private final class Sight: Sendable {
        let seen = Locked<[(total: Int64, index: LogIndex)]>([])

        init(_ node: RaftNode<Counter>) {
            node.watch { [seen] counter, context in
                seen.withLock { $0.append((counter.total, context.appliedIndex)) }
            }
        }

        var totals: [Int64] {
            seen.withLock { seen in
                seen.reduce(into: []) { if $0.last != $1.total { $0.append($1.total) } }
            }
        }
    }

    @Test func `who watches a state sees it after every entry, on every member`() async throws {
        let group = try TestGroup(members: 3)
        let nodes = try await group.startAll()
        let sights = nodes.map { Sight($0.node) }
        for number in 1...9 {
            let applied = try await nodes[number % 3].node.propose(1)
            // Before the one who proposed it hears of it.
            #expect(sights[number % 3].totals.last == applied.output)
        }
        for (running, sight) in zip(nodes, sights) {
            #expect(try await running.node.read { $0.total } == 9)
            #expect(sight.totals == Array(0...9))
            let indexes = sight.seen.withLock { $0.map(\.index.rawValue) }
            #expect(zip(indexes, indexes.dropFirst()).allSatisfy { $1 == $0 + 1 })
        }
        for running in nodes { try await running.stop() }
    }
}
