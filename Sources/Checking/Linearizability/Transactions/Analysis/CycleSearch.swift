// SPDX-License-Identifier: Apache-2.0

/// Finds one cycle in each strongly connected component: the shortest cycle of the most severe kind.
struct CycleSearch {
    private typealias Kinds = DependencyGraph.Kinds

    /// The cycles that consist of one `first` edge and a path of `rest` edges.
    private struct Pattern {
        let first: Kinds
        let rest: Kinds
    }

    /// G0, G1c, G-single and G2, then their real-time variants. Together the patterns match every cycle.
    /// Inferred write-write edges come last, because a stale read of a register also forms a cycle of those.
    private static let patterns: [Pattern] = [
        Pattern(first: .writeWrite, rest: .writeWrite),
        Pattern(first: .writeRead, rest: [.writeWrite, .writeRead]),
        Pattern(first: .readWrite, rest: [.writeWrite, .writeRead]),
        Pattern(first: .readWrite, rest: [.writeWrite, .writeRead, .readWrite]),
        Pattern(first: .writeWrite, rest: [.writeWrite, .realTime]),
        Pattern(first: .writeRead, rest: [.writeWrite, .writeRead, .realTime]),
        Pattern(
            first: [.readWrite, .inferredReadWrite], rest: [.writeWrite, .writeRead, .realTime]),
        Pattern(
            first: [.readWrite, .inferredReadWrite],
            rest: Kinds.all.subtracting(.inferredWriteWrite)),
        Pattern(first: .inferredWriteWrite, rest: .all),
    ]

    /// A pattern with the components that confine its search.
    private struct Scope {
        let pattern: Pattern
        /// The components over all the pattern's edges. A cycle stays inside one.
        let component: [Int]
        /// The components over the `rest` edges. Their numbers never rise along the path.
        let rank: [Int]
    }

    private let graph: Adjacency
    private let transactionCount: Int
    /// For each node, the number of the last search that reached it, and the edge by which that search arrived.
    private var visits: [(search: Int, edge: Int)]
    private var searchCount: Int = 0
    /// How many more edges the searches may follow in this component. The limit keeps the total time linear.
    private var budget: Int = 0

    init(_ graph: DependencyGraph) {
        self.graph = Adjacency(graph)
        transactionCount = graph.transactionCount
        visits = Array(repeating: (0, 0), count: graph.nodeCount)
    }

    mutating func cycles() -> [Cycle] {
        var remaining: [[Int]] = cyclicComponents()
        var found: [Cycle] = []
        for pattern in Self.patterns where !remaining.isEmpty {
            let component: [Int] = graph.components(over: pattern.first.union(pattern.rest))
            let rank: [Int] =
                pattern.rest.contains(pattern.first)
                ? component : graph.components(over: pattern.rest)
            let scope: Scope = Scope(pattern: pattern, component: component, rank: rank)
            remaining.removeAll { nodes in
                guard let cycle = shortestCycle(among: nodes, scope) else { return false }
                found.append(cycle)
                return true
            }
        }
        return found
    }

    /// The nodes of each component that has more than one.
    private func cyclicComponents() -> [[Int]] {
        let component: [Int] = graph.components(over: .all)
        var sizes: [Int] = Array(repeating: 0, count: component.count)
        for number in component { sizes[number] += 1 }
        var positions: [Int: Int] = [:]
        var groups: [[Int]] = []
        for (node, number) in component.enumerated() where sizes[number] > 1 {
            let position: Int = positions[number] ?? groups.count
            if position == groups.count {
                positions[number] = position
                groups.append([])
            }
            groups[position].append(node)
        }
        return groups
    }

    private mutating func shortestCycle(among nodes: [Int], _ scope: Scope) -> Cycle? {
        budget = 20_000 + 100 * nodes.count
        var best: Cycle?
        for node in nodes {
            for edge in graph.outgoing(node)
            where scope.pattern.first.contains(graph.edges[edge].kind) {
                best = cycle(through: edge, shorterThan: best?.edges.count ?? .max, scope) ?? best
                if budget < 0 || best?.edges.count == 2 { return best }
            }
        }
        return best
    }

    /// A breadth-first search for the way back to the source of `first`. Links add nothing to the length.
    private mutating func cycle(through first: Int, shorterThan limit: Int, _ scope: Scope)
        -> Cycle?
    {
        let home: Int = Int(graph.edges[first].from)
        searchCount += 1
        var level: [Int] = [first]
        var length: Int = 1
        while !level.isEmpty, length < limit {
            var next: [Int] = []
            while let arrival = level.popLast() {
                budget -= 1
                let node: Int = Int(graph.edges[arrival].to)
                guard visits[node].search != searchCount,
                    scope.component[node] == scope.component[home],
                    scope.rank[node] >= scope.rank[home]
                else { continue }
                visits[node] = (searchCount, arrival)
                if node == home { return trace(from: first) }
                for edge in graph.outgoing(node) {
                    if node >= transactionCount {
                        level.append(edge)
                    } else if scope.pattern.rest.contains(graph.edges[edge].kind) {
                        next.append(edge)
                    }
                }
            }
            level = next
            length += 1
        }
        return nil
    }

    /// Follows the arrival edges backwards around the cycle, and merges each run of links into the edge before it.
    private func trace(from first: Int) -> Cycle {
        var path: [Int] = [visits[Int(graph.edges[first].from)].edge]
        while let last = path.last, last != first {
            path.append(visits[Int(graph.edges[last].from)].edge)
        }
        var edges: [DependencyGraph.Edge] = []
        for edge in path.reversed().map({ graph.edges[$0] }) {
            if edge.kind == .link {
                edges[edges.count - 1].to = edge.to
                edges[edges.count - 1].toWrite = edge.toWrite
            } else {
                edges.append(edge)
            }
        }
        return Cycle(edges: edges)
    }
}
