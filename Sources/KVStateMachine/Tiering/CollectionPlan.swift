// SPDX-License-Identifier: Apache-2.0

/// Helps a ``LoadPlan`` to probe the runs of a large collection that a write will change.
///
/// A lookup that meets a cold run returns a wrong result. So the lookups that depend on it wait for the next attempt.
struct CollectionPlan {
    let call: CommandCall
    let key: ByteView
    let elements: Elements
    let cache: ValueCache
    let now: Int64

    /// The most elements of one command that are looked up in advance. A probe is not sliced.
    static var maximumLookups: Int { 4096 }
    /// The lookup limit for a command that prepares its later slices itself.
    static var lookupsPerSlice: Int { 256 }

    /// Probes a command's small collections of one type, and calls `body` for each large one.
    static func probe(
        _ type: DataType, of call: CommandCall, in keyspace: borrowing Keyspace,
        _ cache: ValueCache, _ body: (CollectionPlan, inout CommandCall) -> Void
    ) {
        let now: Int64 = keyspace.now
        keyspace.visitKeys(of: call) { entry in
            guard entry.type == type else { return }
            // A collection that is about to become small is rewritten as a whole.
            guard let tree = entry.tree, tree.byteCount > cache.runBytes / 2 else {
                return entry.requireAll()
            }
            var rest: CommandCall = call
            rest.position = 0
            _ = rest.next()
            body(
                CollectionPlan(
                    call: call, key: entry.key, elements: tree.elements, cache: cache, now: now),
                &rest)
        }
    }

    /// Calls `body` as long as `count` arguments are left, at most `limit` times.
    func forEach(
        _ rest: inout CommandCall, of count: Int = 1, limit: Int = maximumLookups,
        _ body: (inout CommandCall) -> Void
    ) {
        var left: Int = limit
        while left > 0, rest.has(count) {
            body(&rest)
            left -= 1
        }
    }

    /// Loads nothing in advance. The command must be one that prepares its slices, and then prepares the first one too.
    func leaveToSlices() { cache.probe.isPartial = true }

    /// Probes the element before an index. An insertion goes behind that element, and a search may pass through it.
    func probeAround(_ place: Int) { elements.require(max(0, place - 1)..<place) }

    /// How many elements a pop takes at most, if its last argument may be a count.
    var popCount: Int {
        var (rest, last): (CommandCall, ByteView) = (call, .empty)
        rest.position = 0
        _ = rest.next()
        while !rest.isEmpty { last = rest.next() }
        return Int(clamping: max(1, IntegerText.parse(last) ?? 1))
    }
}
