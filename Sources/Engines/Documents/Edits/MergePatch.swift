// SPDX-License-Identifier: Apache-2.0

/// A JSON merge patch (RFC 7396).
package struct MergePatch {
    /// The patch as it was sent.
    package let original: ParsedValues
    /// The patch without the members that delete. The ``EditPlanner`` has to have these as its values.
    package let values: ParsedValues

    private struct Member {
        let label: ByteSpan
        let index: Int
        /// Its index among the values; nil if it deletes.
        let valueIndex: Int?
        var isApplied: Bool = false
    }

    package static func parse(_ text: ByteBuffer, _ meter: WorkMeter) throws -> Sliced<MergePatch> {
        try TextParser.parse([text], meter).then { original in
            guard original.hasNullMembers else {
                return .done(MergePatch(original: original, values: original))
            }
            return try TextParser.parse([text], meter, dropsNullMembers: true).map {
                MergePatch(original: original, values: $0)
            }
        }
    }

    package func apply(to target: Match, with planner: EditPlanner) throws -> Sliced<Void> {
        guard target.depth + values.depth <= DocumentLimits.depth else {
            throw DocumentError.tooDeep
        }
        return try apply(0, valueIndex: 0, to: target, planner)
    }

    /// The recursion is as deep as the patch, which the parser has limited.
    private func apply(_ index: Int, valueIndex: Int, to target: Match, _ planner: EditPlanner)
        throws
        -> Sliced<Void>
    {
        let patch: Node = original.node(at: index)
        guard patch.kind == .object, target.node.kind == .object else {
            return .done(try planner.replace(target, byValueAt: valueIndex))
        }
        let (selector, meter): (PathSelector, WorkMeter) = (
            planner.selector, planner.selector.document.meter
        )
        var (members, numbers): ([Member], LabelIndex) = ([], LabelIndex())
        var (next, nextValue): (Int, Int) = (index + 1, valueIndex + 1)
        var (existing, left): (Children, Int) = (
            Children(of: target.index, target.node), patch.count
        )
        return try meter.whileTrue {
            guard members.count < patch.count else { return false }
            let node: Node = original.node(at: next)
            meter.charge(2 + node.label.count / 32)
            numbers.set(members.count, for: node.label)
            members.append(
                Member(
                    label: node.label, index: next, valueIndex: node.kind == .null ? nil : nextValue
                ))
            next += node.span
            if node.kind != .null { nextValue += values.node(at: nextValue).span }
            return true
        }.then {
            try meter.repeating {
                guard left > 0, let old = existing.next(in: selector.document) else {
                    return .done(false)
                }
                meter.charge(2 + old.node.label.count / 32)
                guard let number = numbers.value(of: old.node.label) else { return .done(true) }
                (members[number].isApplied, left) = (true, left - 1)
                let match: Match = selector.match(
                    at: try selector.add(old.index, in: target.location))
                guard let value = members[number].valueIndex else {
                    try planner.remove(match)
                    return .done(true)
                }
                return try apply(members[number].index, valueIndex: value, to: match, planner).map {
                    true
                }
            }
        }.then {
            try meter.forEach(members.indices) {
                guard !members[$0].isApplied, let value = members[$0].valueIndex else {
                    return .done(())
                }
                return .done(try planner.addMember(members[$0].label, valueAt: value, to: target))
            }
        }
    }
}
