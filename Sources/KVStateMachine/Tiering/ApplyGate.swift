// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The state of a logged command that waits for cold values.
///
/// A pause changes nothing that a command or a script can observe.
struct ApplyGate {
    /// False while a command runs that cannot pause.
    var mayWait: Bool = true
    /// The lease of the command that waits or runs.
    var lease: ValueLease?
    /// True while that command waits for its values, and has not begun.
    var isWaiting: Bool = false
    /// True if only some of its values were loaded in advance, so that its first slice has to be prepared too.
    var isPartlyLoaded: Bool = false
    var slice: SliceGate = SliceGate()
    /// The number of commands since the last report to the budget.
    var unreportedCount: Int = 0

    /// Releases what was held for the last command.
    mutating func reset() {
        if lease != nil { lease = nil }
        slice.reset()
        (isWaiting, isPartlyLoaded) = (false, false)
    }
}

extension KVStore {
    /// Evicts to free memory for a logged command, and starts to load its values.
    ///
    /// Call it when no command is in progress.
    /// - Returns: False if the command has to pause, and ask again.
    @inline(__always)
    func isReady(for call: CommandCall) -> Bool { !allocator.isTiered || prepare(for: call) }

    @inline(never)
    private func prepare(for call: CommandCall) -> Bool {
        guard let cache = allocator.cache else { return true }
        // The value files have failed, so the member is about to discard its state.
        if cache.files.hasFailed { return !cache.gate.mayWait }
        if !cache.gate.isWaiting { cache.gate.reset() }
        cache.revision = databases.first.revision
        cache.workingSet.follow(clock.index)
        cache.gate.unreportedCount += 1
        if cache.gate.unreportedCount > 1024 { reportMemory(to: cache) }
        if cache.isOverAllowance, !cache.makeRoom() { return false }
        let needsValues: Bool = !call.command.spec.loads.isEmpty
        cache.hasUsedLoadedItem = false
        if cache.coldBytes > 0, cache.gate.mayWait, needsValues {
            var (logged, lease): (CommandCall, ValueLease?) = (call, cache.gate.lease)
            logged.follow(version)
            if cache.workingSet.isActive, !cache.gate.isWaiting {
                cache.loadCached { LoadPlan.probe(logged, in: self) }
            }
            let isReady: Bool = cache.isReady(&lease, isUrgent: true) {
                LoadPlan.probe(logged, in: self)
            }
            (cache.gate.lease, cache.gate.isPartlyLoaded) = (lease, cache.probe.isPartial)
            guard isReady else {
                if !cache.gate.isWaiting { cache.workingSet.notePause() }
                cache.gate.isWaiting = true
                cache.files.suspendApplying()
                return false
            }
        }
        if cache.gate.isWaiting || cache.hasUsedLoadedItem {
            cache.outcomes.misses += 1
        } else if needsValues {
            cache.outcomes.hits += 1
        }
        cache.gate.isWaiting = false
        return true
    }

    /// Evicts and loads values for the next slice of a command that has begun.
    /// - Returns: False if the command has to pause, and ask again.
    @inline(__always)
    func isReady(for work: any StoreWork, _ steps: Int) -> Bool {
        !allocator.isTiered || work.isReady(for: min(steps, 1 << 20), in: self)
    }
}

extension ValueCache {
    /// Evicts for a command, or for its next slice.
    /// - Returns: False if the command has to pause first, so that writes cannot outrun the disk.
    func makeRoom(keeping pages: Set<UInt> = []) -> Bool {
        let before: Int = spilledBytes
        defer { workingSet.noteSpill(of: spilledBytes - before, limit: workingSetLimit) }
        return switch evict(steps: gate.mayWait ? 4096 : .max, keeping: pages) {
        case .relieved: true
        case .more: false
        case .backedUp: !(gate.mayWait && files.suspendApplying())
        }
    }
}

/// A command of the log that waits for its values, and then runs.
struct WaitingCommand: StoreWork {
    let command: KVCommand
    private var rest: (any StoreWork)?

    init(_ command: KVCommand) { self.command = command }

    var hasStarted: Bool { rest != nil }

    func isReady(for steps: Int, in store: borrowing KVStore) -> Bool {
        rest?.isReady(for: steps, in: store) ?? true
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        if var work = rest.take() {
            let reply: KVReply? = work.proceed(&steps, on: &store)
            if reply == nil { rest = work }
            return reply
        }
        let budget: Int = steps
        return command.withCall(at: store.now) { call in
            guard store.isReady(for: call) else { return nil }
            let reply: KVReply = store.execute(&call, steps: budget)
            rest = store.unfinished.take()
            return rest == nil ? reply : nil
        }
    }
}
