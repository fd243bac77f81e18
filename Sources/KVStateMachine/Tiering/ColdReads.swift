// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Reads beside the log that never wait for the disk. Each returns nil or false after it has started to load what it lacks. The
// caller keeps the lease until its next attempt, and drops it as soon as it has used the result.
extension KVStore {
    /// Whether a value could not be read. Nothing that has been read since may be sent to anybody.
    package var hasFailed: Bool { allocator.isTiered && allocator.cache?.files.hasFailed == true }

    /// Whether some values may be on disk only.
    @inline(__always)
    package var isTiered: Bool { allocator.isTiered }

    /// Does what ``answer(_:_:at:)`` does, if the values are in memory.
    package borrowing func answer(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, at now: Int64,
        lease: inout ValueLease?
    ) -> KVAnswer? {
        guard let cache = allocator.cache else { return unsafe answer(command, arguments, at: now) }
        guard !cache.files.hasFailed else { return .reply(.error(.valueUnreadable)) }
        var call: CommandCall = CommandCall(
            command, unsafe ByteView(arguments), now: max(now, self.now))
        call.isLogged = false
        let (plan, counters): (ValuePlan, Lookups.Counters) = (
            ValuePlan(of: command), lookups.counters
        )
        var found: KVAnswer?
        cache.probe.seed = lease?.seed ?? counters.count.hits &+ counters.count.misses &<< 32
        let isReady: Bool = cache.isReady(&lease) {
            guard plan.isTrial else { return plan.probe(call, in: self) }
            var trial: CommandCall = call
            let answer: KVAnswer = answer(&trial)
            ValuePlan.require(answer, of: call, in: self)
            found = answer
        }
        guard isReady else {
            lease?.seed = cache.probe.seed.take()
            lookups.counters = counters
            return nil
        }
        cache.probe.seed = nil
        if lease != nil {
            cache.outcomes.misses += 1
        } else if !plan.isEmpty {
            cache.outcomes.hits += 1
        }
        if let found { return found }
        let result: KVAnswer = answer(&call)
        return cache.files.hasFailed ? .reply(.error(.valueUnreadable)) : result
    }

    /// Whether the values of a read are in memory.
    /// - Parameter part: The next slice of a read of many keys or elements; nil for the whole command.
    package borrowing func isLoaded(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer,
        part: (start: Int, steps: Int)? = nil,
        lease: inout ValueLease?
    ) -> Bool {
        guard let cache = allocator.cache, cache.coldBytes > 0 else { return true }
        // Other reads wait for one that has begun, so it cannot wait for them.
        return cache.isReady(&lease, isUrgent: part != nil) {
            unsafe probe(command, arguments, part)
        }
    }

    /// Starts to load the values of a read that waits for earlier ones, if there is room.
    package borrowing func preload(_ command: CommandID, _ arguments: UnsafeRawBufferPointer) {
        guard let cache = allocator.cache, cache.coldBytes > 0, cache.hasRoomForPreloads,
            !command.isLong(arguments.count, steps: CollectionPlan.maximumLookups)
        else { return }
        if !cache.probing({ unsafe probe(command, arguments, nil) }) { cache.loadWanted(for: nil) }
    }

    private func probe(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, _ part: (start: Int, steps: Int)?
    ) {
        var call: CommandCall = CommandCall(command, unsafe ByteView(arguments), now: now)
        call.isLogged = false
        guard let part else { return ValuePlan(of: command).probe(call, in: self) }
        var start: Int = part.start
        call.withPart(from: &start, steps: part.steps, .current) {
            ValuePlan(of: command).probe($0, in: self)
        }
    }

    /// Evicts values between two slices of a long answer, if its command holds no pointers into them.
    /// - Returns: False while the next slice would have to wait for the disk.
    package borrowing func prepareSlice(of command: CommandID) -> Bool {
        guard let cache = allocator.cache, ValuePlan(of: command).evictsWhilePaused
        else { return true }
        _ = cache.evict(steps: 4096)
        return cache.gate.readAhead?.isWaiting != true
    }

    /// Whether `body` finds everything in memory that it reads. It is called once, and its results are discarded.
    package borrowing func isLoaded(lease: inout ValueLease?, _ body: () -> Void) -> Bool {
        guard let cache = allocator.cache, cache.coldBytes > 0 else { return true }
        return cache.isReady(&lease, body)
    }
}

extension KVError {
    package static let valueUnreadable: KVError = KVError(
        "TRYAGAIN this member could not read the value from its disk and is being repaired: retry; not executed"
    )
}
