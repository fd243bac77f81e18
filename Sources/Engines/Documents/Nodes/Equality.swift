// SPDX-License-Identifier: Apache-2.0

extension Document {
    /// Whether a value equals one of another document. The order of members does not matter.
    /// - Parameter mixesNumbers: Whether 1 equals 1.0.
    package func equals(
        _ index: Int, _ otherIndex: Int, of other: Document, mixesNumbers: Bool = false,
        depth: Int = 0
    ) throws
        -> Sliced<Bool>
    {
        let (a, b): (Node, Node) = (node(at: index), other.node(at: otherIndex))
        if mixesNumbers, let a = Number(a), let b = Number(b) {
            meter.charge(4)
            return .done(!(a < b) && !(b < a))
        }
        guard areEqual(a.body, b.body), depth <= DocumentLimits.depth else { return .done(false) }
        guard a.count > 0 else { return .done(true) }
        let first: Children = Children(of: otherIndex, b)
        var (mine, theirs): (Children, Children) = (Children(of: index, a), first)
        var member: (index: Int, node: Node)? = mine.next(in: self)
        var misses: Int = 0
        // The search for a member goes on where the last one has ended, so the same order takes linear time.
        return try meter.repeating {
            guard let wanted = member, misses <= b.count else { return .done(false) }
            guard let candidate = theirs.next(in: other) else {
                (theirs, misses) = (first, misses + 1)
                return .done(true)
            }
            guard self.areEqual(wanted.node.label, candidate.node.label) else {
                misses += 1
                return .done(true)
            }
            return try self.equals(
                wanted.index, candidate.index, of: other, mixesNumbers: mixesNumbers,
                depth: depth + 1
            ).map {
                if $0 { (member, misses) = (mine.next(in: self), 0) }
                return $0
            }
        }.map { member == nil }
    }
}
