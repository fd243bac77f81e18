// SPDX-License-Identifier: Apache-2.0

/// The first place at which two values differ. The order of sets and dictionaries is ignored.
struct ValueDifference {
    private(set) var path: [String] = []
    /// The two values at the path; nil for an element that one side lacks.
    let left: ValueTree?
    let right: ValueTree?
    /// The two alternatives at the difference, as text: two values, or two keys that each occur on only one side.
    private(set) var alternatives: (left: String, right: String)?
    /// Whether the path leads through an array that has the same elements on both sides.
    private(set) var isReordering = false

    /// The values at the path, without an absent one.
    var values: [ValueTree] { [left, right].compactMap { $0 } }

    /// The first numbers in which the two values differ, such as 3 and 5 for "seat 3" and "seat 5".
    var numericAlternatives: (left: String, right: String)? {
        ValueTree.varyingNumerals(in: values).map { ($0[0], $0[1]) }
    }

    /// Returns nil if the values are equal.
    init?(_ left: ValueTree, _ right: ValueTree) {
        guard left.kind != .opaque, right.kind != .opaque else { return nil }
        let isOtherCase =
            left.kind == .enumCase && left.children.first?.step != right.children.first?.step
        if left.kind != right.kind || left.name != right.name || isOtherCase {
            self.init(path: [], left: left, right: right, alternatives: (left.text, right.text))
        } else if let difference = Self.inChildren(left, right).first(where: { _ in true }) {
            self = difference
        } else {
            return nil
        }
    }

    private init(
        path: [String], left: ValueTree?, right: ValueTree?, alternatives: (String, String)?
    ) {
        (self.path, self.left, self.right, self.alternatives) = (path, left, right, alternatives)
    }

    /// The first difference in each property of two structs or classes.
    static func perProperty(_ left: ValueTree, _ right: ValueTree) -> [ValueDifference] {
        guard left.kind == .record, left.name == right.name else {
            return ValueDifference(left, right).map { [$0] } ?? []
        }
        return Array(inChildren(left, right))
    }

    /// The differences between the children of two values of one type, computed on demand.
    private static func inChildren(
        _ left: ValueTree, _ right: ValueTree
    ) -> some Sequence<ValueDifference> {
        let (inLeft, inRight) = (left.childrenByStep, right.childrenByStep)
        let onlyLeft = left.children.filter { inRight[$0.step] == nil }
        let onlyRight = right.children.filter { inLeft[$0.step] == nil }
        let steps = (left.children + onlyRight).map(\.step)
        return (left.isUnordered ? steps.sorted() : steps).lazy.compactMap { step in
            guard let first = inLeft[step], let second = inRight[step] else {
                let keys = zip(onlyLeft.map(\.key).sorted(), onlyRight.map(\.key).sorted())
                return ValueDifference(
                    path: [step], left: inLeft[step], right: inRight[step],
                    alternatives: Array(keys).first)
            }
            guard var difference = ValueDifference(first, second) else { return nil }
            difference.path.insert(step, at: 0)
            if left.kind == .array, left.sortedElements == right.sortedElements {
                difference.isReordering = true
            }
            return difference
        }
    }

    /// The path, such as `Bank.accounts["ann"].balance`.
    func path(from root: String) -> String { root + path.joined() }

    /// The path with each of the two values, such as `Bank.total = 3`.
    func sides(from root: String) -> (left: String, right: String) {
        func side(_ value: ValueTree?) -> String {
            path(from: root)
                + (value.map { " = \(ValueTree.abbreviated($0.text))" } ?? " is absent")
        }
        return (side(left), side(right))
    }

    /// A sentence part such as `Bank.total from 3 to 0`.
    func change(from root: String) -> String {
        let (old, new) = (left?.text ?? "absent", right?.text ?? "absent")
        return
            "\(path(from: root)) from \(ValueTree.abbreviated(old)) to \(ValueTree.abbreviated(new))"
    }
}

extension ValueTree {
    fileprivate var childrenByStep: [String: ValueTree] {
        Dictionary(children.map { ($0.step, $0.value) }) { first, _ in first }
    }

    fileprivate var sortedElements: [String] { children.map(\.value.text).sorted() }
}
