// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSearch

/// Answers `FT.SEARCH`, `FT.AGGREGATE` or `FT.INFO` in slices. It first brings the index up to date.
///
/// A read that does not come from the log can be detached from the store as soon as it has a version of the index. If
/// it is detached before that, it only does the indexing that the command has to wait for.
final class IndexRead: DetachedRead {
    private var index: MaintainedIndex
    /// nil for `FT.INFO`.
    private let request: SearchRequest?
    /// True if the reply can affect replicated state, as in a script or a logged transaction.
    ///
    /// Such a read waits until the index is completely built.
    private let isReplicated: Bool
    private let isInScript: Bool
    /// True if the reply is a partial result, which a node merges with those of other groups.
    ///
    /// It is fixed at the start, so a read that began before the cluster was sharded still gives a whole reply.
    private let isPartial: Bool
    /// The indexes of the store in which the read began. The member may replace its store while the read is detached.
    private weak var owner: SearchIndexes?
    private var due: DueKeys
    private var search: (query: OpenQuery, reply: SearchReply)?
    /// True if the next slice must return without doing any work, because `isReady` has not been called for it.
    private var skipsSlice: Bool
    /// Set if the reply was found while the read was being detached.
    private var earlyReply: KVReply?
    private var isDetached: Bool = false
    /// True until the query's first slice.
    ///
    /// A long query is parsed only after that slice, when the read has usually been detached.
    private var mayPostponeParsing: Bool = true
    private lazy var parsingSteps: Int = request?.parsingSteps ?? 0
    private var lease: ValueLease?

    /// The most indexing steps that a read does before it is detached. More would delay writes.
    private static var attachedSteps: Int { 256 }

    private init(
        _ index: MaintainedIndex, _ request: SearchRequest?, _ call: CommandCall,
        _ store: borrowing KVStore
    ) {
        (self.request, isInScript, owner) = (request, call.turn > 0, store.search)
        isReplicated = call.isLogged && (call.isInTransaction || isInScript)
        self.index = isReplicated ? index.successor ?? index : index
        (due, isPartial) = (DueKeys(in: store), store.isSharded)
        skipsSlice = isInScript || store.isTiered
    }

    deinit { close() }

    static func answer(
        _ request: SearchRequest?, on definition: IndexDefinition, _ call: CommandCall,
        in store: borrowing KVStore
    ) -> KVAnswer {
        guard let index = store.search.index(of: definition) else {
            preconditionFailure("an index of the catalog has no contents")
        }
        let read: IndexRead = IndexRead(index, request, call, store)
        let answer: KVAnswer = .inParts(ofStore: store) {
            read.proceedAttached(&$1, in: $0).map(KVAnswer.reply)
        } isReady: { store, _ in
            read.isReady(in: store)
        } takePrefix: {
            .items([])
        }
        if !call.isLogged, case .later(let rest) = answer {
            rest.detach = { read.detach(from: $0) }
        }
        return answer
    }

    /// Runs work that is counted by a ``SearchMeter``, and converts the steps: 16 of the meter's are one of a slice.
    static func scaling(_ steps: inout Int, _ body: (inout Int) throws -> Bool) rethrows -> Bool {
        let length: Int = 16 * min(max(1, steps), 1 << 32)
        var left: Int = length
        defer { steps -= max(1, (length - left) / 16) }
        return try body(&left)
    }

    // MARK: Attached, while the store does not change

    private func isReady(in store: borrowing KVStore) -> Bool {
        skipsSlice = false
        followSuccessor()
        // Do not evict while the query is in the middle of a document.
        guard search?.query.isWithinDocument != true else { return true }
        return store.prepareSlice(keeping: .nothing) { probe(in: store) }
    }

    private func proceedAttached(_ steps: inout Int, in store: borrowing KVStore) -> KVReply? {
        guard !exchange(&skipsSlice, with: false) else { return nil }
        followSuccessor()
        let length: Int = min(max(steps, store.isTiered ? 256 : 1), 1 << 32)
        var (left, isLimited): (Int, Bool) = (length, false)
        let reply: KVReply?
        do {
            reply =
                try (search == nil ? begin(&left, in: store) : nil) ?? runQuery(&left, in: store)
        } catch {
            let failure: KVError = KVError(search: error)
            isLimited = failure.message.hasPrefix("TOOLARGE")
            // Members may hit different limits first, so a replicated read reports the same error for all limits.
            reply = .error(isLimited && isReplicated ? .searchTooLarge : failure)
        }
        defer { if reply != nil { close() } }
        guard isInScript else {
            steps -= length - left
            return reply
        }
        // The work of a slice differs between members, so it only decides when the script pauses.
        // The script is charged a deterministic amount at the end.
        store.lookups.handledBytes &+= max(1, length - left) &* Semantics.bytesPerStep
        guard reply != nil else { return nil }
        let limit: Int =
            search?.query.run == nil ? SearchLimits.unslicedSteps / 4 : SearchLimits.steps
        let total: Int = isLimited ? limit : search?.query.run?.meter.total ?? 0
        // Charge for parsing even if the query turns out to be invalid.
        if request?.rules == .current { steps -= parsingSteps / 2 }
        steps -= 200 + total / 2 + store.search.takeMarkedBytes() / 4
        return reply
    }

    /// Starts again if background work has replaced the index by one with other rules.
    private func followSuccessor() {
        if search?.query.isClosed == true { close() }
        if !index.isKept { index = owner?.index(of: index.contents.definition) ?? index }
    }

    // MARK: Detached, while the store may change

    var timeoutMilliseconds: Int? { request?.timeoutMilliseconds }

    var heldBytes: Int { search.map { $0.reply.heldBytes + ($0.query.run?.heldBytes ?? 0) } ?? 0 }

    private func detach(from store: borrowing KVStore) -> (any DetachedRead)? {
        followSuccessor()
        if search == nil, store.isLoaded(lease: &lease, { probe(in: store) }) {
            var steps: Int = Self.attachedSteps
            do { earlyReply = try begin(&steps, in: store) } catch {
                earlyReply = .error(KVError(search: error))
            }
        }
        let mayPrepare: Bool = due.isDone && !store.lookups.holdsStoreToIndex
        return search != nil || earlyReply != nil || mayPrepare ? self : nil
    }

    func proceed(_ steps: inout Int, in store: borrowing KVStore) -> DetachedProgress {
        (isDetached, mayPostponeParsing) = (true, false)
        if let earlyReply { return .done(earlyReply) }
        guard owner === store.search, index.isKept else { return .prepared }
        if let query = search?.query, query.isClosed || query.hasLostDocument { return .outdated }
        if !store.isLoaded(lease: &lease, { probe(in: store) }), let lease {
            return lease.hasFailed ? .done(.error(store.unreadableError)) : .loading(lease)
        }
        do {
            guard let query = search?.query else {
                lease = nil
                return try catchUp(&steps, in: store) ? .prepared : .paused
            }
            let reply: KVReply? = try runQuery(&steps, in: store)
            // Other reads of cold values may be waiting for the memory of the lease.
            if query.awaitedKey != nil || !query.hasReadDocument && !query.isWithinDocument {
                lease = nil
            }
            return reply.map(DetachedProgress.done) ?? .paused
        } catch {
            return .done(.error(KVError(search: error)))
        }
    }

    // MARK: The work

    private func close() { if let (query, reply) = search.take() { owner?.close(query, reply) } }

    private func probe(in store: borrowing KVStore) {
        guard let query = search?.query else {
            return store.search.probe(.all(building: index), in: store)
        }
        query.probe(in: store.databases.first)
    }

    /// Opens the query, once the index is up to date.
    /// - Returns: The reply of `FT.INFO`, if it is known.
    private func begin(_ steps: inout Int, in store: borrowing KVStore) throws -> KVReply? {
        if !due.isDone {
            while !due.isDone, steps > 0 { due.proceed(&steps, in: store) }
            // The keys that were just marked may be cold, so end the slice to let the next probe load them.
            guard due.isDone, !store.databases.first.hasColdValues else { return nil }
        }
        guard try catchUp(&steps, in: store) else { return nil }
        guard let request else { return SearchReply.information(about: index, in: store) }
        guard index.isBuilt else { throw incomplete(in: store) }
        let query: OpenQuery = OpenQuery(for: request, on: index, in: store.databases.first)
        store.search.queries.add(query)
        search = (query, SearchReply(request))
        return nil
    }

    private func runQuery(_ steps: inout Int, in store: borrowing KVStore) throws -> KVReply? {
        guard let (query, reply) = search, let request else { return nil }
        if query.run == nil {
            // Within a script, nothing else frees the memory of earlier queries. Free it first, so that it cannot pile
            // up.
            store.search.queries.garbage.collect(&steps)
            guard store.search.queries.garbage.isEmpty else { return nil }
            if exchange(&mayPostponeParsing, with: false), parsingSteps / 32 > steps {
                return nil
            }
            steps -= parsingSteps / 32
            try query.start(
                request, isPartial ? .partial : isReplicated ? .replicated : .local)
        }
        guard let run = query.run else { return nil }
        if isDetached { run.meter.ignoreTimeout() }
        let isDone: Bool = try Self.scaling(&steps) {
            try query.proceed(&$0, in: store.databases.first)
        }
        for row in run.takeRows() { try reply.add(row) }
        guard run.partialBytes <= KVStore.maximumReplyBytes else { throw KVError.replyTooLarge }
        guard isDone else { return nil }
        guard isPartial else { return reply.whole(total: run.total) }
        return .bytes(
            run.takePartialResult(definition: SearchReply.digest(of: index.contents.definition))
                ?? [])
    }

    /// Indexes the marked keys, and continues the build if this read must or may do so.
    /// - Returns: False if the slice has ended first.
    private func catchUp(_ steps: inout Int, in store: borrowing KVStore) throws -> Bool {
        if store.search.hasMarkedKeys {
            // With cold values, end the slice before the build continues, because its keys have not been probed yet.
            guard store.search.update(.all(building: nil), &steps, in: store),
                index.isBuilt || !store.isTiered
            else { return false }
        }
        let mayBuild: Bool =
            !index.isBuilt && index.buildBudget > 0 && !BackgroundIndexing.lacksMemory(store)
        guard isReplicated || mayBuild else { return true }
        let before: Int = steps
        defer { if mayBuild { index.buildBudget -= before - steps } }
        try checkSize(in: store)
        let isBuilt: Bool = store.search.update(.all(building: index), &steps, in: store)
        try checkSize(in: store)
        return isBuilt
    }

    /// Keeps a replicated read from building an index that cannot fit. All members agree on the outcome: once the changed keys have
    /// been read, an index only grows, to the same size everywhere.
    private func checkSize(in store: borrowing KVStore) throws(KVError) {
        guard isReplicated, !store.limits.areLifted,
            BackgroundIndexing.exceedsLimits(
                data: index.contents.byteCount, keys: index.contents.byteCount, of: store)
        else { return }
        throw KVError(
            limit:
                "OOM the index \(index.contents.definition.name.quoted) exceeds the memory limit: raise the limit or drop the index"
        )
    }

    private func incomplete(in store: borrowing KVStore) -> KVError {
        let subject: String =
            "the index \(index.contents.definition.name.quoted) is \(Int(100 * index.progress))% built"
        return KVError(
            BackgroundIndexing.lacksMemory(store)
                ? "OOM \(subject), and there is no memory for the rest: delete keys, raise the limit or drop the index"
                : "LOADING \(subject): retry later; not executed")
    }
}

extension KVError {
    init(search error: any Error) {
        guard let error = error as? SearchError else {
            self.init(document: error)
            return
        }
        switch error.kind {
        case .invalid: self.init("ERR " + error.message)
        case .tooLarge: self.init("TOOLARGE " + error.message)
        case .restricted: self.init(limit: "ERR " + error.message)
        }
    }

    fileprivate static let searchTooLarge: KVError = KVError(
        "TOOLARGE the query exceeds a limit; run it outside the transaction or script to see which")
}
