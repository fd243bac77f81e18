// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Answers reads that bypass the log, without ever blocking on the disk.
///
/// If a value is cold, each function starts to load it and returns nil or false. The caller keeps the lease until its
/// next attempt, and drops it as soon as it has used the result.
package enum ColdReads {
    /// Does what ``KVStore/answer(_:_:at:)`` does, if the values are in memory.
    package static func answer(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, in store: borrowing KVStore,
        at now: Int64,
        lease: inout ValueLease?
    ) -> KVAnswer? {
        guard let cache = store.allocator.cache else {
            return unsafe store.answer(command, arguments, at: now)
        }
        guard !cache.files.hasFailed else { return .reply(.error(.valueUnreadable)) }
        var call: CommandCall = CommandCall(
            command, unsafe ByteView(arguments), now: max(now, store.now))
        call.isLogged = false
        store.lookups.accessTimes.readTime = now
        let counters: Lookups.Counters = store.lookups.counters
        var found: KVAnswer?
        cache.hasUsedLoadedItem = false
        cache.probe.seed = lease?.seed ?? store.lookups.seed
        let isReady: Bool = cache.isReady(&lease) {
            guard command.spec.loads.isTrial else { return LoadPlan.probe(call, in: store) }
            var trial: CommandCall = call
            cache.probe.defersFirstSlice = cache.probe.hasLoadedEnough
            let answer: KVAnswer = store.answer(&trial)
            cache.probe.defersFirstSlice = false
            store.databases.read(command.database) { $0.require(answer, of: call) }
            found = answer
        }
        guard isReady else {
            lease?.seed = cache.probe.seed.take()
            store.lookups.counters = counters
            store.lookups.abandonedCount &+= 1
            return nil
        }
        cache.probe.seed = nil
        if lease != nil || cache.hasUsedLoadedItem {
            cache.outcomes.misses += 1
        } else if !command.spec.loads.isEmpty {
            cache.outcomes.hits += 1
        }
        if let found { return found }
        let result: KVAnswer = answerAfterProbe(&call, in: store)
        return cache.files.hasFailed ? .reply(.error(.valueUnreadable)) : result
    }

    /// Answers a read that bypasses the log.
    ///
    /// If the last probe has left values to be loaded slice by slice, even the first slice is deferred.
    static func answerAfterProbe(_ call: inout CommandCall, in store: borrowing KVStore) -> KVAnswer
    {
        guard let cache = store.allocator.cache, cache.probe.isPartial, !cache.probe.isActive else {
            return store.answer(&call)
        }
        cache.probe.defersFirstSlice = true
        defer { cache.probe.defersFirstSlice = false }
        return store.answer(&call)
    }

    /// Whether all values of a read are in memory.
    package static func isLoaded(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, in store: borrowing KVStore,
        lease: inout ValueLease?
    ) -> Bool {
        store.isLoaded(lease: &lease) { unsafe probe(command, arguments, in: store, nil) }
    }

    /// ``Keyspace/prepareSlice(keeping:_:)`` for ``KVStore/answerPart(_:_:from:steps:at:)``.
    package static func preparePart(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, in store: borrowing KVStore,
        from start: Int, steps: Int
    ) -> Bool {
        store.prepareSlice(keeping: .nothing) {
            unsafe probe(command, arguments, in: store, (start, steps))
        }
    }

    /// Starts to load the values of a read that is queued behind other reads, if there is enough free memory.
    package static func preload(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, in store: borrowing KVStore
    ) {
        guard let cache = store.allocator.cache, cache.coldBytes > 0, cache.hasRoomForPreloads,
            !command.isLong(arguments.count, steps: CollectionPlan.maximumLookups)
        else { return }
        if !cache.probing({ unsafe probe(command, arguments, in: store, nil) }) {
            cache.loadWanted(for: nil)
        }
    }

    private static func probe(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, in store: borrowing KVStore,
        _ part: (start: Int, steps: Int)?
    ) {
        var call: CommandCall = CommandCall(command, unsafe ByteView(arguments), now: store.now)
        call.isLogged = false
        guard let part else { return LoadPlan.probe(call, in: store) }
        var start: Int = part.start
        call.withPart(from: &start, steps: part.steps, .current) {
            LoadPlan.probe($0, in: store)
        }
    }
}

extension KVStore {
    /// True if a value could not be read from disk. No result that was computed since then may be sent.
    package var hasFailed: Bool { allocator.isTiered && allocator.cache?.files.hasFailed == true }

    /// Whether some values may be on disk only.
    @inline(__always)
    package var isTiered: Bool { allocator.isTiered }

    /// Whether the last answer has elements that have to be loaded slice by slice.
    package var isAnswerPartlyLoaded: Bool { allocator.cache?.probe.isPartial ?? false }

    /// True if a read has loaded so much that it should load the rest slice by slice, if it can.
    package func hasLoadedEnough(_ lease: ValueLease?) -> Bool {
        guard let lease, !lease.isWaiting, let cache = allocator.cache else { return false }
        return lease.byteCount >= cache.commandBytes
    }

    /// The most steps of one slice of a long read.
    package var maximumReadSteps: Int {
        allocator.cache.flatMap { $0.coldBytes > 0 ? $0.scatteredSteps : nil } ?? .max
    }

    /// True if an answer must be refused as too long. A collection may exceed memory, but a reply has to fit.
    package func isTooLong(_ answer: KVAnswer) -> Bool {
        switch answer {
        case .elements, .streams:
            isTiered && ReplyBudget(answer.byteCount, long: answer.longBytes).isTooLarge(.current)
        case .value, .array, .reply, .later: false
        }
    }

    /// True if all values that `body` reads are in memory. `body` is called at most once, and its results are
    /// discarded.
    ///
    /// After false, try again later, unless the lease ``ValueLease/hasFailed``.
    package borrowing func isLoaded(lease: inout ValueLease?, _ body: () -> Void) -> Bool {
        guard let cache = allocator.cache, cache.coldBytes > 0 else { return true }
        return lease?.hasFailed != true && cache.isReady(&lease, body)
    }
}

extension KVError {
    package static let valueUnreadable: KVError = KVError(
        "TRYAGAIN this member could not read the value from its disk and is being repaired: retry; not executed"
    )
}
