// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Validates the field TTLs of a hash that is being restored and does not fit in memory.
///
/// Looking up each field would read the tree in random order. This reads it once, and compares a digest of each half.
struct LargeHashCheck {
    private let cache: ValueCache
    private let persistent: Elements
    private let expiring: ExpiringFields

    /// - Returns: nil if the hash has no TTLs, or fits in memory.
    init?(_ hash: Elements) {
        guard let fields = hash.expiringFields, let cache = hash.root?.allocator.cache,
            cache.files.isRestoring, hash.byteCount + fields.elements.byteCount > cache.sortBytes
        else { return nil }
        (self.cache, persistent, expiring) = (cache, hash, fields)
    }

    var isValid: Bool { halvesMatch && areFieldsDistinct }

    private var halvesMatch: Bool {
        let count: Int = expiring.count
        guard count > 0, expiring.elements.count == 2 * count else { return false }
        var sum: UInt64 = 0
        let hasDeadlines: Bool = allSatisfy(0..<count) { element in
            guard element.name.count >= ExpiringFields.deadlineBytes,
                element.name.leadingWord <= UInt64(Int64.max)
            else { return false }
            sum &+= ExpiringFields.key(byName: HashField(expiring: element).name).withView {
                Self.digest(of: $0, deadline: element.name.leadingWord)
            }
            return true
        }
        let hasNames: Bool = allSatisfy(count..<2 * count) { element in
            guard element.value.count == ExpiringFields.deadlineBytes else { return false }
            sum &-= Self.digest(of: element.name, deadline: element.value.leadingWord)
            return true
        }
        return hasDeadlines && hasNames && sum == 0
    }

    /// Both trees are in the order of the names' hashes, so these lookups are sequential.
    private var areFieldsDistinct: Bool {
        (0..<persistent.count).allSatisfy { index in
            defer { cache.evictWhileRestoring() }
            return expiring.deadline(of: persistent.element(at: index).name) == nil
        }
    }

    private func allSatisfy(_ indexes: Range<Int>, _ predicate: (Element) -> Bool) -> Bool {
        var (next, holds): (Int, Bool) = (indexes.lowerBound, true)
        while holds, next < indexes.upperBound {
            let end: Int = min(
                indexes.upperBound, expiring.elements.end(ofBytes: cache.runBytes, from: next))
            expiring.elements.visit(next..<end) { element in
                holds = holds && predicate(element)
                return holds
            }
            next = end
            cache.evictWhileRestoring()
        }
        return holds
    }

    private static func digest(of name: ByteView, deadline: UInt64) -> UInt64 {
        var first: SplitMix64 = SplitMix64(seed: ValueDigest(name).rawValue &+ UInt64(name.count))
        var second: SplitMix64 = SplitMix64(seed: first.next() ^ deadline)
        return second.next()
    }
}
