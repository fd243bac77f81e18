// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The eviction state that the ``ValueCache`` keeps for an item that is in memory.
struct CacheSlot: BitwiseCopyable {
    /// The item's position in the cache's ring.
    var index: UInt32 = 0
    /// The ``ValueLease`` that keeps the item in memory while it lasts; 0 for none.
    var lease: UInt32 = 0
    /// How many more times the ring's hand passes the item before it is evicted.
    var heat: UInt8 = 1
    /// True until the use for which the item was loaded.
    ///
    /// That use does not raise `heat`, so items that are read only once are evicted first.
    var awaitsFirstUse: Bool = false

    /// - Parameter cache: Is told if this is the use for which the item was loaded.
    @inline(__always)
    mutating func noteUse(in cache: Unmanaged<ValueCache>) {
        if awaitsFirstUse {
            awaitsFirstUse = false
            unsafe cache.takeUnretainedValue().hasUsedLoadedItem = true
        } else if heat < 7 {
            heat &+= 1
        }
    }
}

/// An item that can move between memory and the value files. The reference does not keep it alive.
@safe enum Evictable {
    case value(ValueCell)
    case run(Unmanaged<StoredRun>)

    init(_ run: StoredRun) { self = unsafe .run(.passUnretained(run)) }

    @inline(__always)
    private func match<Result>(_ value: (ValueCell) -> Result, _ run: (StoredRun) -> Result)
        -> Result
    {
        switch self {
        case .value(let cell): value(cell)
        case .run(let stored): unsafe stored._withUnsafeGuaranteedRef(run)
        }
    }

    /// The item's eviction state. Valid only while the item is in memory.
    var slot: CacheSlot {
        get { match({ $0.slot }, { $0.slot }) }
        nonmutating set { match({ $0.slot = newValue }, { $0.slot = newValue }) }
    }

    /// Where a copy of the item is on disk; nil if it has changed since it was last stored. A cold item has one.
    var address: ValueAddress? {
        get { match({ $0.address }, { $0.address }) }
        nonmutating set { match({ $0.address = newValue }, { $0.address = newValue }) }
    }

    /// The load of a cold item that is in progress.
    var pendingLoad: PendingLoad? {
        get { match({ $0.pendingLoad }, { $0.pendingLoad }) }
        nonmutating set { match({ $0.pendingLoad = newValue }, { $0.pendingLoad = newValue }) }
    }

    var isCold: Bool { match({ $0.isCold }, { $0.isCold }) }

    /// True while the value is being sent to a client directly from the store's memory.
    var isLent: Bool { match({ $0.entry.isLent }, { _ in false }) }

    /// The address of a value's entry; nil for a run.
    var entryAddress: UInt? { match({ $0.entry.address }, { _ in nil }) }

    /// Whether an item that is in memory is one of some ``PinnedValues``.
    func isAmong(_ pages: Set<UInt>) -> Bool {
        match({ pages.contains($0.pageAddress) }, { _ in false })
    }

    /// Appends an item that is in memory to the value files, unless they already have a copy.
    @discardableResult
    func store() -> ValueAddress { match({ $0.store() }, { $0.store() }) }

    /// Frees the memory of an item that is stored.
    func evict() { match({ $0.evict() }, { $0.evict() }) }

    /// Puts a cold item back into memory.
    /// - Parameter bytes: The stored bytes; nil if they could not be read, and the state is about to be discarded.
    func install(_ bytes: [UInt8]?) { match({ $0.install(bytes) }, { $0.install(bytes) }) }
}
