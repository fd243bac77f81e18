// SPDX-License-Identifier: Apache-2.0

/// Counts the key lookups and the work of commands, both logged and unlogged. It is not replicated state.
///
/// It is a class so that reads, which only borrow the store, can update it.
package final class Lookups {
    @exclusivity(unchecked) package private(set) var count = (
        hits: UInt64(0), misses: UInt64(0)
    )

    /// Resets the hit and miss counts to an earlier value, to discard the lookups of an abandoned attempt.
    package func forget(since earlier: (hits: UInt64, misses: UInt64)) {
        unsafe count = earlier
        abandonedCount &+= 1
    }

    /// The number of attempts whose lookups were discarded. Reads that wait at the same time would otherwise draw alike.
    @safe @exclusivity(unchecked) var abandonedCount: UInt64 = 0

    typealias Counters = (count: (hits: UInt64, misses: UInt64), passed: Int, handledBytes: Int)

    /// All counters that a read changes. A probe saves and restores them.
    var counters: Counters {
        get { unsafe (count, passed, handledBytes) }
        set { unsafe (count, passed, handledBytes) = newValue }
    }

    /// The times of reads; nil unless the eviction policy needs them.
    @safe @exclusivity(unchecked) var recency: ReadRecency?
    /// True if ``recency`` is set. Every read checks this flag, which is cheaper than checking the reference.
    @safe @exclusivity(unchecked) var recordsReads = false
    @safe @exclusivity(unchecked) var accessTimes: AccessTimes = AccessTimes()
    @safe @exclusivity(unchecked) var estimates: RecentEstimates = RecentEstimates()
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

    /// The number of steps before the first pause of a read. It is the same on all members. Tests use a lower value.
    var stepsAtOnce = 1024
    /// True if the current query is detached only once it has a version of its index.
    package var holdsStoreToIndex: Bool = false

    /// The number of keys and elements that logged commands have scanned.
    @safe @exclusivity(unchecked) private(set) var passed = 0
    /// An upper estimate of the bytes that commands have scanned or copied since the last `takeHandledSteps()`.
    @safe @exclusivity(unchecked) var handledBytes = 0

    /// `handledBytes` converted to steps. It differs between members, so only pauses may depend on it.
    var handledSteps: Int { handledBytes / 1024 }

    /// Returns `handledSteps` and resets it to 0.
    func takeHandledSteps() -> Int {
        defer { handledBytes %= 1024 }
        return handledSteps
    }

    func pass(_ count: Int) {
        passed &+= count
        handledBytes &+= min(count, 1 << 40) * 16
    }

    /// Charges for scanning `count` bytes of a string. 16 bytes cost as much as one element.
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
    /// The steps that are left for reads that need more than `steps`. Detaching such a read would cost more than finishing it.
    var spareSteps: Int

    /// The number of steps that every query gets. It is enough to take a version of the index.
    static var minimumSteps: Int { 16 }

    package init(steps: Int, querySteps: Int, spareSteps: Int) {
        (self.steps, self.querySteps, self.spareSteps) = (steps, querySteps, spareSteps)
    }
}
