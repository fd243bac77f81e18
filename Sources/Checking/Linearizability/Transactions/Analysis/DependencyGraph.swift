// SPDX-License-Identifier: Apache-2.0

/// Which transaction must precede which.
///
/// The first nodes are the transactions. The other nodes are hubs, which keep the graph linear in size where many
/// transactions precede many others. A path from one transaction through hubs to another is one dependency, and its
/// first edge gives the kind.
struct DependencyGraph {
    struct Kinds: OptionSet {
        let rawValue: UInt8

        /// The target appended after the source.
        static var writeWrite: Kinds { Kinds(rawValue: 1) }
        /// The target read a write of the source.
        static var writeRead: Kinds { Kinds(rawValue: 2) }
        /// The source read a state that lacks a write of the target: an anti-dependency.
        static var readWrite: Kinds { Kinds(rawValue: 4) }
        /// The source completed before the target began.
        static var realTime: Kinds { Kinds(rawValue: 8) }
        /// A write-write dependency between register versions that real time orders.
        static var inferredWriteWrite: Kinds { Kinds(rawValue: 16) }
        /// An anti-dependency between register versions that real time orders.
        static var inferredReadWrite: Kinds { Kinds(rawValue: 32) }
        /// An edge that leaves a hub.
        static var link: Kinds { Kinds(rawValue: 64) }
        static var all: Kinds { Kinds(rawValue: 127) }
    }

    /// A node, and the write that its transaction made or read.
    struct End {
        let node: Int
        let write: Int?

        init(_ node: Int, write: Int? = nil) {
            self.node = node
            self.write = write
        }
    }

    /// An edge, packed because a history has millions. A key or write of -1 means none.
    struct Edge {
        let from: Int32
        var to: Int32
        let key: Int32
        let fromWrite: Int32
        var toWrite: Int32
        let kind: Kinds
    }

    /// Hubs in a row. Each hub leads to its own target and to the targets of all later hubs.
    struct Chain {
        fileprivate let nodes: Range<Int>

        func hub(at position: Int) -> End? {
            position < nodes.count ? End(nodes.lowerBound + position) : nil
        }
    }

    let transactionCount: Int
    private(set) var nodeCount: Int
    private(set) var edges: [Edge] = []

    init(transactionCount: Int) {
        self.transactionCount = transactionCount
        nodeCount = transactionCount
    }

    /// Adds an edge, unless both ends are the same node.
    mutating func add(_ kind: Kinds, from: End, to: End, key: Int = -1) {
        guard from.node != to.node else { return }
        edges.append(
            Edge(
                from: Int32(from.node), to: Int32(to.node), key: Int32(key),
                fromWrite: Int32(from.write ?? -1), toWrite: Int32(to.write ?? -1), kind: kind))
    }

    mutating func addHub() -> End {
        nodeCount += 1
        return End(nodeCount - 1)
    }

    mutating func addChain(to targets: [End]) -> Chain {
        let first: Int = nodeCount
        for target in targets {
            let hub: End = addHub()
            add(.link, from: hub, to: target)
            if hub.node > first { add(.link, from: End(hub.node - 1), to: hub) }
        }
        return Chain(nodes: first..<nodeCount)
    }

    /// Makes every reader precede every writer other than itself.
    mutating func addAntiDependencies(from readers: [End], to writers: [End], key: Int) {
        guard !readers.isEmpty, !writers.isEmpty else { return }
        let hub: End = addHub()
        for writer in writers { add(.link, from: hub, to: writer) }
        let writing: Set<Int> = Set(writers.map(\.node))
        // Through the hub, a reader that also writes would precede itself. The first such reader gets direct edges.
        // Any other forms a cycle with the first, so one edge is enough for it.
        var first: End?
        for reader in readers {
            if !writing.contains(reader.node) {
                add(.readWrite, from: reader, to: hub, key: key)
            } else if let first {
                add(.readWrite, from: reader, to: first, key: key)
            } else {
                first = writers.first { $0.node == reader.node }
                for writer in writers { add(.readWrite, from: reader, to: writer, key: key) }
            }
        }
    }

    /// Makes each committed transaction precede those that began after it completed, with three edges per transaction.
    mutating func addRealTimeOrder(
        of transactions: [RecordedTransaction], including isIncluded: (Int) -> Bool
    ) {
        let byInvocation: [Int] = transactions.indices.filter(isIncluded).sorted {
            transactions[$0].invoked < transactions[$1].invoked
        }
        let chain: Chain = addChain(to: byInvocation.map { End($0) })
        let invocations: [Int] = byInvocation.map { transactions[$0].invoked }
        for transaction in byInvocation {
            let end: Int = transactions[transaction].acknowledged
            let next: Int = invocations.partitionIndex { $0 > end }
            if let hub = chain.hub(at: next) { add(.realTime, from: End(transaction), to: hub) }
        }
    }
}
