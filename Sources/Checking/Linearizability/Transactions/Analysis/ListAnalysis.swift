// SPDX-License-Identifier: Apache-2.0

/// Finds the anomalies and dependencies of one list. The longest read gives the order of the appends.
struct ListAnalysis {
    let index: HistoryIndex
    let key: HistoryIndex.Key

    func run(_ graph: inout DependencyGraph, _ findings: inout Findings) {
        guard let longest = key.reads.max(by: { $0.values.count < $1.values.count }) else { return }
        findLostWrites(&findings)
        let order: [Int]? = appends(in: longest, &findings)
        // Without one valid order, the dependencies would be guesses.
        guard allReadsArePrefixes(of: longest, &findings), let order else { return }
        addDependencies(order, &graph, &findings)
    }

    private func findLostWrites(_ findings: inout Findings) {
        func start(_ read: HistoryIndex.Read) -> Int {
            index.transactions[read.transaction].invoked
        }
        guard let last = key.reads.max(by: { start($0) < start($1) }) else { return }
        let present: Set<Int> = Set(last.values)
        for write in key.writes.lazy.map({ index.writes[$0] })
        where index.transactions[write.transaction].acknowledged < start(last)
            && !present.contains(write.value)
        {
            findings.add(
                .lostWrite, [write.transaction, last.transaction],
                """
                \(Wording.name(write.transaction)) appended \(write.value) to \(key.quoted) and was acknowledged.
                \(Wording.name(last.transaction)), the last read of that list, began later and lacks \(write.value).
                """)
        }
    }

    /// The writes behind the elements of a read. Returns nil, with findings, if no execution can produce that list.
    private func appends(in read: HistoryIndex.Read, _ findings: inout Findings) -> [Int]? {
        var order: [Int] = []
        var seen: Set<Int> = []
        let reader: Int = read.transaction
        for value in read.values {
            guard seen.insert(value).inserted else {
                findings.add(
                    .duplicate, [reader],
                    "\(Wording.name(reader)) read \(value) twice in \(key.quoted).")
                continue
            }
            guard let write = index.source(of: value, in: key, reader: reader, &findings) else {
                continue
            }
            if let previous = index.writes[write].previous.map({ index.writes[$0] }),
                !seen.contains(previous.value)
            {
                findings.add(
                    .internalInconsistency, [previous.transaction, reader],
                    """
                    \(Wording.name(previous.transaction)) appended \(previous.value) and then \(value) to \(key.quoted).
                    \(Wording.name(reader)) read \(value) without \(previous.value) before it.
                    """)
                continue
            }
            order.append(write)
        }
        return order.count == read.values.count ? order : nil
    }

    private func allReadsArePrefixes(
        of longest: HistoryIndex.Read, _ findings: inout Findings
    ) -> Bool {
        var allAgree: Bool = true
        var examined: Set<Int> = []
        for read in key.reads {
            let common: Int = read.values.commonPrefixCount(with: longest.values)
            guard common < read.values.count else { continue }
            if allAgree { examined = Set(longest.values) }
            allAgree = false
            findings.add(
                .incompatibleOrder, [read.transaction, longest.transaction],
                """
                Element \(common + 1) of \(key.quoted) is \(read.values[common]) for \(Wording.name(read.transaction)), \
                but \(longest.values[common]) for \(Wording.name(longest.transaction)).
                """)
            for value in read.values[common...] where examined.insert(value).inserted {
                _ = index.source(of: value, in: key, reader: read.transaction, &findings)
            }
        }
        return allAgree
    }

    private func addDependencies(
        _ order: [Int], _ graph: inout DependencyGraph, _ findings: inout Findings
    ) {
        func writer(_ write: Int) -> DependencyGraph.End {
            DependencyGraph.End(index.writes[write].transaction, write: write)
        }
        for (earlier, later) in zip(order, order.dropFirst()) {
            graph.add(.writeWrite, from: writer(earlier), to: writer(later), key: key.number)
        }
        var readersOfAll: [DependencyGraph.End] = []
        for read in key.reads {
            let last: Int? = read.externalCount > 0 ? order[read.externalCount - 1] : nil
            let reader: DependencyGraph.End = DependencyGraph.End(read.transaction, write: last)
            if let last {
                guard index.isVisible(last, in: key, to: read.transaction, &findings) else {
                    continue
                }
                graph.add(.writeRead, from: writer(last), to: reader, key: key.number)
            }
            if read.externalCount < order.count {
                graph.add(
                    .readWrite, from: reader, to: writer(order[read.externalCount]), key: key.number
                )
            } else {
                readersOfAll.append(reader)
            }
        }
        // An append that took effect but that no read shows comes after all the appends that a read shows.
        let observed: Set<Int> = Set(order)
        let unobserved: [DependencyGraph.End] = key.writes
            .filter { !observed.contains($0) && index.tookEffect(index.writes[$0].transaction) }
            .map(writer)
        if let last = order.last {
            for later in unobserved {
                graph.add(.writeWrite, from: writer(last), to: later, key: key.number)
            }
        }
        graph.addAntiDependencies(from: readersOfAll, to: unobserved, key: key.number)
    }
}
