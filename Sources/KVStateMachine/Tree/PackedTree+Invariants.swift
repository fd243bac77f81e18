// SPDX-License-Identifier: Apache-2.0

extension PackedTree {
    /// Traps if the elements are out of order, or if a node's summary does not match its contents.
    /// - Parameter isStaged: True if a move may have sent only a part of the secondary tree.
    /// - Returns: The size of the collection in bytes.
    func checkInvariants(isStaged: Bool = false) -> Int {
        precondition(!isSmall, "\(byteCount) bytes lie outside of their entry")
        precondition(countedBytes == byteCount, "\(byteCount) bytes counted as \(countedBytes)")
        guard !hasColdRuns else {
            root.checkBranches()
            secondary?.root.checkBranches()
            return byteCount
        }
        precondition(elements.recount == root.extent, "a collection is not what it is summed up as")
        if type.layout != .fields || !isSmallHash { elements.checkOrder() }
        root.checkBranches()
        if type.layout == .fields {
            precondition(
                isStaged || elements.isValidHash, "a hash has duplicate or inconsistent fields")
            secondary?.elements.checkOrder()
            secondary?.root.checkBranches()
        } else if let secondary, !isStaged {
            precondition(secondary.count == count, "\(secondary.count) scores of \(count) members")
            secondary.elements.checkOrder()
            secondary.root.checkBranches()
            elements.visit { element in
                let score = secondary.elements.find(element.name)?.score
                precondition(
                    score == element.score,
                    "a member has the scores \(element.score) and \(score as Any)")
                return true
            }
        } else {
            precondition(
                type.layout != .scores || isStaged,
                "\(count) members of a large sorted set without an index")
        }
        return byteCount
    }
}

extension Elements {
    fileprivate func checkOrder() {
        guard type.layout != .sequence else { return }
        var last: ElementKey?
        visit { element in
            let key = element.key(type)
            if let last {
                precondition(
                    last.word < key.word || last.word == key.word && last.name < key.name,
                    "elements are out of order")
            }
            last = key
            return true
        }
    }
}

extension TreeNode {
    /// Stops the process unless all pages are at one depth, and every branch describes its node.
    /// - Returns: The depth.
    @discardableResult
    fileprivate func checkBranches() -> Int {
        var depth = run == nil ? 0 : 1
        for branch in branches {
            let its = 1 + branch.node.checkBranches()
            precondition(depth == 0 || depth == its, "pages at the depths \(depth) and \(its)")
            precondition(branch.isCurrent, "a branch does not describe its node")
            depth = its
        }
        return depth
    }
}
