// SPDX-License-Identifier: Apache-2.0

/// The edges of a dependency graph, grouped by their source.
struct Adjacency {
    let edges: [DependencyGraph.Edge]
    /// The edges of node `n` are at `starts[n]..<starts[n + 1]`.
    private let starts: [Int]

    init(_ graph: DependencyGraph) {
        var starts: [Int] = Array(repeating: 0, count: graph.nodeCount + 1)
        for edge in graph.edges { starts[Int(edge.from) + 1] += 1 }
        for node in 0..<graph.nodeCount { starts[node + 1] += starts[node] }
        var next: [Int] = starts
        var edges: [DependencyGraph.Edge] = graph.edges
        for edge in graph.edges {
            edges[next[Int(edge.from)]] = edge
            next[Int(edge.from)] += 1
        }
        self.starts = starts
        self.edges = edges
    }

    func outgoing(_ node: Int) -> Range<Int> { starts[node]..<starts[node + 1] }

    /// Each node's strongly connected component, over links and the given kinds of edges (Tarjan's algorithm).
    /// No such edge leads to a component with a higher number.
    func components(over kinds: DependencyGraph.Kinds) -> [Int] {
        let allowed: UInt8 = kinds.union(.link).rawValue
        let count: Int = starts.count - 1
        var component: [Int] = Array(repeating: -1, count: count)
        var discovery: [Int] = component
        var low: [Int] = component
        var nextEdge: [Int] = starts
        var (path, unassigned): ([Int], [Int]) = ([], [])
        var (discovered, assigned): (Int, Int) = (0, 0)
        for root in 0..<count where discovery[root] < 0 {
            path.append(root)
            while let node = path.last {
                if discovery[node] < 0 {
                    (discovery[node], low[node]) = (discovered, discovered)
                    discovered += 1
                    unassigned.append(node)
                }
                if nextEdge[node] < starts[node + 1] {
                    let edge: DependencyGraph.Edge = edges[nextEdge[node]]
                    nextEdge[node] += 1
                    guard edge.kind.rawValue & allowed != 0 else { continue }
                    let target: Int = Int(edge.to)
                    if discovery[target] < 0 {
                        path.append(target)
                    } else if component[target] < 0 {
                        low[node] = min(low[node], discovery[target])
                    }
                    continue
                }
                path.removeLast()
                if let parent = path.last { low[parent] = min(low[parent], low[node]) }
                guard low[node] == discovery[node] else { continue }
                while component[node] < 0 { component[unassigned.removeLast()] = assigned }
                assigned += 1
            }
        }
        return component
    }
}
