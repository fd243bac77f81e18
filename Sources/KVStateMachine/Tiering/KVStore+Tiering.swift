// SPDX-License-Identifier: Apache-2.0

public import Raft

extension KVStore: TieredStateMachine {
    /// Creates an empty store that keeps the values which do not fit in memory in files.
    public init(files: ValueFiles, _: Void) {
        self.init()
        allocator.cache = ValueCache(files, allocator)
    }

    /// Restores a store from a snapshot or a manifest, within the memory budget.
    /// - Throws: If the bytes are not a valid snapshot or manifest.
    public init(
        restoring reader: inout ByteReader, isManifest: Bool, files: ValueFiles, _: Void
    ) throws(DecodingFailure) {
        self.init(files: files, ())
        // Cache few values from a large snapshot. They would fill the memory that later keys need,
        // and memory cannot be compacted during a restore.
        let budget: Int = files.budget.bytes
        if reader.remaining > budget / 2 {
            allocator.cache?.restoreBytes = max(1 << 20, budget / 16)
        }
        try SnapshotCodec.restore(&self, from: &reader, isManifest: isManifest)
        allocator.cache?.restoreBytes = .max
        if let cache = allocator.cache { reportMemory(to: cache) }
    }

    /// Starts to load the cold values that an entry's commands name, and the hash fields that it will purge.
    public func preload(_ commands: UpcomingCommands, at now: ClusterTime) {
        guard let cache = allocator.cache, cache.coldBytes > 0, cache.hasRoomForPreloads else {
            return
        }
        let now: ClusterTime = clock.storeTime(at: now)
        func preload(_ body: () -> Void) { if !cache.probing(body) { cache.loadWanted(for: nil) } }
        preload {
            for number in databases.visible {
                databases.read(number) { FieldPurge.probe($0, at: now.milliseconds) }
            }
        }
        commands.visitAll { bytes in
            var reader: ByteReader = bytes
            guard let outer = try? KVCommand(from: &reader) else { return true }
            let command: KVCommand = outer.envelope.map { KVCommand(checked: $0.contents) } ?? outer
            command.withCall(at: now.milliseconds) { call in
                preload { LoadPlan.probe(call, in: self) }
            }
            return cache.hasRoomForPreloads
        }
    }

    /// Reports the store's memory, evicts values, and continues the compaction of value files.
    public mutating func maintain(_ steps: Int) -> Bool {
        guard let cache = allocator.cache else { return false }
        cache.gate.reset()
        cache.workingSet = WorkingSet()
        reportMemory(to: cache)
        let pressure: ValueCache.Pressure = cache.evict(steps: 16 * steps)
        let hasMore: Bool =
            pressure == .more
            || pressure == .relieved && search.mayHaveWork
                && BackgroundIndexing.maintain(steps, in: self, cache)
        guard cache.files.isCompacting, !cache.files.hasFailed else { return hasMore }
        var pass: ValueCompaction = cache.compaction ?? ValueCompaction()
        let canContinue: Bool? = pass.proceed(in: self, cache, steps: 32 * steps)
        cache.compaction = canContinue == nil ? nil : pass
        if canContinue == nil { cache.files.endCompaction() }
        return hasMore || canContinue == true
    }

    func reportMemory(to cache: ValueCache) {
        cache.indexBytes = databases.sum { $0.shards.indexBytes } + search.byteCount
        cache.gate.unreportedCount = 0
        // Keys may take half of the smallest `--resident-memory`, which leaves as much for values.
        cache.workingSetLimit = limits.members.keys.smallest() ?? 0
        // Do not switch while a manifest is being written, because it may have an earlier machine version.
        if !cache.shortensFirstKeys, semantics.has(.valueRepair) {
            cache.shortensFirstKeys = cache.files.manifest == nil
        }
        cache.report()
    }
}
