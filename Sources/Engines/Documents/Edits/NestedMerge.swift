// SPDX-License-Identifier: Apache-2.0

/// Applies a merge patch to values of which some contain others, the outer ones first.
///
/// One ``Edit`` cannot change a value twice. So each round merges into the outermost values that are left, and copies the document.
package final class NestedMerge {
    private let patch: MergePatch
    private var document: Document
    /// The indexes in `document` of the values that are left, in ascending order.
    private var targets: [Int]

    /// - Parameter targets: The indexes of values other than the root.
    package init(_ patch: MergePatch, into targets: [Int], of document: Document) {
        (self.patch, self.targets, self.document) = (patch, targets.sorted(), document)
    }

    /// - Returns: The whole new document.
    package func run() throws -> Sliced<ParsedValues> {
        var result: ParsedValues = patch.values
        return try document.meter.repeating { [self] in
            try planRound().then(copy).map { [self] values in
                (result, document) = (values, Document(values, document.meter))
                return !targets.isEmpty
            }
        }.map { result }
    }

    /// Leaves the inner values in `targets`.
    private func planRound() throws -> Sliced<Edit> {
        let selector: PathSelector = PathSelector(document)
        let planner: EditPlanner = EditPlanner(selector, values: patch.values)
        var rest: ArraySlice<Int> = exchange(&targets, with: [])[...]
        var open: [(location: Int, end: Int)] = [(0, .max)]
        var next: Int = 1
        return try document.meter.repeating { [self] in
            guard let target = rest.first else { return .done(false) }
            guard target >= next else {
                targets.append(rest.removeFirst())
                return .done(true)
            }
            let (index, end): (Int, Int) = (next, next + document.node(at: next).span)
            next = end
            guard target < end else { return .done(true) }
            while open[open.count - 1].end <= index { open.removeLast() }
            let location: Int = try selector.add(index, in: open[open.count - 1].location)
            guard target == index else {
                open.append((location, end))
                next = index + 1
                return .done(true)
            }
            rest = rest.drop { $0 == target }
            return try patch.apply(to: selector.match(at: location), with: planner).map { true }
        }.then { try planner.finish() }
    }

    /// Gives the targets their new indexes, and drops those that the edit removes.
    private func copy(with edit: Edit) throws -> Sliced<ParsedValues> {
        let values: ParsedValues = ParsedValues(capacity: max(1, edit.byteCount))
        var rest: ArraySlice<Int> = exchange(&targets, with: [])[...]
        return try edit.forEachRecord(of: document) { [self] record, oldIndex in
            if let oldIndex {
                rest = rest.drop { $0 < oldIndex }
                if rest.first == oldIndex { targets.append(values.nodeCount) }
            }
            document.meter.charge(bytes: record.count)
            values.offsets.append(UInt32(values.byteCount))
            try values.records.append(record)
        }.map { values }
    }
}
