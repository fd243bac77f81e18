// SPDX-License-Identifier: Apache-2.0

/// Answers `KEYS` in slices. Once detached, it still lists the keys that existed when it began.
final class KeyListing: DetachedRead {
    private let pattern: [UInt8]
    private let database: UInt8
    private let now: Int64
    private let semantics: Semantics
    private let hook: WriteHook
    private var budget: MatchBudget
    private var next: KeyPlace? = KeyPlace(firstOfShard: 0)
    /// The matches point into the store until the listing is detached, and are copies from then on.
    private var views: [KVAnswer] = []
    private var copies: [KVReply] = []
    private var replyBytes: Int = 0
    private var changes: ExistenceChanges?

    private static var keysPerMicrosecond: Int { 4 }

    private init(_ call: inout CommandCall, in keyspace: borrowing Keyspace) {
        (pattern, database, now) = (call.next().bytes, call.command.database, keyspace.now)
        (semantics, hook) = (keyspace.semantics(of: call), keyspace.hook)
        budget = MatchBudget(semantics)
    }

    deinit { if let changes { hook.remove(changes) } }

    static func answer(_ call: inout CommandCall, in keyspace: borrowing Keyspace) -> KVAnswer {
        let listing: KeyListing = KeyListing(&call, in: keyspace)
        let answer: KVAnswer = .inParts(in: keyspace) { keyspace, steps in
            listing.walk(&steps, in: keyspace)
            guard listing.next == nil || listing.budget.isExceeded else { return nil }
            return listing.failure.map { .reply(.error($0)) } ?? .array(listing.views)
        }
        if case .later(let rest) = answer { rest.detach = { listing.detach(from: $0) } }
        return answer
    }

    var timeoutMilliseconds: Int? { nil }

    var heldBytes: Int { 2 * replyBytes + (changes?.byteCount ?? 0) }

    func proceed(_ steps: inout Int, in store: borrowing KVStore) -> DetachedProgress {
        guard let changes, changes.isComplete, store.databases.first.hook === hook else {
            return .outdated
        }
        var left: Int = min(steps, 1 << 32) * Self.keysPerMicrosecond
        defer { steps = left / Self.keysPerMicrosecond }
        store.databases.read(database) { walk(&left, in: $0) }
        changes.cursor = next
        withPattern { pattern in
            while left > 0, let key = changes.removed.popLast() {
                key.withView { check($0, with: pattern, &left) }
            }
        }
        if let failure { return .done(.error(failure)) }
        guard next == nil, changes.removed.isEmpty else { return .paused }
        return .done(.array(exchange(&copies, with: [])))
    }

    private var failure: KVError? {
        if budget.isExceeded { return .patternTooLong }
        return replyBytes > KVStore.maximumReplyBytes ? .replyTooLarge : nil
    }

    private func detach(from store: borrowing KVStore) -> KeyListing {
        let changes: ExistenceChanges = ExistenceChanges(
            in: database, since: now, store.databases.first.secret, from: next)
        hook.add(changes)
        self.changes = changes
        copies = exchange(&views, with: []).map { KVReply($0) }
        return self
    }

    private func walk(_ steps: inout Int, in keyspace: borrowing Keyspace) {
        guard steps > 0, let start = next.take() else { return }
        var last: KeyPlace?
        withPattern { pattern in
            keyspace.visitEntries(from: start) { place, entry in
                // The cursor cannot point between keys with the same `KeyPlace`, so they are handled in one slice.
                if steps <= 0, place != last {
                    next = place
                    return false
                }
                last = place
                let isListed: Bool = !entry.isDue(at: now) && changes?.contains(entry.key) != true
                check(entry.key, with: isListed ? pattern : nil, &steps)
                return true
            }
        }
    }

    private func withPattern(_ body: (GlobPattern) -> Void) {
        pattern.withView { body(GlobPattern($0).charged(by: semantics)) }
    }

    /// - Parameter pattern: nil for a key that is skipped, which costs only one step.
    private func check(_ key: ByteView, with pattern: GlobPattern?, _ steps: inout Int) {
        var work: Int = 0
        if pattern?.matches(key, &work) == true {
            replyBytes += key.count + KVReply.overhead
            changes == nil ? views.append(.value(key)) : copies.append(.bytes(key.bytes))
        }
        steps -= 1 + work / 64
        budget.spend(work, on: key)
    }
}

/// Limits the total pattern-matching work of one `KEYS` command.
///
/// A pattern whose cost is acceptable for one key can be far too slow for millions of keys.
private struct MatchBudget {
    private var left: Int
    private(set) var isExceeded = false

    init(_ semantics: Semantics) { left = semantics.lacks(.boundedWork) ? .max / 2 : 1 << 28 }

    /// Charges the work for one key, and credits the work that an ordinary pattern would need for that key.
    mutating func spend(_ work: Int, on key: ByteView) {
        left += 1024 + 64 * key.count - work
        if work > GlobPattern.mostWork || left < 0 { isExceeded = true }
    }
}
