// SPDX-License-Identifier: Apache-2.0

/// The options of `XADD` and `XTRIM`.
struct StreamOptions {
    private(set) var trimming: Trimming?
    private(set) var createsStream = true
    private(set) var idempotency: IdempotencyOption?
    private var policy: ReferencePolicy?

    /// The policy, if trimming has to look at the consumer groups.
    var groupPolicy: ReferencePolicy? { policy == .keep ? nil : policy }

    init(_ call: inout CommandCall, ofAddition isAddition: Bool) throws(KVError) {
        var limit: Int64?
        while !call.isEmpty {
            // Fast path: the usual id `*` ends the options, and need not be compared with each option name.
            var rest: CommandCall = call
            if isAddition, rest.next().matches("*") { break }
            let isLength = call.take("MAXLEN")
            if isLength || call.take("MINID") {
                guard trimming == nil else {
                    throw KVError(
                        "ERR syntax error, MAXLEN and MINID options at the same time are not compatible"
                    )
                }
                trimming = try Trimming(&call, isLength: isLength)
            } else if call.take("LIMIT"), !call.isEmpty {
                let number = try call.integer()
                guard number >= 0 else { throw KVError("ERR The LIMIT argument must be >= 0.") }
                limit = number
            } else if isAddition, call.take("NOMKSTREAM") {
                createsStream = false
            } else if call.semantics.has(.redis8Options), policy == nil,
                let named = ReferencePolicy(&call)
            {
                policy = named
            } else if call.semantics.has(.redis8Options), isAddition,
                let option = try IdempotencyOption(&call)
            {
                guard idempotency == nil else {
                    throw KVError("ERR syntax error, IDMP/IDMPAUTO specified multiple times")
                }
                idempotency = option
            } else {
                guard isAddition else { throw .syntax }
                break
            }
        }
        guard !isAddition || !call.isEmpty else { throw .wrongArity(call.command) }
        guard let trimming else {
            guard limit == nil, isAddition else {
                throw KVError(
                    limit == nil
                        ? "ERR syntax error, XTRIM must be called with a trimming strategy"
                        : "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"
                )
            }
            return
        }
        guard let limit else { return }
        guard trimming.isRough else {
            throw KVError(
                "ERR syntax error, LIMIT cannot be used without the special ~ option")
        }
        self.trimming?.limit = limit == 0 ? .max : Int(limit)
    }
}

/// Which of a stream's oldest entries to remove: `MAXLEN | MINID [= | ~] threshold [LIMIT count]`
struct Trimming {
    enum Threshold {
        case length(Int)
        case id(EntryID)
    }

    let threshold: Threshold
    /// True for `~`: entries are removed only in whole batches, so some beyond the threshold may stay.
    let isRough: Bool
    /// The maximum number of entries that approximate trimming removes.
    var limit = 10_000

    init(_ call: inout CommandCall, isLength: Bool) throws(KVError) {
        isRough = call.take("~")
        if !isRough { _ = call.take("=") }
        guard !call.isEmpty else { throw .syntax }
        guard isLength else {
            threshold = .id(try call.entryID())
            return
        }
        let length = try call.integer()
        guard length >= 0 else { throw KVError("ERR The MAXLEN argument must be >= 0.") }
        threshold = .length(Int(length))
    }

    /// Estimates how many entries Redis keeps in one node, which approximate trimming removes as a whole.
    static func groupSize(_ count: Int, _ bytes: Int) -> Int {
        max(1, min(100, 4096 * count / max(1, bytes)))
    }
}

extension PackedTree {
    /// - Returns: The number of removed entries.
    /// - Complexity: O(log n).
    func trim(_ trimming: Trimming) -> Int {
        let entries = elements.entries()
        var excess =
            switch trimming.threshold {
            case .length(let most): max(0, entries.count - most)
            case .id(let id): entries.count - elements.entries(from: id).count
            }
        if trimming.isRough {
            excess = min(excess, trimming.limit)
            let bytes = elements.byteCount - elements.bytes(before: entries.lowerBound)
            if excess < entries.count {
                excess -= excess % Trimming.groupSize(entries.count, bytes)
            }
        }
        remove(entries.lowerBound..<entries.lowerBound + excess)
        return excess
    }
}

/// Trimming with `DELREF` or `ACKED`, which has to look at the groups for each entry.
///
/// As in Redis, it is exact even with `~`, and `ACKED` continues past the entries that it has to keep.
struct TrimmingByReference: LongWork {
    private let key: [UInt8]
    private let trimming: Trimming
    private var references: GroupReferences
    /// The entry of `XADD`, until it has been added.
    private var addition: StreamAddition?
    private let addedID: EntryID?
    /// The lowest id that has not been looked at; nil after the highest possible one.
    private var next: EntryID? = .zero
    private var removed: Int = 0

    init(
        _ key: ByteView, _ trimming: Trimming, _ policy: ReferencePolicy,
        after addition: StreamAddition? = nil
    ) {
        (self.key, self.trimming, self.addition) = (key.bytes, trimming, addition)
        addedID = addition?.id
        references = GroupReferences(policy)
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        // The command's plan has loaded what the addition needs.
        keyspace.prepareSlice(keeping: addition == nil ? .nothing : .all) {
            keyspace.probeStream(key) { elements, stream in
                var trial: TrimmingByReference = self
                trial.references = references.probeSurvey(elements, steps)
                let places: Range<Int> = trial.candidates(in: elements)
                guard stream.isCertain else { return }
                elements.requireEnds(of: places)
                guard trial.references.hasPendingEntries, let next else { return }
                let ids: [EntryID] = stream.ids(at: elements.entries(from: next).prefix(steps))
                trial.references.probe(ids, stream, steps)
            }
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        guard steps > 0 else { return nil }
        let isDone: Bool = keyspace.changeAgain(key, .stream) { tree in
            addition.take()?.add(to: tree)
            return references.survey(tree.elements, &steps) && trim(tree, &steps)
        }
        guard isDone else { return nil }
        keyspace.news.hint.variant =
            removed > 0 ? .trimmed : addedID == nil ? .keptEntries : .standard
        return addedID.map { .bytes($0.text) } ?? .integer(Int64(removed))
    }

    /// - Returns: Whether the trimming is complete.
    private mutating func trim(_ tree: PackedTree, _ steps: inout Int) -> Bool {
        while case let places = candidates(in: tree.elements), !places.isEmpty {
            guard references.hasPendingEntries else {
                tree.remove(places)
                removed += places.count
                return true
            }
            let id: EntryID = tree.elements.element(at: places.lowerBound).entryID
            guard steps > 0, let isDeletable = references.prepareToDelete(id, in: tree, &steps)
            else { return false }
            steps -= 1
            next = id.next
            guard isDeletable else { continue }
            tree.remove(at: tree.elements.entries(from: id).lowerBound) {
                steps -= Semantics.current.steps(forBytes: $0.bytes.count)
            }
            removed += 1
        }
        return true
    }

    /// The indexes of the entries that are still to be removed, unless one of them is pending.
    private func candidates(in elements: Elements) -> Range<Int> {
        guard let next else { return 0..<0 }
        let places: Range<Int> = elements.entries(from: next, through: references.lastDeletable)
        let excess: Int =
            switch trimming.threshold {
            case .length(let most): elements.entries().count - most
            case .id(let id): elements.entries(from: id).lowerBound - places.lowerBound
            }
        return places.prefix(
            max(0, min(excess, trimming.isRough ? trimming.limit - removed : .max)))
    }
}
