// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftDocuments
internal import SwiftRaftSearch

/// Answers `FT.SEARCH`, `FT.AGGREGATE` or `FT.INFO` in slices. It first brings the index up to date.
final class IndexRead {
    private let index: SearchIndexes.Index
    /// nil for `FT.INFO`.
    private let request: SearchRequest?
    /// True if the reply is part of the state. The read then waits for a complete index.
    private let isReplicated: Bool
    private let isInScript: Bool
    private var due: DueKeys
    private var search: (run: SearchRun, reply: SearchReply)?
    /// True until a slice has run that nobody could prepare, and that has done nothing.
    private var skipsSlice: Bool

    /// How many of a query's steps make one of a slice.
    private static var scale: Int { 16 }

    private init(
        _ index: SearchIndexes.Index, _ request: SearchRequest?, _ call: CommandCall,
        _ store: borrowing KVStore
    ) {
        (self.index, self.request, isInScript) = (index, request, call.turn > 0)
        isReplicated = call.isLogged && (call.isInTransaction || isInScript)
        due = DueKeys(in: store)
        skipsSlice = isInScript || store.isTiered
    }

    static func answer(
        _ request: SearchRequest?, on definition: IndexDefinition, _ call: CommandCall,
        in store: borrowing KVStore
    ) -> KVAnswer {
        guard let index = store.search.index(of: definition) else {
            preconditionFailure("an index of the catalog has no contents")
        }
        let read: IndexRead = IndexRead(index, request, call, store)
        return .inParts(ofStore: store) {
            read.proceed(&$1, in: $0).map(KVAnswer.reply)
        } isReady: { store, _ in
            read.isReady(in: store)
        } takePrefix: {
            .items([])
        }
    }

    private func isReady(in store: borrowing KVStore) -> Bool {
        skipsSlice = false
        guard let run = search?.run else {
            return store.prepareSlice(keeping: .nothing) {
                store.search.probe(building: index, in: store.databases.first)
            }
        }
        // A document that has been begun must not be evicted.
        guard let keys = run.upcomingKeys(atMost: Keyspace.batchLength) else { return true }
        return store.prepareSlice(keeping: .nothing) {
            for case let entry? in store.databases.first.batch(of: keys, index.contents.definition)
            where entry.contentBytes <= KVStore.maximumReplyBytes {
                entry.requireAll()
            }
        }
    }

    private func proceed(_ steps: inout Int, in store: borrowing KVStore) -> KVReply? {
        guard !exchange(&skipsSlice, with: false) else { return nil }
        let length: Int = min(max(steps, store.isTiered ? 256 : 1), 1 << 32)
        var (left, isLimited): (Int, Bool) = (length, false)
        let reply: KVReply?
        do {
            reply = try work(&left, in: store)
        } catch {
            let failure: KVError = KVError(search: error)
            isLimited = failure.message.hasPrefix("TOOLARGE")
            // Members may reach different limits first.
            reply = .error(isLimited && isReplicated ? .searchTooLarge : failure)
        }
        guard isInScript else {
            steps -= length - left
            return reply
        }
        // The work differs between members, so it only causes pauses. The script is charged at the end.
        store.lookups.handledBytes &+= max(1, length - left) &* Semantics.bytesPerStep
        guard reply != nil else { return nil }
        let limit: Int = search == nil ? SearchLimits.unslicedSteps / 4 : SearchLimits.steps
        let total: Int = isLimited ? limit : search?.run.meter.total ?? 0
        steps -= 200 + total / 2 + store.search.takeMarkedBytes() / 4
        return reply
    }

    private func work(_ steps: inout Int, in store: borrowing KVStore) throws -> KVReply? {
        if search == nil {
            guard try catchUp(&steps, in: store) else { return nil }
            guard let request else { return SearchReply.information(about: index, in: store) }
            guard index.isBuilt else { throw incomplete(in: store) }
            let isPartial: Bool = store.isSharded
            search = (
                try SearchRun(request, in: index.contents, isPartial: isPartial),
                SearchReply(request, isPartial: isPartial)
            )
        }
        guard let (run, reply) = search else { return nil }
        let definition: IndexDefinition = index.contents.definition
        var (left, documentCount): (Int, Int) = (steps * Self.scale, .max)
        if store.databases.first.hasColdValues {
            let keys: [[UInt8]] = run.upcomingKeys(atMost: Keyspace.batchLength) ?? []
            documentCount = store.databases.first.batch(of: keys, definition).count
        }
        defer { steps = min(steps - 1, left / Self.scale) }
        let isDone: Bool = try run.proceed(&left, documentCount: documentCount) { key in
            store.databases.first.document(key, of: definition).map {
                store.databases.first.content(of: $0)
            }
        }
        for row in run.takeRows() { try reply.add(row) }
        guard isDone else { return nil }
        return store.isSharded
            ? reply.partial(run.header(definition: SearchReply.digest(of: definition)))
            : reply.whole(total: run.total)
    }

    /// - Returns: False if the slice has ended first.
    private func catchUp(_ steps: inout Int, in store: borrowing KVStore) throws -> Bool {
        while store.search.hasChanges || !due.isDone {
            guard store.search.update(building: nil, &steps, in: store.databases.first) else {
                return false
            }
            if !due.isDone { due.proceed(&steps, in: store) }
            guard steps > 0, !store.isTiered else { return false }
        }
        let mayBuild: Bool =
            !index.isBuilt && index.buildBudget > 0 && !BackgroundIndexing.lacksMemory(store)
        guard isReplicated || mayBuild else { return true }
        let before: Int = steps
        defer { if mayBuild { index.buildBudget -= before - steps } }
        try checkSize(in: store)
        let isBuilt: Bool = store.search.update(building: index, &steps, in: store.databases.first)
        try checkSize(in: store)
        return isBuilt
    }

    /// Keeps a replicated read from building an index that cannot fit. All members agree on the outcome: once the changed keys have
    /// been read, an index only grows, to the same size everywhere.
    private func checkSize(in store: borrowing KVStore) throws(KVError) {
        guard isReplicated,
            BackgroundIndexing.exceedsLimits(
                data: index.contents.byteCount, keys: index.contents.byteCount, of: store)
        else { return }
        throw KVError(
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
        self.init((error.isLimit ? "TOOLARGE " : "ERR ") + error.message)
    }

    fileprivate static let searchTooLarge: KVError = KVError(
        "TOOLARGE the query exceeds a limit; run it outside the transaction or script to see which")
}
