// SPDX-License-Identifier: Apache-2.0

/// Finds the anomalies and dependencies of one register.
///
/// Three rules order the register's versions:
/// - The empty state precedes every version.
/// - A version that a transaction read precedes the version that the same transaction wrote.
/// - If a transaction wrote or read a version and completed before another began, the version precedes any other
///   version that the second transaction wrote or read.
struct RegisterAnalysis {
    private typealias End = DependencyGraph.End

    /// The last write to the register by a transaction that took effect.
    private struct Version {
        let writer: End
        var readers: [End] = []
        /// The earliest completion of a transaction that wrote or read the version.
        var firstCompletion: Int
        /// The latest invocation of a transaction that wrote or read the version.
        var lastInvocation: Int
    }

    let index: HistoryIndex
    let key: HistoryIndex.Key

    func run(_ graph: inout DependencyGraph, _ findings: inout Findings) {
        var versions: [Version] = []
        var versionByWriter: [Int: Int] = [:]
        for write in key.writes where index.writes[write].isFinal {
            let writer: Int = index.writes[write].transaction
            guard index.tookEffect(writer) else { continue }
            versionByWriter[writer] = versions.count
            versions.append(
                Version(
                    writer: End(writer, write: write),
                    firstCompletion: index.transactions[writer].acknowledged,
                    lastInvocation: index.transactions[writer].invoked))
        }

        var readersOfEmpty: [End] = []
        for read in key.reads {
            guard let value = read.values.first else {
                readersOfEmpty.append(End(read.transaction))
                continue
            }
            guard let write = index.source(of: value, in: key, reader: read.transaction, &findings),
                index.isVisible(write, in: key, to: read.transaction, &findings),
                let version = versionByWriter[index.writes[write].transaction]
            else { continue }
            let reader: End = End(read.transaction, write: write)
            guard versions[version].readers.last?.node != reader.node else { continue }
            let transaction: RecordedTransaction = index.transactions[read.transaction]
            graph.add(.writeRead, from: versions[version].writer, to: reader, key: key.number)
            versions[version].readers.append(reader)
            versions[version].firstCompletion = min(
                versions[version].firstCompletion, transaction.acknowledged)
            versions[version].lastInvocation = max(
                versions[version].lastInvocation, transaction.invoked)
        }

        graph.addAntiDependencies(from: readersOfEmpty, to: versions.map(\.writer), key: key.number)
        for version in versions.indices {
            let readers: [End] = versions[version].readers
            let successors: [End] = readers.compactMap { reader in
                versionByWriter[reader.node].map { versions[$0].writer }
            }
            graph.addAntiDependencies(from: readers, to: successors, key: key.number)
            // A reader that also writes could be the target of its own real-time edge.
            versions[version].readers = readers.filter { versionByWriter[$0.node] == nil }
        }
        addRealTimeOrder(versions.sorted { $0.lastInvocation < $1.lastInvocation }, &graph)
    }

    /// Applies the third rule with a linear number of edges.
    private func addRealTimeOrder(_ versions: [Version], _ graph: inout DependencyGraph) {
        let chain: DependencyGraph.Chain = graph.addChain(to: versions.map(\.writer))
        let invocations: [Int] = versions.map(\.lastInvocation)
        // The versions before this position already have a link from outside the chain.
        var linked: Int = 0
        for (position, version) in versions.enumerated() {
            let first: Int = invocations.partitionIndex { $0 > version.firstCompletion }
            let hub: End = graph.addHub()
            graph.add(.inferredWriteWrite, from: version.writer, to: hub, key: key.number)
            for reader in version.readers {
                graph.add(.inferredReadWrite, from: reader, to: hub, key: key.number)
            }
            // The version must not precede itself, so the hub enters the chain after it and links to earlier
            // positions directly. These ranges overlap only in a history that has a cycle anyway.
            if let rest = chain.hub(at: max(first, position + 1)) {
                graph.add(.link, from: hub, to: rest)
            }
            guard first < position else { continue }
            for later in versions[max(first, linked)..<position] {
                graph.add(.link, from: hub, to: later.writer)
            }
            linked = position
        }
    }
}
