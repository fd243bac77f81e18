// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Runs the reads that take more than one slice: detached ones between applied entries, and at most one that holds the store.
///
/// A client has at most one. Its later reads are held meanwhile, so a read that starts again never sees a newer state than they do.
final class LongReads {
    /// Answers a client's held reads.
    var answerHeldReads: (Client, borrowing KVStore) -> Void = { _, _ in }
    /// How often an entry has been applied during a query, and during another read.
    private(set) var overlaps: (queries: Int, others: Int) = (0, 0)
    private let member: MemberState
    private let options: LongReadOptions
    private var scheduler: ReadScheduler
    private var exclusive: RunningRead?
    /// True while the node has yet to call for the next slices.
    private var isSubmitted: Bool = false
    /// In milliseconds.
    private var (nextReview, nextSlices): (UInt64, UInt64) = (.max, 0)

    init(_ member: MemberState) {
        (self.member, options) = (member, member.options.longReads)
        scheduler = ReadScheduler(member.options)
    }

    /// True while a read needs the store to stay as it is.
    var holdsStore: Bool { exclusive != nil }

    /// When ``resume()`` and ``submit()`` have to be called, in milliseconds.
    var nextCheck: UInt64 {
        guard !scheduler.isEmpty || member.hasUnloggedWork else { return .max }
        return !isSubmitted && hasWork ? min(nextReview, nextSlices) : nextReview
    }

    private var hasWork: Bool { member.hasUnloggedWork || scheduler.hasWork }

    /// Calls `body`, which may begin reads.
    @inline(__always)
    func limitingFirstSlices<Result>(in store: borrowing KVStore, _ body: () -> Result) -> Result {
        store.lookups.firstSlices = FirstSlices(
            steps: options.firstSteps, querySteps: options.iterationSteps,
            spareSteps: options.spareSteps)
        defer { (store.lookups.firstSlices, member.hasUnloggedWork) = (nil, store.hasUnloggedWork) }
        return body()
    }

    /// - Returns: False if it needs the store while another read has it.
    func begin(_ read: RunningRead, in store: borrowing KVStore) -> Bool {
        if read.detach(from: store) {
            schedule(read)
        } else if exclusive == nil {
            exclusive = read
        } else {
            read.release()
            return false
        }
        read.client.reads.running = read.history
        return true
    }

    /// Runs one slice of the read that holds the store.
    /// - Returns: True if the store may change again.
    func continueExclusive(in store: borrowing KVStore) -> Bool {
        guard let read = exclusive else { return true }
        if let outcome = read.interruption ?? read.proceed(options.firstSteps, in: store) {
            end(read, outcome)
        } else if read.detach(from: store) {
            schedule(read)
        } else {
            return false
        }
        exclusive = nil
        store.endSlices()
        return true
    }

    /// Observes an applied entry, or an installed snapshot.
    @inline(__always)
    func applied(isNext: Bool) {
        if exclusive != nil || !scheduler.isEmpty { stateChanged(isReplaced: !isNext) }
    }

    /// Has the next ``resume()`` check whether a client still wants its read.
    func review(_ client: Client) { if client.reads.running != nil { nextReview = 0 } }

    /// Ends the reads that have timed out or have lost their clients.
    @inline(__always)
    func resume() { if member.now >= nextReview { endInterrupted() } }

    /// Asks the node for the store, if a read can use it.
    @inline(__always)
    func submit() { if !scheduler.isEmpty || member.hasUnloggedWork { submitSlices() } }

    /// Drops all reads, and the closure that refers to their owner.
    func discard() {
        (scheduler, exclusive) = (ReadScheduler(member.options), nil)
        answerHeldReads = { _, _ in }
    }

    private func schedule(_ read: RunningRead) {
        scheduler.add(read)
        nextReview = min(nextReview, read.deadline)
    }

    private func stateChanged(isReplaced: Bool) {
        // Nothing is applied while a read holds the store, so its state has been replaced.
        if let read = exclusive.take() { end(read, Self.failure(.unavailable)) }
        guard !isReplaced else { return endAll { _ in .restart } }
        guard let oldest = scheduler.running.first(where: \.mayGrow) else { return }
        if oldest.history.isQuery { overlaps.queries += 1 } else { overlaps.others += 1 }
    }

    private func endInterrupted() {
        endAll { $0.interruption }
        nextReview = scheduler.all.map(\.deadline).min() ?? .max
    }

    private func endAll(_ outcome: (RunningRead) -> RunningRead.Outcome?) {
        for read in scheduler.all {
            guard let outcome = outcome(read) else { continue }
            scheduler.remove(read)
            end(read, outcome)
        }
    }

    private func submitSlices() {
        guard !isSubmitted, member.now >= nextSlices, hasWork else { return }
        isSubmitted = true
        var hasRun: Bool = false
        member.node.read(NodeRead(consistency: .stale)) { [self] store, _ in
            limitingFirstSlices(in: store) {
                guard !exchange(&hasRun, with: true) else { return continueExclusive(in: store) }
                runSlices(in: store)
                return !holdsStore
            }
        } failure: { [self] error in
            guard !hasRun else { return }
            (isSubmitted, member.hasUnloggedWork) = (false, false)
            endAll { _ in Self.failure(error) }
        }
    }

    private func runSlices(in store: borrowing KVStore) {
        (isSubmitted, nextSlices) = (false, member.now + options.pauseMilliseconds)
        var budget: SliceBudget = SliceBudget(options, member.options.process.services)
        defer { nextSlices += budget.pauseMilliseconds }
        if store.hasUnloggedWork, !holdsStore { store.continueUnloggedWork(options.iterationSteps) }
        admitWaiting(in: store)
        while !holdsStore, let read = scheduler.next() {
            if let outcome = read.interruption ?? read.proceed(options.sliceSteps, in: store) {
                scheduler.remove(read)
                end(read, outcome)
                admitWaiting(in: store)
                resume(read.client, in: store)
            }
            guard budget.allowsAnotherSlice() else { return }
        }
    }

    private func admitWaiting(in store: borrowing KVStore) {
        guard let read = scheduler.takeWaiting() else { return }
        end(read, read.interruption ?? .restart)
        resume(read.client, in: store)
    }

    /// The held reads have been confirmed, and the state has not been replaced since. So they need no new read index.
    private func resume(_ client: Client, in store: borrowing KVStore) {
        guard !client.reads.held.isEmpty, !client.reads.isRetrying else { return }
        let lookups: (hits: UInt64, misses: UInt64) = store.lookups.count
        answerHeldReads(client, store)
        member.statistics.addLookups(in: store, since: lookups)
    }

    private func end(_ read: RunningRead, _ outcome: RunningRead.Outcome) {
        let (client, ticket): (Client, Ticket) = (read.client, read.work.ticket)
        read.release()
        client.reads.running = nil
        guard client.isOpen else { return }
        switch outcome {
        case .reply(let reply): ticket.send(reply, byteCount: read.work.replyBytes)
        case .failure(let error): ticket.refuse(error.text)
        case .cancelled: ticket.redirect()
        case .restart:
            client.reads.held.insert(read.request, at: 0)
            client.reads.heldAt = member.appliedIndex
            return client.schedule()
        }
        client.reads.count -= 1
        client.scheduleIfWaiting()
    }

    private static func failure(_ error: ReadError) -> RunningRead.Outcome {
        .failure(KVError(error.replyText))
    }
}
