// SPDX-License-Identifier: Apache-2.0

/// The progress of a read-only transaction.
struct TransactionReading {
    private var items: KeptArguments
    /// The answers that the caller has not taken yet.
    private var answers: [KVAnswer] = []
    private var size: ReplyBudget = ReplyBudget()
    /// The unfinished part of the newest answer.
    private var rest: LongAnswer?
    /// The newest item, if it is answered a few values at a time.
    private var values: TransactionValues?
    /// True if the newest item reads an index.
    private var isQuery: Bool = false
    /// With value files, the maximum number of items in the next slice. It adapts to the last slice, to avoid wasted
    /// probes.
    private var window: Int = .max
    /// True once the caller has shown that it takes a ``DetachedRead``.
    private var detachesItems: Bool = false
    /// The items that continue by themselves, each with the index of its placeholder in ``answers``.
    private var detached: [DetachedTransaction.Item] = []
    /// Copies the other answers after the last item, if any item is detached.
    private var builder: ReplyBuilder?
    private var copies: KVReply?

    /// With value files, a slice ends after answers of this size. Later ones would keep a large collection from being evicted.
    private static var sliceBytes: Int { 256 << 10 }

    private init(_ items: KeptArguments) { self.items = items }

    /// Answers a read-only transaction without going through the log.
    static func answer(_ call: CommandCall, in store: borrowing KVStore) -> KVAnswer {
        guard call.command.kind == .transaction else {
            return .reply(
                .error(KVError("ERR '\(call.command.name)' writes, so it cannot be a query")))
        }
        var reading: TransactionReading = TransactionReading(KeptArguments(call))
        let answer: KVAnswer = .inParts(ofStore: store, isQuery: false) {
            reading.proceed(&$1, in: $0)
        } isReady: {
            reading.isReady(for: $1, in: $0)
        } takePrefix: {
            reading.takePrefix()
        }
        if case .later(let rest) = answer { rest.detach = { reading.detach(from: $0) } }
        return answer
    }

    /// All items begin in the same state, so the transaction detaches only after its last one.
    private mutating func detach(from store: borrowing KVStore) -> (any DetachedRead)? {
        detachesItems = true
        detachNewestItem(from: store)
        guard let replies = copies.take()?.elements else { return nil }
        return DetachedTransaction(replies, awaiting: exchange(&detached, with: []))
    }

    private mutating func detachNewestItem(from store: borrowing KVStore) {
        guard detachesItems, let read = rest?.detach(store) else { return }
        rest = nil
        detached.append((answers.count, read))
        answers.append(.reply(.null))
    }

    func isReady(for steps: Int, in store: borrowing KVStore) -> Bool {
        if let builder { return builder.isReady(for: steps, in: store.databases.first) }
        if let rest {
            guard !answers.isEmpty else { return rest.isReady(for: steps, in: store) }
            return store.databases.first.pinningAllValues { rest.isReady(for: steps, in: store) }
        }
        return store.prepareSlice(keeping: PinnedValues(answers: answers + (values?.answers ?? [])))
        {
            if let values { return values.probe(steps, in: store) }
            var next: KeptArguments = items
            next.take { call in
                for _ in 0..<min(steps, window) where !call.isEmpty {
                    guard case .command(var item) = call.item() else { continue }
                    item.isLogged = false
                    // The slice ends there.
                    guard TransactionValues(item, in: store) == nil else { return }
                    LoadPlan.probe(item, in: store)
                }
            }
        }
    }

    mutating func takePrefix() -> LongAnswer.Prefix {
        guard detached.isEmpty else { return .items([]) }
        if answers.isEmpty, let nested = values?.takePrefix() { return nested }
        let taken: [KVAnswer] = exchange(&answers, with: [])
        // Encoding a collection evicts values, which an unfinished answer may point into. Encoding a copy does not.
        return .items(rest == nil ? taken : taken.map { .reply(KVReply($0)) })
    }

    mutating func proceed(_ steps: inout Int, in store: borrowing KVStore) -> KVAnswer? {
        if let builder {
            copies = builder.proceed(&steps)
            return nil
        }
        if values != nil {
            continueValues(&steps, in: store)
            return nil
        }
        var count: Int = 0
        let pauseBytes: Int = size.byteCount + Self.sliceBytes
        defer { if store.isTiered { window = max(16, 2 * count) } }
        while true {
            var hasToPause: Bool = count >= window || store.isTiered && size.byteCount > pauseBytes
            if let rest {
                guard let found = rest.proceed(&steps, in: store) else { return nil }
                self.rest = nil
                add(found)
                // The next items have not been probed.
                hasToPause = store.isTiered
            }
            if items.isEmpty {
                guard !detached.isEmpty else { return .array(answers) }
                builder = ReplyBuilder(.answer(.array(answers)), .current)
                return store.isTiered ? nil : proceed(&steps, in: store)
            }
            guard steps > 0, !hasToPause else { return nil }
            count += 1
            switch answerNextItem(&steps, in: store) {
            case nil: if values != nil { return nil }
            case .reply(.unmet): return .reply(.unmet)
            case .later(let more):
                rest = more
                detachNewestItem(from: store)
                // The caller may detach it before it takes the rest of the slice.
                if store.isTiered || isQuery && !detachesItems { return nil }
            case let answer?: add(answer)
            }
        }
    }

    /// Runs the next slice of `values`. The item ends one slice after its last values, so that the caller can take
    /// those first.
    private mutating func continueValues(_ steps: inout Int, in store: borrowing KVStore) {
        guard let done = values, done.isDone else {
            return values?.proceed(&steps, in: store) ?? ()
        }
        if !done.isTaken { answers.append(.array(done.answers)) }
        values = nil
    }

    /// - Returns: nil for a watched key that has not changed, or if the item has become ``values``.
    private mutating func answerNextItem(_ steps: inout Int, in store: borrowing KVStore)
        -> KVAnswer?
    {
        let passed: Int = store.lookups.passed
        var argumentBytes: Int = 0
        var usesIndexes: Bool = false
        var long: TransactionValues?
        let answer: KVAnswer? = items.take { call in
            switch call.item() {
            case .watched(let key, let database, let revision):
                return store.revision(of: key, in: database) == revision ? nil : .reply(.unmet)
            case .command(var its):
                its.isLogged = false
                (argumentBytes, usesIndexes) = (its.arguments.count, its.command.spec.usesIndexes)
                long = TransactionValues(its, in: store)
                return long == nil ? ColdReads.answerAfterProbe(&its, in: store) : nil
            }
        }
        steps -= 1 + (store.lookups.passed - passed + argumentBytes) / 64
        isQuery = usesIndexes
        guard let long else { return answer }
        size.add(long.size)
        if size.isTooLarge(.current) { return .reply(.error(.replyTooLarge)) }
        values = long
        return nil
    }

    private mutating func add(_ answer: KVAnswer) {
        size.add(answer)
        answers.append(size.isTooLarge(.current) ? .reply(.error(.replyTooLarge)) : answer)
    }
}
