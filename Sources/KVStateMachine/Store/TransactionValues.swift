// SPDX-License-Identifier: Apache-2.0

/// An `MGET` with a long reply in a transaction that only reads. It is answered a few values at a time.
struct TransactionValues {
    /// What the whole answer counts against the limit on replies.
    let size: ReplyBudget
    /// The answers that the caller has not taken yet.
    private(set) var answers: [KVAnswer] = []
    /// True once ``takePrefix()`` has been called.
    private(set) var isTaken: Bool = false
    private let count: Int
    private var keys: KeptArguments
    private var position: Int = 0
    private let end: Int

    private static var sliceBytes: Int { 1 << 20 }

    /// - Returns: nil if the call is not such an `MGET`, or if its reply is short enough to be answered at once.
    init?(_ call: CommandCall, in store: borrowing KVStore) {
        guard let cache = store.allocator.cache, call.command.spec.keys.areIndependent,
            call.command.spec.loads.isTrial
        else { return nil }
        var (rest, count, size): (CommandCall, Int, ReplyBudget) = (call, 0, ReplyBudget())
        store.databases.read(call.command.database) { keyspace in
            while !rest.isEmpty {
                let entry: Entry? = keyspace.peek(rest.key())
                count += 1
                if let entry, entry.isString { size.add(value: entry.valueLength) }
            }
        }
        guard size.byteCount > cache.loadBytes else { return nil }
        size.add(count * KVReply.overhead, long: 0)
        (self.count, self.size) = (count, size)
        (keys, end) = (KeptArguments(call), call.arguments.count)
    }

    var isDone: Bool { position == end }

    /// Dry-runs the next slice, to find the cold values that it needs.
    func probe(_ steps: Int, in store: borrowing KVStore) {
        var (trial, left): (TransactionValues, Int) = (self, steps)
        trial.answers = []
        trial.proceed(&left, in: store)
    }

    mutating func proceed(_ steps: inout Int, in store: borrowing KVStore) {
        var (next, bytes): (Int, Int) = (position, 0)
        let limit: Int = min(Self.sliceBytes, store.allocator.cache?.loadBytes ?? .max)
        while next < end, steps > 0, bytes < limit {
            let part: KVAnswer = keys.take { call in
                call.isLogged = false
                return call.withPart(from: &next, steps: 1, .current) { store.answer(&$0) }
            }
            if case .array(let values) = part { answers += values }
            (steps, bytes) = (steps - 1, bytes + part.valueBytes)
        }
        position = next
    }

    mutating func takePrefix() -> LongAnswer.Prefix {
        .nested(count: exchange(&isTaken, with: true) ? nil : count, exchange(&answers, with: []))
    }
}
