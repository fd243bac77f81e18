// SPDX-License-Identifier: Apache-2.0

/// The progress of a command that applies the same operation to each of its keys or elements, and runs in parts.
struct KeysProgress {
    /// Where in the arguments the next part begins.
    private var position = 0
    // The combined replies of the parts so far.
    private var sum: Int64 = 0
    private var list: [KVReply] = []
    private var listSize: ReplyBudget = ReplyBudget()
    /// What is left to do for a part that reads long values.
    private var copying: (any StoreWork)?
    /// Set while all parts change one key, whose change is recorded once, at the end.
    private var watchedKey: NamedKeys?
    private var hasBegun: Bool = false
    /// Set while the elements are being sorted.
    private var order: ElementOrder?
    /// Replaces the arguments of the call.
    private var sortedArguments: [UInt8]?
    /// Set if the sorted elements are those of a sorted set.
    private var scores: ScoreBatch?
    /// The command's reply, from the end of its last part until `scores` is done.
    private var answer: KVReply?

    /// - Returns: The reply if the command has finished, otherwise nil.
    mutating func executePart(
        of call: CommandCall, _ steps: Int, on store: inout KVStore, isInTransaction: Bool = false
    ) -> KVReply? {
        if store.isTiered, !exchange(&hasBegun, with: true) {
            order = ElementOrder(call, in: store)
        }
        if order != nil {
            guard order?.proceed(with: call, steps: steps) == true else { return nil }
            sortedArguments = order?.takeArguments()
            order = nil
            if sortedArguments != nil { scores = ScoreBatch(call, in: store) }
        }
        guard let arguments = sortedArguments else {
            return proceed(with: call, steps, on: &store, isInTransaction)
        }
        return arguments.withView { view in
            call.with(view) { proceed(with: $0, steps, on: &store, isInTransaction) }
        }
    }

    private mutating func proceed(
        with call: CommandCall, _ steps: Int, on store: inout KVStore, _ isInTransaction: Bool
    ) -> KVReply? {
        if let scores, scores.isDue {
            scores.proceed(steps, on: &store)
        } else if let reply = replyOfPart(of: call, steps, on: &store, isInTransaction) {
            let sum = add(reply, isLast: call.command.spec.keys.answersLast, store.semantics)
            if case .error = sum {} else if position < call.arguments.count { return nil }
            answer = sum
            scores?.close()
        }
        guard let answer, scores?.isDue != true else { return nil }
        store.databases.read(call.command.database) { keyspace in
            keyspace.hook.endCommand(watchedKey, in: keyspace) { _ in Change.Cause(call.command) }
        }
        return answer
    }

    /// - Returns: nil while the part has to wait, or the values of its reply are being copied.
    private mutating func replyOfPart(
        of call: CommandCall, _ steps: Int, on store: inout KVStore, _ isInTransaction: Bool
    ) -> KVReply? {
        if var work = copying.take() {
            var left = steps
            let reply = work.proceed(&left, on: &store)
            if reply == nil { copying = work }
            return reply
        }
        defer { if scores != nil { store.allocator.cache?.scoreBatch = nil } }
        if store.isTiered {
            var start: Int = position
            let isReady: Bool = call.withPart(from: &start, steps: steps, store.semantics) {
                if let scores, scores.admits($0, in: store) {
                    store.allocator.cache?.scoreBatch = scores
                }
                return scores?.isDue != true && store.isReady(for: $0)
            }
            guard isReady else { return nil }
        }
        if position == 0 { beginRecording(call, on: &store) }
        let news: News = store.databases.read(call.command.database) { $0.news }
        if watchedKey != nil { unsafe news.isWatched = false }
        let reply = call.withPart(from: &position, steps: steps, store.semantics) {
            store.execute(&$0, isInTransaction: isInTransaction, steps: steps)
        }
        if watchedKey != nil { unsafe news.isWatched = true }
        copying = store.unfinished.take()
        return copying == nil ? reply : nil
    }

    private mutating func beginRecording(_ call: CommandCall, on store: inout KVStore) {
        let command = call.command
        guard store.databases.read(command.database, { unsafe $0.news.isWatched }),
            store.semantics.has(.exactChanges),
            command.kind == .write,
            command.spec.keys.argumentsPerElement > 0
        else { return }
        var call = call
        let key = call.key()
        // Purges the key if it has expired, which watchers are told about separately.
        _ = store.databases.change(command.database) { $0.find(key) }
        watchedKey = store.databases.read(command.database) { $0.hook.beginCommand(call) }
    }

    /// - Returns: The combined reply of all parts so far.
    private mutating func add(_ reply: KVReply, isLast: Bool, _ semantics: Semantics) -> KVReply {
        switch reply {
        case .integer(let number):
            sum = isLast ? number : sum + number
            return .integer(sum)
        case .array(let replies):
            list += replies
            for case .bytes(let bytes) in replies { listSize.add(value: bytes.count) }
            return listSize.isTooLarge(semantics) ? .error(.replyTooLarge) : .array(list)
        case .ok, .null, .bytes, .type, .error, .unmet, .grouped, .double, .noArray,
            .published, .marked, .boolean:
            return reply
        }
    }
}
