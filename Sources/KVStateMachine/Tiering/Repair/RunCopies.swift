// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Collects the parts of a tree that may contain a run which another member has lost.
struct RunCopies {
    private let root: TreeNode
    private let locator: ValueLocator

    /// How many bytes the run may have shifted, because the two members have applied different log entries.
    private static var margin: Int { 192 << 10 }

    /// - Returns: The candidates, the cheapest first.
    static func all(below root: TreeNode, for locator: ValueLocator) -> [ValueCopy] {
        let copies: RunCopies = RunCopies(root: root, locator: locator)
        let (extent, type): (Extent, DataType) = (locator.extent, root.type)
        let candidates: [[ValueCopy.Piece]?] = [
            copies.pieces(margin: 0) { _ in false }, copies.pieces(margin: margin) { _ in false },
            copies.pieces(margin: margin, needsUndo: true) { $0.isAtOrAfter(locator.revision) },
            copies.pieces(margin: margin, needsUndo: true) { _ in true },
        ]
        return candidates.compactMap { pieces in
            pieces.map { ValueCopy($0) { extent.find(in: $0, type) } }
        }
    }

    /// - Parameters:
    ///   - needsUndo: True to return nil unless the former copy of at least one run was used.
    ///   - undoes: Selects the runs whose former copy is used in place of their current contents.
    private func pieces(margin: Int, needsUndo: Bool = false, undoes: (FormerRun) -> Bool)
        -> [ValueCopy.Piece]?
    {
        let core: Range<Int> = locator.offset..<locator.offset + max(1, locator.extent.bytes)
        var pieces: [ValueCopy.Piece] = []
        var hasUndone: Bool = false
        func visit(_ node: TreeNode, at start: Int) {
            let range: Range<Int> = start..<start + node.extent.bytes
            guard range.overlaps(core.lowerBound - margin..<core.upperBound + margin) else {
                return
            }
            // Skip a very large node that lies only in the margin. It is not worth the memory.
            if node.isPage || node.run != nil, range.count > 4 * margin, !range.overlaps(core) {
                return
            }
            if let former = node.run?.former, undoes(former) {
                hasUndone = true
                if let address = former.address { pieces.append(.stored(address)) }
            } else if let run = node.run, run.isCold, let address = run.address {
                pieces.append(.stored(address))
            } else if node.isPage {
                pieces.append(.bytes(node.page.bytes))
            } else {
                var offset: Int = start
                for branch in node.branches {
                    visit(branch.node, at: offset)
                    offset += branch.extent.bytes
                }
            }
        }
        visit(root, at: 0)
        return pieces.isEmpty || needsUndo && !hasUndone ? nil : pieces
    }
}

/// The stored copy that a run had before its recent changes. Its file may have been deleted since.
struct FormerRun {
    /// nil if the run was split off the one before it, whose former copy includes it.
    var address: ValueAddress?
    /// The store's revision at the first of those changes.
    let revision: UInt32

    /// The number of log entries during which further changes of the run keep this copy as the former one.
    private static var lifetime: UInt32 { 1024 }

    func isAtOrAfter(_ other: UInt32) -> Bool { Int32(bitPattern: revision &- other) >= 0 }

    func isRecent(at now: UInt32) -> Bool { now &- revision <= Self.lifetime }
}
