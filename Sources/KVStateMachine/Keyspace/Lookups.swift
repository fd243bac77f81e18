// SPDX-License-Identifier: Apache-2.0

/// Counts what reading commands looked for, in the log and beside it; no part of the state.
///
/// An object, as the store is only lent to those who read.
package final class Lookups {
    @exclusivity(unchecked) package private(set) var count = (
        hits: UInt64(0), misses: UInt64(0)
    )

    /// Forgets what was looked up in vain since the count was another.
    package func forget(since earlier: (hits: UInt64, misses: UInt64)) {
        unsafe count = earlier
    }

    typealias Counters = (count: (hits: UInt64, misses: UInt64), passed: Int, handledBytes: Int)

    /// Everything that a read changes here. A probe puts it back.
    var counters: Counters {
        get { unsafe (count, passed, handledBytes) }
        set { unsafe (count, passed, handledBytes) = newValue }
    }

    /// The times of reads; nil unless the eviction policy needs them.
    @safe @exclusivity(unchecked) var recency: ReadRecency?
    /// True if ``recency`` is set. Every read checks this, which costs less.
    @safe @exclusivity(unchecked) var recordsReads = false
    /// Set while a read that combines keys of several groups runs.
    @safe @exclusivity(unchecked) var guests: GuestKeys?
    /// Set while ``FrozenKeys`` are read: finds the keys that have not been copied.
    @safe @exclusivity(unchecked) var unchangedEntry: ((Key) -> Entry?)?
    /// Set if these are the lookups of ``FrozenKeys``.
    weak var frozen: FrozenKeys?
    /// Set while a gateway answers reads outside the log.
    @safe @exclusivity(unchecked) package var firstSlices: FirstSlices?
    /// How many keys were evicted since this process created the store.
    var evictedCount = 0

    /// After how many steps a read pauses for the first time. The same on all members; tests have fewer.
    var stepsAtOnce = 1024
    /// True if the current query is detached only once it has a version of its index.
    package var holdsStoreToIndex: Bool = false

    /// How many keys and elements commands of the log have gone through in search of others.
    @safe @exclusivity(unchecked) private(set) var passed = 0
    /// How many bytes they may have gone through or copied since that was last taken.
    @safe @exclusivity(unchecked) var handledBytes = 0

    /// What that has taken in steps. Not the same on all members: nothing but pauses may depend on it.
    var handledSteps: Int { handledBytes / 1024 }

    /// The same, and they are counted anew.
    func takeHandledSteps() -> Int {
        defer { handledBytes %= 1024 }
        return handledSteps
    }

    func pass(_ count: Int) {
        passed &+= count
        handledBytes &+= min(count, 1 << 40) * 16
    }

    /// The same for bytes of a string: some take as long as an element.
    func pass(bytes count: Int) {
        passed &+= count / 16
        handledBytes &+= count
    }

    @inline(never)
    func noteRead(_ hash: KeyHash) { recency?.noteRead(hash) }

    @inline(__always)
    func note(isHit: Bool) {
        if isHit { unsafe count.hits &+= 1 } else { unsafe count.misses &+= 1 }
    }
}

/// Shortens the first slices of the reads in one batch.
package struct FirstSlices {
    /// The steps of each read.
    let steps: Int
    /// The steps that are left for all queries of indexes together.
    var querySteps: Int

    /// What a query gets in any case. It is enough to take a version of the index.
    static var minimumSteps: Int { 16 }

    package init(steps: Int, querySteps: Int) {
        (self.steps, self.querySteps) = (steps, querySteps)
    }
}
