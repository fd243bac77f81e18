// SPDX-License-Identifier: Apache-2.0

// The lookups that a change of single elements will make. Load plans and slices call these during a probe,
// to find the cold runs that they need.
extension Elements {
    /// Probes the runs that any change of the collection may use.
    func probeChange() {
        guard let cache = root?.allocator.cache else { return }
        // A collection that becomes small is rewritten as a whole.
        if byteCount <= 4 * cache.runBytes { require(0..<count) }
        require(0)
        require(count - 1)
    }

    /// Probes the runs that any change of a hash uses.
    func probeHash(at now: Int64) {
        if isSmallHash { require(0..<count) }
        guard let expiring = expiringFields else { return }
        // Probe the first and the last deadline, and the position at which most new deadlines are inserted.
        expiring.elements.require(0)
        expiring.elements.require(expiring.count - 1..<expiring.count)
        _ = expiring.liveIndexes(at: now)
    }

    /// Probes a field of a hash, and the position at which its new deadline would be inserted.
    func probeField(_ name: ByteView, expiringAt deadline: Int64? = nil) {
        _ = find(name)
        expiringFields?.probe(name, expiringAt: deadline)
    }

    /// Probes a member of a sorted set, and the position at which its new score would be inserted.
    /// - Parameter newScore: Gets the old score, and returns nil if the member is removed.
    func probeMember(_ name: ByteView, newScore: (Double?) -> Double?) {
        let old: Double? = score(of: name)
        guard root?.allocator.cache?.scoreBatch == nil else { return }
        for score in [old, newScore(old)] {
            guard let score, !score.isNaN else { continue }
            _ = search(ElementKey(score: ElementKey.ordered(score), name))
        }
    }

    /// Probes the elements that the next slice of ``PoppedElements/removeElements(of:_:_:_:in:)`` removes.
    func probeRemoval(of places: Range<Int>, _ steps: Int, _ semantics: Semantics) {
        guard places.count < count else { return }
        require(places.prefix(1))
        guard type.layout == .scores else { return require(places.suffix(1)) }
        if keepsFew(without: places, semantics) {
            require(0..<places.lowerBound)
            return require(places.upperBound - 1..<count)
        }
        probeScores(at: requireSlice(of: places, at: .last, steps, semantics))
    }

    /// Probes the name index of a sorted set for the members in a range, which must be in memory.
    func probeScores(at places: Range<Int>) {
        visit(places) { member in
            _ = score(of: member.name)
            return true
        }
    }
}
