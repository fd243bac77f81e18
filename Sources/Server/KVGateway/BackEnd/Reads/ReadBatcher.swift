// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns the back end's state for one client's reads that bypass the log.
package struct ClientReads {
    /// The number of unanswered reads. The client's writes wait for them.
    package var count = 0
    /// Reads whose replies wait for free space in the output, in order. They are answered from a later state.
    var held: [HeldRead] = []
    /// Set while a long read runs, which precedes the held ones.
    var running: ReadHistory?
    /// Set while the first held read waits for values from the disk.
    var lease: ValueLease?
    /// The applied index when the last read was held.
    var heldAt: LogIndex = .zero
    /// True while a read for ``held`` is pending.
    var isRetrying = false
    /// True if the first held reply fits only into an empty output.
    var awaitsEmptyOutput = false
    /// The consistency of the latest read.
    fileprivate(set) var consistency = ReadConsistency.linearizable
    /// The number of batches that had been submitted before it.
    private var round: UInt64 = 0

    /// Counts a read, and returns a consistency for it that keeps it from seeing an older state than the previous read.
    @inline(__always)
    fileprivate mutating func add(wanting wanted: ReadConsistency, in round: UInt64)
        -> ReadConsistency
    {
        defer {
            count += 1
            self.round = round
        }
        if count == 0 {
            consistency = wanted
            return wanted
        }
        switch consistency {
        case .linearizable: break
        // The node may answer a stale and a recent read in either order.
        case .stale: if wanted != .stale { consistency = .linearizable }
        case .recent:
            // The reads of one batch are answered from one state.
            if round != self.round || wanted != consistency { consistency = .linearizable }
        }
        return consistency
    }
}

/// Owns the reads that bypass the log, and gathers those of one iteration into one read of the node per consistency level.
final class ReadBatcher {
    let answerer: ReadAnswerer

    private let member: MemberState
    private let inFlight: InFlightLimit
    private let lease: StateLease
    private var gathering: [Batch] = []
    private var pending = RoundQueue<Batch>()
    /// No stale batch below this number is pending.
    private var firstStale: UInt64 = 1
    private var spare: [Batch] = []
    private var wantsStatus = false
    private var hasAnswered = false
    /// The numbers of the batches that the node has confirmed since ``suspend()``; nil unless reads are suspended.
    private var suspended: [UInt64]?

    private static var prefetchedReads: Int { 16 }

    /// Owns the queries that one read of the node answers, and their arguments.
    private final class Batch {
        var consistency = ReadConsistency.linearizable
        var queries: [Query] = []
        /// The arguments of all commands, in their log format.
        var arguments: [UInt8] = []
        var inFlightBytes = 0
        var submittedAt: MonotonicTime = .zero
    }

    /// One read in a batch: a command of the store, or a task.
    private enum Query {
        case command(CommandID, arguments: Range<Int>, Ticket)
        case task(ReadTask)
    }

    /// A read that is not a command of the store.
    private final class ReadTask {
        let client: Client
        /// True if it is counted in ``ClientReads/count``.
        let isOrdered: Bool
        let run: (borrowing KVStore) -> Void
        let fail: ((ReadError) -> Void)?
        /// Set without ``fail``. The request is then refused if the read fails or its permissions change.
        var ticket: Ticket?

        init(
            _ client: Client, isOrdered: Bool, _ run: @escaping (borrowing KVStore) -> Void,
            _ fail: ((ReadError) -> Void)?
        ) {
            self.client = client
            self.isOrdered = isOrdered
            self.run = run
            self.fail = fail
        }

        /// Returns false if the client has gone.
        func begin() -> Bool {
            if isOrdered { client.reads.count -= 1 }
            client.scheduleIfWaiting()
            return client.isOpen
        }
    }

    init(
        _ member: MemberState, _ inFlight: InFlightLimit, _ answerer: ReadAnswerer,
        _ lease: StateLease
    ) {
        self.lease = lease
        self.member = member
        self.inFlight = inFlight
        self.answerer = answerer
    }

    // MARK: Adding

    @inline(__always)
    func add(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, _ consistency: ReadConsistency,
        _ ticket: Ticket
    ) {
        let batch = batch(ticket.client.reads.add(wanting: consistency, in: pending.nextNumber))
        let start = batch.arguments.count
        unsafe batch.arguments.append(contentsOf: arguments)
        batch.queries.append(.command(command, arguments: start..<start + arguments.count, ticket))
        batch.inFlightBytes += arguments.count
        inFlight.add(arguments.count)
    }

    /// Runs a closure on the store, in order with the client's other commands.
    /// - Parameter fail: Called instead of `run` if the read fails. By default the request is refused.
    func add(
        for ticket: Ticket, _ consistency: ReadConsistency, byteCount: Int = 0,
        run: @escaping (borrowing KVStore) -> Void, fail: ((ReadError) -> Void)? = nil
    ) {
        let batch = batch(ticket.client.reads.add(wanting: consistency, in: pending.nextNumber))
        let task: ReadTask = ReadTask(ticket.client, isOrdered: true, run, fail)
        if fail == nil { task.ticket = ticket }
        batch.queries.append(.task(task))
        batch.inFlightBytes += byteCount
        inFlight.add(byteCount)
    }

    /// Runs a closure on the local state. The client's other commands do not wait for it.
    /// - Parameter needsStatus: True to refresh ``MemberState/status`` first.
    func addLocal(
        for client: Client, needsStatus: Bool = false, run: @escaping (borrowing KVStore) -> Void,
        fail: @escaping (ReadError) -> Void
    ) {
        if needsStatus { wantsStatus = true }
        batch(.stale).queries.append(.task(ReadTask(client, isOrdered: false, run, fail)))
    }

    /// Offers a client's reads to `body`, if all of them are commands at the end of the unsubmitted linearizable batch.
    /// - Returns: True if they are, and `body` has returned true for each.
    func visitGathered(
        of client: Client, _ body: (CommandID, UnsafeRawBufferPointer, Ticket) -> Bool
    ) -> Bool {
        guard let batch = gathering.first(where: { $0.consistency == .linearizable }),
            client.reads.count <= min(batch.queries.count, member.options.maximumLogReads)
        else { return false }
        return unsafe batch.arguments.withUnsafeBytes { all in
            batch.queries.suffix(client.reads.count).allSatisfy { query in
                guard case .command(let command, let range, let ticket) = query,
                    ticket.client === client
                else { return false }
                return unsafe body(command, UnsafeRawBufferPointer(rebasing: all[range]), ticket)
            }
        }
    }

    /// Removes the reads that ``visitGathered(of:_:)`` has offered.
    func removeGathered(_ count: Int) {
        let batch: Batch = batch(.linearizable)
        batch.queries.removeLast(count)
        guard batch.queries.isEmpty else { return }
        gathering.removeAll { $0 === batch }
        finish(batch)
    }

    /// Reads again for a client's held reads, if there is free space for a reply and no later read is pending.
    func retryHeldReads(of client: Client) {
        guard !client.reads.held.isEmpty, !client.reads.isRetrying, client.reads.running == nil
        else { return }
        let limit = client.reads.awaitsEmptyOutput ? 1 : member.options.maximumOutputBytes
        // A client that does not read its replies must not keep values in memory.
        if client.reserved.isWaiting || client.limitedOutputBytes >= limit {
            client.reads.lease = nil
        }
        guard !client.reserved.isWaiting, client.reads.lease?.isWaiting != true,
            client.reads.held.count == client.reads.count || client.reads.lease != nil
        else { return }
        guard client.limitedOutputBytes < limit else { return client.awaitOutput() }
        client.reads.awaitsEmptyOutput = false
        client.reads.isRetrying = true
        let task = ReadTask(client, isOrdered: false) { [answerer] store in
            answerer.answerHeldReads(of: client, from: store)
        } _: { [answerer] error in
            answerer.failHeldReads(of: client, error)
        }
        // Reads that have only waited for the disk were confirmed before that.
        batch(client.reads.lease == nil ? client.reads.consistency : .stale).queries.append(
            .task(task))
    }

    @inline(__always)
    private func batch(_ consistency: ReadConsistency) -> Batch {
        for batch in gathering where batch.consistency == consistency { return batch }
        let batch = spare.popLast() ?? Batch()
        batch.consistency = consistency
        gathering.append(batch)
        return batch
    }

    // MARK: Submitting

    /// True once after a read that needs a fresh status was added.
    func takeWantsStatus() -> Bool {
        defer { wantsStatus = false }
        return wantsStatus
    }

    /// Submits one batch, and returns true if the node has answered it at once.
    func submitInline() -> Bool {
        guard !gathering.isEmpty else { return false }
        hasAnswered = false
        submitNext(mayRunInline: true)
        return hasAnswered
    }

    func submitAll() {
        while !gathering.isEmpty { submitNext(mayRunInline: false) }
    }

    private func submitNext(mayRunInline: Bool) {
        // Stale reads first: a connection that has changed from them to linearizable reads must not go back in time.
        let batch = gathering.remove(
            at: gathering.firstIndex { $0.consistency != .linearizable } ?? 0)
        let number = pending.nextNumber
        if pending.isEmpty { firstStale = number }
        pending.append(batch)
        member.statistics.readRounds += 1
        batch.submittedAt = member.time
        submit(batch, number, mayRunInline: mayRunInline)
    }

    @inline(__always)
    private func submit(_ batch: Batch, _ number: UInt64, mayRunInline: Bool) {
        let read = NodeRead(
            consistency: batch.consistency, count: batch.queries.count, mayRunInline: mayRunInline)
        member.node.read(read) { [self] store, _ in
            answerer.longReads.limitingFirstSlices(in: store) { answer(number, from: store) }
        } failure: { [self] error in
            if let batch = pending.take(number) { fail(batch, error) }
        }
    }

    /// Answers a batch, or continues its long read.
    ///
    /// A linearizable batch also answers all earlier batches, because its state is recent enough for them too. So no
    /// connection sees an older state after a newer one, in whatever order the node answers. A stale batch does the same for
    /// earlier stale ones: the node may answer it at once, just after the end of an entry that they have waited for.
    /// - Returns: False if it has to be called again with the same state.
    private func answer(_ number: UInt64, from store: borrowing KVStore) -> Bool {
        hasAnswered = true
        guard let batch = pending[number] else {
            return answerer.longReads.continueExclusive(in: store)
        }
        if suspended != nil, batch.consistency != .stale {
            suspended?.append(number)
        } else if batch.consistency == .linearizable {
            lease.confirm(asOf: batch.submittedAt)
            while let earlier = pending.takeFirst(through: number) { answer(earlier, from: store) }
        } else if batch.consistency == .stale {
            while firstStale <= number {
                firstStale += 1
                guard pending[firstStale - 1]?.consistency == .stale,
                    let earlier = pending.take(firstStale - 1)
                else { continue }
                answer(earlier, from: store)
            }
        } else if let batch = pending.take(number) {
            answer(batch, from: store)
        }
        return !answerer.longReads.holdsStore
    }

    private func answer(_ batch: Batch, from store: borrowing KVStore) {
        // The group has stopped since the reads arrived, and another region may have acknowledged writes.
        if member.isStandby, batch.consistency != .stale,
            batch.queries.contains(where: { if case .command = $0 { true } else { false } })
        {
            return fail(batch, .unavailable)
        }
        let lookups = store.lookups.count
        unsafe batch.arguments.withUnsafeBytes { all in
            let queries: [Query] = batch.queries
            let prefetches: Bool = queries.count >= 4 && store.prefetchesReads
            for (index, query) in queries.enumerated() {
                if prefetches, index % Self.prefetchedReads == 0 {
                    let end: Int = min(queries.count, index + Self.prefetchedReads)
                    unsafe store.prefetch(reads: index..<end) {
                        guard case .command(let command, let range, _) = queries[$0] else {
                            return nil
                        }
                        return unsafe (command, UnsafeRawBufferPointer(rebasing: all[range]))
                    }
                }
                switch query {
                case .command(let command, let range, let ticket):
                    let arguments = unsafe UnsafeRawBufferPointer(rebasing: all[range])
                    unsafe answerer.answerOrHold(command, arguments, ticket, from: store)
                case .task(let task): if task.begin() { task.run(store) }
                }
            }
        }
        member.statistics.addLookups(in: store, since: lookups)
        finish(batch)
    }

    private func fail(_ batch: Batch, _ error: ReadError) {
        for query in batch.queries {
            switch query {
            case .command(_, _, let ticket): answerer.fail(ticket, error)
            case .task(let task):
                guard task.begin() else { continue }
                task.fail?(error)
                task.ticket?.refuse(error.replyText)
            }
        }
        finish(batch)
    }

    private func finish(_ batch: Batch) {
        inFlight.release(batch.inFlightBytes)
        guard spare.count < 4, batch.arguments.count <= 1 << 20 else { return }
        batch.queries.removeAll(keepingCapacity: true)
        batch.arguments.removeAll(keepingCapacity: true)
        batch.inFlightBytes = 0
        spare.append(batch)
    }

    // MARK: Changes of permissions

    /// Answers only stale reads until ``resume(rechecking:)``.
    func suspend() { suspended = suspended ?? [] }

    /// - Parameter users: The clients whose permissions have changed, by id. Their reads are refused unless still permitted.
    func resume(rechecking users: [UInt64: User?]) {
        for batch in users.isEmpty ? [] : gathering + pending.all {
            batch.queries.removeAll { refuse($0, in: batch, unlessPermittedFor: users) }
        }
        for number in suspended.take() ?? [] {
            if let batch = pending[number] { submit(batch, number, mayRunInline: false) }
        }
    }

    private func refuse(_ query: Query, in batch: Batch, unlessPermittedFor users: [UInt64: User?])
        -> Bool
    {
        switch query {
        case .command(let command, let range, let ticket):
            guard let user = users[ticket.client.id],
                unsafe batch.arguments[range].withUnsafeBytes({ unsafe user?.permits(command, $0) })
                    != true
            else { return false }
            answerer.refuse(ticket, ErrorText.permissionsChanged)
        case .task(let task):
            guard let ticket = task.ticket, users[ticket.client.id] != nil else { return false }
            answerer.refuse(ticket, ErrorText.permissionsChanged)
        }
        return true
    }

    /// Drops all reads, whose closures refer to the objects that added them.
    func discard() {
        gathering = []
        answerer.longReads.discard()
        (pending, firstStale) = (RoundQueue(), 1)
    }
}
