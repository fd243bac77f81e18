// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The number of subscribers of each channel and pattern on one member.
///
/// The names are spread over buckets with checksums. Copies share their unchanged buckets, and a comparison skips those.
package struct SubscriberCounts: Sendable {
    private struct Bucket {
        /// Sorted by hash and name. No count is 0.
        var entries: [Subscription] = []
        var digest: UInt64 = 0

        func firstIndex(notBefore isBefore: (Subscription) -> Bool) -> Int {
            partitionPoint(count: entries.count) { isBefore(entries[$0]) }
        }

        func find(_ wanted: Subscription) -> (index: Int, exists: Bool) {
            let index: Int = firstIndex { $0.precedes(wanted) }
            return (index, index < entries.count && entries[index].name == wanted.name)
        }
    }

    /// Equal counts have equal digests. It is 0 without subscribers.
    package private(set) var digest: UInt64 = 0
    private(set) var byteCount: Int = 0
    private var patternCount: Int = 0
    private var buckets: [Bucket] = Self.emptyBuckets

    static var maximumBytes: Int { 8 << 20 }
    static var maximumNameBytes: Int { 4096 }
    /// Bounds the cost of a change if many names have the same hash.
    private static var bucketCapacity: Int { 2048 }
    private static var bucketsPerTopic: Int { 256 }
    private static let emptyBuckets: [Bucket] = Array(
        repeating: Bucket(), count: bucketsPerTopic * Topic.allCases.count)

    package init() {}

    /// Sets the number of subscribers. A new name that exceeds a limit is left out.
    package mutating func set(_ count: Int, of name: [UInt8], _ topic: Topic) {
        guard name.count <= Self.maximumNameBytes else { return }
        set(Subscription(topic, name, count: UInt32(clamping: count)))
    }

    mutating func set(_ new: Subscription) {
        let number: Int = Self.bucket(new.topic, new.hash)
        let (index, exists): (Int, Bool) = buckets[number].find(new)
        if exists { account(for: buckets[number].entries.remove(at: index), sign: -1, in: number) }
        guard new.count > 0, new.name.count <= Self.maximumNameBytes,
            byteCount + new.byteCount <= Self.maximumBytes,
            buckets[number].entries.count < Self.bucketCapacity
        else { return }
        buckets[number].entries.insert(new, at: index)
        account(for: new, sign: 1, in: number)
    }

    private mutating func account(for entry: Subscription, sign: Int, in bucket: Int) {
        let change: UInt64 = entry.digest &* UInt64(truncatingIfNeeded: sign)
        buckets[bucket].digest &+= change
        digest &+= change
        byteCount += sign * entry.byteCount
        if entry.topic == .pattern { patternCount += sign }
    }

    private static func bucket(_ topic: Topic, _ hash: UInt64) -> Int {
        Int(topic.rawValue) * bucketsPerTopic + Int((hash &* 0x9E37_79B9_7F4A_7C15) >> 56)
    }

    func count(of wanted: Subscription) -> Int {
        let bucket: Bucket = buckets[Self.bucket(wanted.topic, wanted.hash)]
        let (index, exists): (Int, Bool) = bucket.find(wanted)
        return exists ? Int(bucket.entries[index].count) : 0
    }

    /// The subscribers of the patterns that match a channel.
    /// - Parameter work: Counts the compared bytes. No pattern matches once it exceeds ``GlobPattern/mostWork``.
    func patternSubscribers(of channel: ByteView, _ work: inout Int) -> Int {
        guard patternCount > 0 else { return 0 }
        var (sum, hash): (Int, UInt64) = (0, Subscription.emptyHash)
        for length in 0...min(channel.count, Subscription.longestPrefix) {
            if length > 0 { hash = Subscription.extend(hash, by: channel[length - 1]) }
            let bucket: Bucket = buckets[Self.bucket(.pattern, hash)]
            work += 16
            for entry in bucket.entries[bucket.firstIndex(notBefore: { $0.hash < hash })...] {
                guard entry.hash == hash, work <= GlobPattern.mostWork else { break }
                work += entry.byteCount
                if entry.name.withView({ GlobPattern($0).matches(channel, &work) }) {
                    sum += Int(entry.count)
                }
            }
        }
        return sum
    }

    /// All subscriptions, in an order that depends only on their names.
    var all: [Subscription] { buckets.flatMap(\.entries) }

    /// Returns changes that lead towards `goal`, up to `byteLimit` bytes.
    ///
    /// Removals come first, so that the additions stay within the limits.
    func changes(to goal: SubscriberCounts, byteLimit: Int) -> [Subscription] {
        var (removals, updates): ([Subscription], [Subscription]) = ([], [])
        var (removedBytes, updatedBytes): (Int, Int) = (0, 0)
        for (old, new) in zip(buckets, goal.buckets)
        where old.digest != new.digest && removedBytes < byteLimit {
            var rest: ArraySlice<Subscription> = old.entries[...]
            func remove(before entry: Subscription?) {
                while var gone = rest.first, entry.map(gone.precedes) ?? true {
                    rest.removeFirst()
                    gone.count = 0
                    removals.append(gone)
                    removedBytes += gone.byteCount
                }
            }
            for entry in new.entries {
                remove(before: entry)
                let known: Subscription? = rest.first?.name == entry.name ? rest.popFirst() : nil
                guard known?.count != entry.count, updatedBytes < byteLimit else { continue }
                updates.append(entry)
                updatedBytes += entry.byteCount
            }
            remove(before: nil)
        }
        var left: Int = byteLimit
        return (removals + updates).prefix { change in
            left -= change.byteCount
            return left >= 0
        }
    }
}
