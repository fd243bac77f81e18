// SPDX-License-Identifier: Apache-2.0

/// Repairs the damaged values of one state, in place. `docs/internals/damage.md` describes the steps of an attempt.
final class ValueRepairer {
    /// What a repair needs to know about its member.
    struct Context {
        /// The other members that answer requests for copies of damaged values.
        let peers: [MemberID]
        /// True if no other member has a copy of the replicated state.
        let isAlone: Bool
        let applied: LogIndex
        let now: MonotonicTime
    }

    /// The jobs, messages and results that value repairs have produced since the last call of ``takeOutput()``.
    struct Output {
        var jobs: [ValueJob.Work] = []
        var requests: [(peer: MemberID, message: ValueMessage)] = []
        var found: [RaftError] = []
        var repairedCount: Int = 0
        /// The number of damaged values that only snapshots refer to, and that the current state no longer needs.
        var obsoleteCount: Int = 0
        var lost: [DamagedValue] = []
        /// The lost values that no peer can be expected to send.
        var unobtainable: [DamagedValue] = []
        /// The number of lost values that were dropped from the table of damaged values to keep it within its capacity.
        var forgottenCount: Int = 0
        var receivedBytes: Int = 0
    }

    private let files: ValueFiles
    private var output: Output = Output()
    private var search: (search: ValueSearch, values: [DamagedValue], start: LogIndex)?
    /// The one lost value that stays in the table of damaged values beyond the table's capacity. It is the last one
    /// whose read failed while the table was full.
    private var surplus: DamagedValue?
    /// The peer that is asked first for a damaged value. It is the last one that has sent a value.
    private var preferredPeer: MemberID?
    /// When ``advance(_:locate:copies:)`` next has something to do.
    private(set) var deadline: MonotonicTime?

    /// How long reads of a damaged value wait for peers to repair it, before the value is declared lost.
    private static var loadTimeout: Interval { .seconds(3) }
    /// How long the read of a lost value takes to fail. The delay keeps a command that retries from spinning.
    private static var failureDelay: Interval { .milliseconds(20) }
    /// The maximum number of concurrent repair attempts, and the total size of their values at which no further attempt
    /// begins. Values that the state machine is still searching its state for do not count.
    private static var window: (count: Int, bytes: Int) { (64, 1 << 20) }

    /// The memory limit for repaired values. Above it, only values that a command waits for are repaired.
    private static var maximumPatchBytes: Int { 16 << 20 }

    init(_ files: ValueFiles) { self.files = files }

    private var registry: DamageRegistry { files.owner.directory.damage }

    func takeOutput() -> Output { exchange(&output, with: Output()) }

    // MARK: Inputs

    /// Makes a background read that has failed wait for the repair of its value.
    func park(_ load: ValueLoads.Load, _ error: RaftError, at now: MonotonicTime) -> DamagedValue {
        let isNew: Bool = files.damaged[load.address] == nil
        let value: DamagedValue = files.damaged.add(load.address, error)
        if isNew, registry.isObsolete(load.address) { value.isUnlisted = true }
        if value.waiters.isEmpty { value.waitersDeadline = now + Self.failureDelay }
        value.waiters.append(load)
        files.damaged.waiterCount += 1
        if case .writing(let bytes) = value.stage { complete(value, with: bytes) }
        return value
    }

    /// Handles the result of reading a damaged value again: accepts the bytes if they are right, or else asks the
    /// peers.
    /// - Parameter guess: What is on disk, with at most one bit corrected, if that matches the address.
    func inspected(_ address: ValueAddress, guess: [UInt8]?) {
        guard let value = files.damaged[address], case .inspecting = value.stage else { return }
        files.damaged.hasChanged = true
        if let guess, accept(guess, for: value) { return }
        value.stage = .asking([], until: .zero)
    }

    func written(_ address: ValueAddress) {
        guard let value = files.damaged[address], case .writing = value.stage else { return }
        output.repairedCount += 1
        files.damaged.finish(value)
    }

    /// Handles a peer's reply to a request for a damaged value: accepts the bytes, or moves on to the next peer.
    /// - Parameter isAhead: Whether the peer has applied more entries than this member.
    func receive(_ bytes: [UInt8], for address: ValueAddress, from peer: MemberID, isAhead: Bool) {
        output.receivedBytes += bytes.count
        guard let value = files.damaged[address] else { return }
        if case .writing = value.stage { return }
        files.damaged.hasChanged = true
        if accept(bytes, for: value) { return preferredPeer = peer }
        guard case .asking(let peers, _) = value.stage, peers.first == peer else { return }
        if isAhead, !value.peersAhead.contains(peer) { value.peersAhead.append(peer) }
        value.stage = .asking(peers, until: .zero)
    }

    // MARK: Attempts

    /// Advances the repair of every damaged value as far as is possible now.
    /// - Parameters:
    ///   - locate: Continues a search in the state machine, and returns whether it has ended.
    ///   - copies: Returns the places where this member may have a value. See ``TieredStateMachine/copies(of:)``.
    func advance(
        _ context: Context, locate: (ValueSearch) -> Bool, copies: ([UInt8]) -> [ValueCopy]
    ) {
        let now: MonotonicTime = context.now
        let isDue: Bool = deadline.map { now >= $0 } ?? false
        guard exchange(&files.damaged.hasChanged, with: false) || isDue else { return }
        for value in files.damaged.all where value.foundAt == nil { begin(value, at: now) }
        continueSearch(context, locate)
        files.damaged.removeFinished()
        deadline = search == nil ? nil : now
        var active: (count: Int, bytes: Int) = (0, 0)
        for value in files.damaged.all where value.isActive {
            active = (active.count + 1, active.bytes + Int(value.address.length))
        }
        let isOutOfMemory: Bool = registry.patchBytes > Self.maximumPatchBytes
        for value in files.damaged.all {
            if case .queued = value.stage, isOutOfMemory, value.waiters.isEmpty {
                fail(value, context)
            }
            let fits: Bool = active.count < Self.window.count && active.bytes < Self.window.bytes
            if case .queued = value.stage, fits || !value.waiters.isEmpty {
                active = (active.count + 1, active.bytes + Int(value.address.length))
                inspect(value, copies(value.description?.locator ?? []))
            }
            step(value, context)
            checkTimeouts(of: value, context)
        }
    }

    private func begin(_ value: DamagedValue, at now: MonotonicTime) {
        value.foundAt = now
        if !value.isUnlisted { output.found.append(value.error) }
        // If a blocking read has already corrected the value and kept it in memory, it only has to be written back.
        if let bytes = registry.patch(for: value.address) { write(bytes, for: value) }
    }

    private func continueSearch(_ context: Context, _ locate: (ValueSearch) -> Bool) {
        if search == nil {
            let due: [DamagedValue] = files.damaged.all.filter { value in
                value.dueTime.map { $0 <= context.now } ?? false
            }
            guard !due.isEmpty else { return }
            for value in due {
                (value.stage, value.wasRetriedWhileLost) = (.locating, value.isLost)
            }
            let owners: [AnyObject] = due.flatMap { $0.waiters.compactMap(\.owner) }
            search = (ValueSearch(due.map(\.address), owners: owners), due, context.applied)
        }
        guard let (current, values, start) = search, locate(current) else { return }
        search = nil
        for value in values {
            // A peer's late reply may have repaired the value during the search.
            guard case .locating = value.stage else { continue }
            value.description = current.found[value.address]
            if value.description != nil {
                value.stage = .queued
            } else if value.isUnlisted,
                !value.waiters.isEmpty || context.now < value.waitersDeadline + .seconds(1)
            {
                fail(value, context)
            } else {
                registry.noteObsolete(value.address, at: start)
                if !value.isUnlisted { output.obsoleteCount += 1 }
                files.damaged.finish(value)
                complete(value, with: nil)
            }
        }
    }

    /// Repairs a damaged value from memory if it is cached, and otherwise schedules another read from disk.
    private func inspect(_ value: DamagedValue, _ copies: [ValueCopy]) {
        if copies.contains(where: { accept($0.cachedValue ?? [], for: value) }) { return }
        value.stage = .inspecting
        output.jobs.append(.inspect(value.address))
    }

    private func step(_ value: DamagedValue, _ context: Context) {
        if case .asking(let peers, let until) = value.stage, context.now >= until {
            askNext(for: value, after: peers, context)
        }
        if case .rebuilding = value.stage {
            switch value.description?.rebuild?() ?? .done(nil) {
            case .more: wake(at: context.now)
            case .waiting: wake(at: context.now + .milliseconds(1))
            case .done(let bytes): if !accept(bytes ?? [], for: value) { fail(value, context) }
            }
        }
        if case .asking(_, let until) = value.stage { wake(at: until) }
        if let time = value.dueTime { wake(at: time) }
    }

    /// Asks the next peer for a damaged value. If no peer is left, the state machine tries to rebuild the value.
    /// - Parameter asked: The peer that has failed, and those after it; empty at the start of an attempt.
    private func askNext(for value: DamagedValue, after asked: [MemberID], _ context: Context) {
        let rest: [MemberID] =
            asked.isEmpty
            ? context.peers.filter { $0 == preferredPeer }
                + context.peers.filter { $0 != preferredPeer } : Array(asked.dropFirst())
        if asked.isEmpty { value.peersAhead = [] }
        guard let peer = rest.first, let locator = value.description?.locator,
            locator.count <= ValueMessage.maximumLocatorBytes,
            value.address.length <= ValueMessage.maximumValueBytes
        else { return value.stage = .rebuilding }
        // Allow one second, plus the time to send the value at 20 MB/s.
        let timeout: Interval = Interval(
            nanoseconds: 1_000_000_000 + 50 * UInt64(value.address.length))
        value.stage = .asking(rest, until: context.now + timeout)
        output.requests.append((peer, .request(value.address, locator: locator)))
    }

    private func fail(_ value: DamagedValue, _ context: Context) {
        value.failedAttempts += 1
        value.heldEntry = nil
        // Release the state machine's closure for rebuilding the value, because it keeps parts of the state in memory.
        value.description?.rebuild = nil
        let doublings: Int = context.isAlone ? 9 : min(value.failedAttempts, 9)
        let pause: UInt64 = Interval.milliseconds(50 << doublings).nanoseconds
        // Round the retry time so that the repairs of several values become due together. They then share one search of
        // the state for their addresses, which may have to visit the whole state.
        value.stage = .due(
            MonotonicTime(nanoseconds: (context.now.nanoseconds / pause + 2) * pause))
        if value.isLost { confirmLoss(of: value, context) }
        // The failed repair attempt no longer counts toward the concurrency limit, so a queued value can start.
        wake(at: context.now)
    }

    /// Reports that no peer can send a lost value. It first schedules one more repair attempt, because the peers may
    /// have been down during the earlier ones.
    private func confirmLoss(of value: DamagedValue, _ context: Context) {
        guard !value.wasRetriedWhileLost, !context.peers.isEmpty else {
            return output.unobtainable.append(value)
        }
        guard case .due = value.stage else { return }
        value.stage = .due(context.now)
        wake(at: context.now)
    }

    private func checkTimeouts(of value: DamagedValue, _ context: Context) {
        if !value.isLost, value.failedAttempts > 0 {
            let end: MonotonicTime = (value.foundAt ?? context.now) + Self.loadTimeout
            guard context.isAlone || context.now >= end else { return wake(at: end) }
            value.isLost = true
            files.damaged.lostCount += 1
            guard
                files.damaged.lostCount <= DamagedValues.capacity || !value.waiters.isEmpty
                    || value.requiredBy != nil
            else { return forget(value) }
            output.lost.append(value)
            confirmLoss(of: value, context)
        }
        guard value.isLost, !value.waiters.isEmpty else { return }
        guard context.now >= value.waitersDeadline else { return wake(at: value.waitersDeadline) }
        complete(value, with: nil)
        guard files.damaged.lostCount > DamagedValues.capacity, value.requiredBy == nil else {
            return
        }
        // The table of damaged values is full, so drop the previous surplus value, but keep this one. A paused command
        // will load it again, and must find it marked as lost.
        if let last = exchange(&surplus, with: value), last !== value, last.isLost,
            last.waiters.isEmpty
        {
            output.unobtainable.append(last)
            forget(last)
        }
    }

    /// Stops tracking a lost value, to keep the table of damaged values within its capacity.
    private func forget(_ value: DamagedValue) {
        value.description = nil
        files.damaged.finish(value)
        output.forgottenCount += 1
    }

    private func wake(at time: MonotonicTime) { deadline = min(deadline ?? time, time) }

    // MARK: Results

    /// Verifies a candidate for a damaged value. If it is right, it is served from memory and written back to disk.
    /// - Returns: Whether the bytes are the value.
    private func accept(_ bytes: [UInt8], for value: DamagedValue) -> Bool {
        guard value.address.matches(bytes), value.description?.isValue(bytes) == true else {
            return false
        }
        registry.setPatch(bytes, for: value.address)
        write(bytes, for: value)
        return true
    }

    private func write(_ bytes: [UInt8], for value: DamagedValue) {
        if exchange(&value.isLost, with: false) { files.damaged.lostCount -= 1 }
        (value.stage, value.description, value.failedAttempts) = (.writing(bytes), nil, 0)
        (value.heldEntry, value.requiredBy, value.peersAhead) = (nil, nil, [])
        value.wasRetriedWhileLost = false
        output.jobs.append(.rewrite(value.address, bytes))
        complete(value, with: bytes)
    }

    private func complete(_ value: DamagedValue, with bytes: [UInt8]?) {
        let waiters: [ValueLoads.Load] = exchange(&value.waiters, with: [])
        files.damaged.waiterCount -= waiters.count
        if !waiters.isEmpty { files.isSuspended = false }
        for load in waiters { load.completion(bytes) }
    }

    /// Fails the reads that wait for repairs when a state is discarded, and passes its damaged values to the next
    /// state.
    func close() {
        for value in files.damaged.all {
            // Freeing a description can release addresses, which accesses the table of damaged values. So do it before
            // that table is replaced.
            value.description = nil
            complete(value, with: nil)
            guard value.requiredBy != nil || value.foundAt == nil else { continue }
            registry.report(value.address, value.error, requiredBy: value.requiredBy)
        }
        files.damaged = DamagedValues()
    }
}

extension DamagedValue {
    /// Whether the value's repair attempt holds memory, or keeps a disk or a peer busy.
    fileprivate var isActive: Bool {
        switch stage {
        case .inspecting, .asking, .rebuilding, .writing: true
        case .due, .locating, .queued, .finished: false
        }
    }

    fileprivate var dueTime: MonotonicTime? { if case .due(let time) = stage { time } else { nil } }
}
