// SPDX-License-Identifier: Apache-2.0

/// Collects the changes of one command in any order, and turns them into an ``Edit``. The document stays as it is.
///
/// A change within a value that another change removes or replaces has no effect. Do not name the same change twice.
package final class EditPlanner {
    private struct Change {
        let splice: Edit.Splice
        /// The location of the container whose children change; -1 if the root is replaced.
        let parent: Int
        /// The index of that container.
        let parentIndex: Int
        let addedChildren: Int
        let number: Int

        /// Orders the changes of one container at one position: insertions, then a removal, then a replacement that it overrides.
        private var rank: Int { splice.removed.isEmpty ? .min : addedChildren }

        /// At the end of an inner container, the next child of an outer one begins.
        static func < (a: Change, b: Change) -> Bool {
            (a.splice.removed.lowerBound, b.parentIndex, a.rank, a.number)
                < (b.splice.removed.lowerBound, a.parentIndex, b.rank, b.number)
        }
    }

    /// A container around changes, and how its count and its span grow.
    private struct Growth {
        let index: Int
        /// Its position in `ordered`.
        let position: Int
        var children: Int = 0
        var nodes: Int = 0
    }

    package let selector: PathSelector
    private var edit: Edit
    private var changes: [Change] = []
    /// The splices in order. A nil is the place of a container's node, which may have to change.
    private var ordered: [Edit.Splice?] = []
    private var open: [Growth] = []
    private var document: Document { selector.document }

    /// - Parameter values: The values that changes may insert.
    package init(_ selector: PathSelector, values: ParsedValues? = nil) {
        self.selector = selector
        edit = Edit(byteCount: selector.document.pages.byteCount, values: values)
    }

    // MARK: Changes

    /// Replaces a value by one of the planner's values.
    package func replace(_ match: Match, byValueAt index: Int = 0) throws {
        let splice: Edit.Splice = try splice(
            of: index, label: match.node.label, removing: match.nodes, depth: match.depth)
        try add(splice, in: selector.parent(of: match.location), children: 0)
    }

    /// Replaces a value by a scalar with a canonical text.
    package func replace(_ match: Match, by kind: Node.Kind, text: [UInt8]) throws {
        let head: Range<Int> = try ([kind.rawValue] + text).withSpan {
            try addHead(label: match.node.label, body: $0)
        }
        try add(
            Edit.Splice(removed: match.nodes, head: head), in: selector.parent(of: match.location),
            children: 0)
    }

    /// Removes a value other than the root.
    package func remove(_ match: Match) throws {
        try add(
            Edit.Splice(removed: match.nodes), in: selector.parent(of: match.location), children: -1
        )
    }

    /// Removes consecutive children of a container.
    /// - Parameter end: The index after their last node.
    package func remove(_ count: Int, from start: Int, to end: Int, in container: Match) throws {
        guard start < end else { return }
        try add(Edit.Splice(removed: start..<end), in: container.location, children: -count)
    }

    /// Inserts all of the planner's values into an array, before the node with an index.
    package func insertValues(at index: Int, in array: Match) throws {
        guard let values = edit.values else { return }
        guard array.depth + 1 + values.depth <= DocumentLimits.depth else {
            throw DocumentError.tooDeep
        }
        try add(
            Edit.Splice(removed: index..<index, tail: 0..<values.nodeCount), in: array.location,
            children: values.count)
    }

    /// Appends one of the planner's values to an object that has no member with the label.
    package func addMember(_ label: ByteSpan, valueAt index: Int = 0, to object: Match) throws {
        let end: Int = object.nodes.upperBound
        let splice: Edit.Splice = try splice(
            of: index, label: label, removing: end..<end, depth: object.depth + 1)
        try add(splice, in: object.location, children: 1)
    }

    private func splice(of index: Int, label: ByteSpan, removing removed: Range<Int>, depth: Int)
        throws -> Edit.Splice
    {
        guard let values = edit.values else {
            preconditionFailure("a value of an edit without any")
        }
        // A merge inserts parts of its patch, each as deep below the target as it is in the patch, and checks that itself.
        guard index > 0 || depth + values.depth <= DocumentLimits.depth else {
            throw DocumentError.tooDeep
        }
        let node: Node = values.node(at: index)
        return Edit.Splice(
            removed: removed, head: try addHead(label: label, body: node.body),
            tail: index + 1..<index + node.span)
    }

    private func addHead(label: ByteSpan, body: ByteSpan) throws -> Range<Int> {
        let start: Int = edit.heads.count
        guard start + label.count + body.count <= DocumentLimits.bytes else {
            throw DocumentError.tooLarge
        }
        document.meter.charge(bytes: label.count + body.count)
        Node.write(label: label, body: body, to: &edit.heads)
        return start..<edit.heads.count
    }

    private func add(_ splice: Edit.Splice, in parent: Int?, children: Int) throws {
        guard changes.count < DocumentLimits.changes else { throw DocumentError.tooManyChanges }
        document.meter.charge(4)
        changes.append(
            Change(
                splice: splice, parent: parent ?? -1, parentIndex: parent.map(selector.index) ?? -1,
                addedChildren: children, number: changes.count))
    }

    // MARK: Finishing

    /// Orders the changes, and adds those of the containers around them.
    package func finish() throws -> Sliced<Edit> {
        changes.sort(by: <)
        var (next, removed): (Int, Range<Int>) = (0, 0..<0)
        return try document.meter.whileTrue { [self] in
            guard next < changes.count else { return false }
            let change: Change = changes[next]
            next += 1
            // The change is within a removed value, or replaces one.
            if removed.contains(change.parentIndex)
                || change.splice.removed.lowerBound < removed.upperBound
            {
                return true
            }
            if !change.splice.removed.isEmpty { removed = change.splice.removed }
            try accept(change)
            return true
        }.then { [self] in
            try close(downTo: 0)
            return try collect()
        }
    }

    private func accept(_ change: Change) throws {
        var containers: [Int] = []
        var location: Int? = change.parent < 0 ? nil : change.parent
        while let current = location {
            containers.append(selector.index(at: current))
            location = selector.parent(of: current)
        }
        containers.reverse()
        document.meter.charge(containers.count)
        let shared: Int = zip(open, containers).prefix { $0.index == $1 }.count
        try close(downTo: shared)
        for index in containers[shared...] {
            open.append(Growth(index: index, position: ordered.count))
            ordered.append(nil)
        }
        ordered.append(change.splice)
        guard !open.isEmpty else { return }
        open[open.count - 1].children += change.addedChildren
        open[open.count - 1].nodes += change.splice.insertedCount - change.splice.removed.count
    }

    /// Replaces the nodes of the inner containers whose changes are complete.
    private func close(downTo depth: Int) throws {
        while open.count > depth, let growth = open.popLast() {
            if !open.isEmpty { open[open.count - 1].nodes += growth.nodes }
            guard growth.children != 0 || growth.nodes != 0 else { continue }
            let node: Node = document.node(at: growth.index)
            var body: [UInt8] = [node.kind.rawValue]
            body.append(number: node.count + growth.children)
            body.append(number: node.span + growth.nodes)
            ordered[growth.position] = Edit.Splice(
                removed: growth.index..<growth.index + 1,
                head: try body.withSpan { try addHead(label: node.label, body: $0) })
        }
    }

    private func collect() throws -> Sliced<Edit> {
        var (next, end): (Int, Int) = (0, 0)
        return try document.meter.whileTrue { [self] in
            guard next < ordered.count else { return false }
            next += 1
            guard let splice = ordered[next - 1], splice.removed.lowerBound >= end,
                splice.removed.upperBound <= document.nodeCount
            else { return true }
            end = splice.removed.upperBound
            document.meter.charge(8)
            edit.splices.append(splice)
            edit.insertedCount += splice.insertedCount
            edit.insertedBytes += edit.byteCount(of: splice)
            edit.byteCount +=
                edit.byteCount(of: splice) - document.pages.byteCount(of: splice.removed)
            return true
        }.map { [self] in
            guard edit.byteCount <= DocumentLimits.bytes else { throw DocumentError.tooLarge }
            return edit
        }
    }
}

extension Match {
    /// The indexes of the value's nodes.
    package var nodes: Range<Int> { index..<index + node.span }
}
