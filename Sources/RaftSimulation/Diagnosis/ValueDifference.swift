// SPDX-License-Identifier: Apache-2.0

/// The first place at which two values differ. The order of sets and dictionaries is ignored.
struct ValueDifference {
    private(set) var path: [String] = []
    /// The two differing values at the property path. One is nil for an element that its side lacks.
    let left: ValueTree?
    let right: ValueTree?
    /// The texts of the two compared values at the place where they differ. For sets and dictionaries, they may be two
    /// keys that each occur on only one side.
    private(set) var alternatives: (left: String, right: String)?
    /// Whether the difference lies within an array that has the same elements on both sides, in another order.
    private(set) var isReordering = false

    /// The two differing values, or only one if the other side lacks the element.
    var values: [ValueTree] { [left, right].compactMap { $0 } }

    /// The first numbers in which the two values differ, such as 3 and 5 for "seat 3" and "seat 5".
    var numericAlternatives: (left: String, right: String)? {
        ValueTree.varyingNumerals(in: values).map { ($0[0], $0[1]) }
    }

    /// Finds the first difference between two reflected values, or returns nil if they are equal.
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

    /// The property path to the difference, such as `Bank.accounts["ann"].balance`.
    func path(from root: String) -> String { root + path.joined() }

    /// Returns the property path to the difference with each side's value, such as `Bank.total = 3`.
    func sides(from root: String) -> (left: String, right: String) {
        func side(_ value: ValueTree?) -> String {
            path(from: root)
                + (value.map { " = \(ValueTree.abbreviated($0.text))" } ?? " is absent")
        }
        return (side(left), side(right))
    }

    /// Describes the difference as a change from left to right, such as `Bank.total from 3 to 0`.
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
