// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// What a long read keeps when it has to start again.
final class ReadHistory {
    /// In milliseconds on the member's clock.
    let startedAt: UInt64
    var timeoutMilliseconds: Int?
    /// True if it reads an index.
    let isQuery: Bool
    /// How often its state has become unavailable, and how often it has only prepared the store.
    var restarts: (outdated: Int, prepared: Int) = (0, 0)
    /// The reply to a `KV.FENCE` that has overtaken the read. It must not start again in a state with another count.
    var fenceCount: UInt64?

    init(startedAt: UInt64, isQuery: Bool) { (self.startedAt, self.isQuery) = (startedAt, isQuery) }

    /// False if the read has to keep the store from changing, so that it ends for certain.
    /// A query fails instead, because it could hold up writes for seconds.
    var mayDetach: Bool { restarts.outdated < 3 }

    /// True if a query has to keep the store from changing until its index is up to date.
    var holdsStoreToIndex: Bool { restarts.prepared >= 8 }
}

/// Owns one attempt at a long read. It needs an unchanged store until it is detached.
final class RunningRead {
    /// How an attempt ends.
    enum Outcome {
        case reply(Reply)
        case failure(KVError)
        case restart
        /// The client has left, or its router has given the request up.
        case cancelled
    }

    let request: HeldRead
    let history: ReadHistory
    let work: LongRead
    /// What its next slice waits for.
    private(set) var lease: ValueLease?
    /// As of its last slice.
    private(set) var heldBytes: Int = 0
    private(set) var isDetached: Bool = false
    private let member: MemberState
    private let memory: ClientMemory
    private var rest: (any DetachedRead)?
    private var frozen: FrozenKeys?
    private var sliceCount: Int = 0
    /// Its part of ``ReservedMemory/expected``.
    private var reservedBytes: Int = 0

    /// A read of many keys that ends within so many slices is not worth detaching.
    private static var shortSliceCount: Int { 2 }

    init(
        _ request: HeldRead, _ history: ReadHistory, _ work: LongRead, _ member: MemberState,
        _ memory: ClientMemory
    ) {
        (self.request, self.history, self.work) = (request, history, work)
        (self.member, self.memory) = (member, memory)
    }

    var client: Client { work.ticket.client }

    var isWaiting: Bool { lease?.isWaiting == true || work.isComputed && client.reserved.isWaiting }

    /// True if further slices may need more memory.
    var mayGrow: Bool { rest != nil || !work.isComputed }

    /// When it times out, in milliseconds.
    var deadline: UInt64 { min(timesOutAt, abandonedAt) }

    /// Set if it must not continue.
    var interruption: Outcome? {
        let route: SlotRoute = request.route
        if !client.isOpen || client.chain.isBroken && route.slot == SlotRoute.wholeGroup {
            return .cancelled
        }
        guard member.now >= deadline else { return nil }
        return .failure(member.now >= timesOutAt ? .queryTimeout : .queryAbandoned)
    }

    private var timesOutAt: UInt64 {
        history.timeoutMilliseconds.map { history.startedAt + UInt64(clamping: $0) } ?? .max
    }

    private var abandonedAt: UInt64 {
        history.isQuery && client.hasEndedInput
            ? history.startedAt + LongReadOptions.abandonedMilliseconds : .max
    }

    /// Makes the read independent of changes of the store, if that is possible now.
    func detach(from store: borrowing KVStore) -> Bool {
        store.lookups.holdsStoreToIndex = history.holdsStoreToIndex
        if case .encoding = work.stage {
            isDetached = true
        } else if history.mayDetach {
            isDetached = freezeKeys(of: store)
            if !isDetached { isDetached = takeRest(from: store) }
        }
        measure()
        return isDetached
    }

    /// Counts the memory of the reply against the client, which has been granted it.
    func reserve(_ byteCount: Int) {
        client.reserved.expected += byteCount - exchange(&reservedBytes, with: byteCount)
        client.outbox.charge(client)
    }

    /// Frees all that the attempt holds.
    func release() {
        dropStage()
        (rest, frozen, lease, heldBytes) = (nil, nil, nil, 0)
        reserve(0)
    }

    /// Runs one slice.
    /// - Returns: nil if more have to follow.
    func proceed(_ steps: Int, in store: borrowing KVStore) -> Outcome? {
        sliceCount += 1
        store.lookups.holdsStoreToIndex = history.holdsStoreToIndex
        defer { measure() }
        guard !store.hasFailed, lease?.hasFailed != true else {
            return .failure(store.unreadableError)
        }
        let outcome: Outcome?
        if let rest {
            outcome = proceed(rest, steps, in: store)
        } else if let frozen {
            // Longer slices load more values at once.
            let length: Int = store.isTiered ? 8 * steps : 2 * steps
            outcome = frozen.read(beside: store) { proceedWork(length, in: $0) } ?? outdated()
            lease = frozen.lease
        } else if !isDetached, store.hasSliceFailed {
            outcome = .failure(store.unreadableError)
        } else {
            outcome = proceedWork(steps, in: store)
        }
        return store.hasFailed ? .failure(store.unreadableError) : outcome
    }

    private func proceed(_ read: any DetachedRead, _ length: Int, in store: borrowing KVStore)
        -> Outcome?
    {
        if request.command.kind == .transaction {
            (read as? DetachedTransaction)?.advance(to: member.now)
        }
        var steps: Int = length
        let progress: DetachedProgress = read.proceed(&steps, in: store)
        lease = nil
        switch progress {
        case .paused: return nil
        case .loading(let awaited):
            lease = awaited
            return nil
        case .done(let reply):
            rest = nil
            return work.accept(.reply(reply)).map(Outcome.failure)
        case .prepared:
            history.restarts.prepared += 1
            return .restart
        case .outdated: return outdated()
        }
    }

    private func proceedWork(_ steps: Int, in store: borrowing KVStore) -> Outcome? {
        let isLoaded: Bool = work.isLoaded(for: steps, in: store)
        if frozen?.hasLostRuns == true, !work.survivesEvictions { return outdated() }
        guard isLoaded, !store.hasFailed else { return nil }
        let lookups: (hits: UInt64, misses: UInt64) = store.lookups.count
        var isRefused: Bool = false
        let result: Result<Reply, KVError>? = work.proceed(in: store, at: member.clusterTime) {
            // Only a detached read can wait for memory.
            isRefused = isDetached ? !memory.reserve($0, for: client) : !memory.mayHold($0, client)
            if !isRefused { reserve($0) }
            return !isRefused
        }
        if work.countsLookups { member.statistics.addLookups(in: store, since: lookups) }
        // Frozen keys that have not changed are the live store's entries, which the next write or eviction may free.
        if frozen != nil, work.holdsFoundValues { return outdated() }
        switch result {
        case nil: return isRefused && !isDetached ? .failure(.noRoomForAnswer) : nil
        case .success(let reply): return .reply(reply)
        case .failure(let error): return .failure(error)
        }
    }

    private func outdated() -> Outcome {
        history.restarts.outdated += 1
        return history.isQuery && !history.mayDetach ? .failure(.queryOutdated) : .restart
    }

    private func takeRest(from store: borrowing KVStore) -> Bool {
        guard case .computing(let answer) = work.stage, let read = answer.detach(store) else {
            return false
        }
        rest = read
        history.timeoutMilliseconds = read.timeoutMilliseconds ?? history.timeoutMilliseconds
        dropStage()
        return true
    }

    private func freezeKeys(of store: borrowing KVStore) -> Bool {
        // Copying one string takes as long as encoding it.
        if case .found(.value, _) = work.stage { return false }
        let isInParts: Bool = work.countsLookups
        guard !history.isQuery, sliceCount == (isInParts ? Self.shortSliceCount : 0),
            let keys = FrozenKeys(
                for: request.command, request.arguments, isInParts: isInParts, in: store)
        else { return false }
        if !isInParts {
            guard
                let answer = keys.answer(
                    request.command, request.arguments, at: member.clusterTime, beside: store),
                work.accept(answer) == nil
            else { return false }
        }
        frozen = keys
        return true
    }

    private func dropStage() { work.stage = .found(.reply(.null), byteCount: 0) }

    private func measure() {
        heldBytes =
            request.arguments.count + work.heldBytes + (rest?.heldBytes ?? 0)
            + (frozen?.heldBytes ?? 0)
    }
}
