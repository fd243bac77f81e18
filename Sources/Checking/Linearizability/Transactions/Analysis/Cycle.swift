// SPDX-License-Identifier: Apache-2.0

/// Transactions that each must precede the next, and the last the first.
struct Cycle {
    /// The dependencies in order. Both ends of each are transactions.
    let edges: [DependencyGraph.Edge]

    var kind: Anomaly.Kind {
        func count(_ kinds: DependencyGraph.Kinds) -> Int {
            edges.count { kinds.contains($0.kind) }
        }
        let needsRealTime: Bool = count([.realTime, .inferredWriteWrite, .inferredReadWrite]) > 0
        switch (count([.readWrite, .inferredReadWrite]), count(.writeRead)) {
        case (0, 0): return needsRealTime ? .g0Realtime : .g0
        case (0, _): return needsRealTime ? .g1cRealtime : .g1c
        case (1, _): return needsRealTime ? .gSingleRealtime : .gSingle
        case (_, _): return needsRealTime ? .g2Realtime : .g2
        }
    }

    func explanation(_ index: HistoryIndex) -> String {
        let lines: [String] = edges.map { edge in
            "\(Wording.name(edge.from)) before \(Wording.name(edge.to)): \(Self.reason(for: edge, index))."
        }
        return (["No serial order satisfies all of these:"] + lines).joined(separator: "\n  ")
    }

    private static func reason(for edge: DependencyGraph.Edge, _ index: HistoryIndex) -> String {
        let (source, target): (String, String) = (Wording.name(edge.from), Wording.name(edge.to))
        guard edge.kind != .realTime else { return "\(source) completed before \(target) began" }
        func value(_ write: Int32) -> String {
            write < 0 ? "no value" : "\(index.writes[Int(write)].value)"
        }
        let (old, new): (String, String) = (value(edge.fromWrite), value(edge.toWrite))
        let key: String = index.keys[Int(edge.key)].quoted
        let isList: Bool = index.keys[Int(edge.key)].isList == true
        if edge.kind == .writeRead {
            return
                "\(target) read \(old) from \(key), which \(source) \(isList ? "appended" : "wrote")"
        }
        if edge.kind == .writeWrite {
            return "\(source) appended \(old) to \(key) before \(target) appended \(new)"
        }
        if edge.kind == .readWrite {
            return isList
                ? "\(source) read \(key) without \(new), which \(target) appended"
                : "\(source) read \(old) from \(key), which \(target) replaced with \(new)"
        }
        let access: String =
            edge.kind == .inferredReadWrite ? "read \(old) from" : "wrote \(old) to"
        return """
            \(source) \(access) \(key), and \(target) wrote the newer \(new)
                (\(versionOrder(of: edge, index)))
            """
    }

    /// Names the two transactions whose real-time order shows which value of a register is newer.
    private static func versionOrder(of edge: DependencyGraph.Edge, _ index: HistoryIndex) -> String
    {
        /// Of the transactions that wrote or read the value, the one that `rank` puts first.
        func access(to write: Int32, rank: (RecordedTransaction, RecordedTransaction) -> Bool)
            -> String
        {
            let write: HistoryIndex.Write = index.writes[Int(write)]
            var best: Int = write.transaction
            for read in index.keys[Int(edge.key)].reads
            where read.values == [write.value]
                && rank(index.transactions[read.transaction], index.transactions[best])
            {
                best = read.transaction
            }
            return
                "\(Wording.name(best)), which \(best == write.transaction ? "wrote" : "read") \(write.value),"
        }
        let earlier: String = access(to: edge.fromWrite) { $0.acknowledged < $1.acknowledged }
        let later: String = access(to: edge.toWrite) { $0.invoked > $1.invoked }
        return "\(earlier) completed before \(later) began"
    }
}
