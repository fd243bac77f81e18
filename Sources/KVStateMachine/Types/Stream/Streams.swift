// SPDX-License-Identifier: Apache-2.0

internal import Raft

enum StreamCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .write(
            400, "xadd", -5, [.denyoom, .fast], .stream, since: "5.0.0",
            "Append an entry to a stream",
            syntax: """
                key [NOMKSTREAM] [KEEPREF|DELREF|ACKED] [IDMPAUTO producer | IDMP producer idempotent-id] \
                [MAXLEN|MINID [=|~] threshold [LIMIT count]] *|id field value [field value ...]
                """,
            complexity: "O(log(N)) where N is the number of entries.", from: .streams,
            check: { call throws(KVError) in
                _ = call.next()
                let options = try StreamOptions(&call, ofAddition: true)
                if case .first = try NewEntryID(&call), options.idempotency != nil {
                    throw KVError(
                        "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs")
                }
                try call.checkWords()
                return .small
            }
        ) { keyspace, call throws(KVError) in
            let key = call.key()
            return try addEntry(to: key, &call, in: &keyspace)
        }.keyFlags("RW update").loading(.streamTrimming).withTips(.varies)
            .notifying(variants: [.trimmed: ["xadd", "xtrim"], .keptEntries: []]),
        .read(
            401, "xlen", 2, .fast, .stream, since: "5.0.0",
            "Get the number of entries of a stream", syntax: "key", from: .streams
        ) { keyspace, call throws(KVError) in
            let elements = try keyspace.elements(of: call.key(), .stream)
            return .reply(.integer(Int64(elements.entries().count)))
        }.keyFlags(.inspect),
        range(
            402, "xrange", "Get the entries of a stream from one id to another",
            syntax: "key start end [COUNT count]"),
        range(
            403, "xrevrange", "Get the entries of a stream from one id down to another",
            syntax: "key end start [COUNT count]",
            isReversed: true),
        .write(
            404, "xdel", -3, [.fast, .unlimited], .stream, since: "5.0.0",
            "Delete entries of a stream",
            syntax: "key id [id ...]",
            keys: .elements(of: 1), from: .streams,
            check: afterKey { call throws(KVError) in _ = try call.entryIDs() }
        ) { keyspace, call throws(KVError) in
            let (key, ids) = (call.key(), try call.entryIDs())
            return try keyspace.change(key, .stream) { tree throws(KVError) in
                .integer(Int64(tree.delete(ids)))
            }
        }
        .keyFlags("RW delete")
        .loading(.streamIDs(usesGroups: false, hasSlices: false)),
        .write(
            405, "xtrim", -4, [], .stream, since: "5.0.0",
            "Remove the oldest entries of a stream",
            syntax: "key MAXLEN|MINID [=|~] threshold [LIMIT count] [KEEPREF|DELREF|ACKED]",
            complexity:
                "O(log(N)) where N is the number of entries. With DELREF or ACKED, that for each entry and group.",
            from: .streams,
            check: afterKey { call throws(KVError) in
                _ = try StreamOptions(&call, ofAddition: false)
            }
        ) { keyspace, call throws(KVError) in
            let key = call.key()
            let options = try StreamOptions(
                &call, ofAddition: false)
            if let trimming = options.trimming, let policy = options.groupPolicy {
                guard try !keyspace.elements(of: key, .stream).isEmpty else { return .integer(0) }
                keyspace.unfinished = TrimmingByReference(key.bytes, trimming, policy)
                return .null
            }
            return try keyspace.change(key, .stream) { tree throws(KVError) in
                guard !tree.isEmpty, let trimming = options.trimming else { return .integer(0) }
                return .integer(Int64(tree.trim(trimming)))
            }
        }.keyFlags("RW delete").loading(.streamTrimming).withTips(.varies)
            .notifying(variants: [.keptEntries: []]),
        .write(
            406, "xsetid", -3, [.denyoom, .fast], .stream, since: "5.0.0",
            "Set the last id of a stream",
            syntax: "key last-id [ENTRIESADDED count] [MAXDELETEDID id]",
            complexity: "O(log(N)) where N is the number of entries.", from: .streams,
            check: afterKey { call throws(KVError) in _ = try StreamState(&call) }
        ) { keyspace, call throws(KVError) in
            let (key, state) = (call.key(), try StreamState(&call))
            keyspace.news.hint.isUnconditional = true
            let semantics = keyspace.semantics
            return try keyspace.change(key, .stream) { tree throws(KVError) in
                guard !tree.isEmpty else { throw .noKey }
                tree.setStream(try state.head(of: tree.elements, semantics))
                return .ok
            }
        }.keyFlags("RW update").loading(.streamIDs(usesGroups: false)),
    ]

    private static func range(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString, syntax: StaticString,
        isReversed: Bool = false
    ) -> CommandSpec {
        .read(
            number, name, -4, [], .stream, since: "5.0.0", summary, syntax: syntax,
            complexity: "O(log(N)+M) where N is the number of entries, and M that of those meant.",
            from: .streams,
            check: { call throws(KVError) in
                _ = call.next()
                return try EntryRange(&call, isReversed: isReversed).count.map { .elements($0) }
                    ?? .values
            }
        ) { keyspace, call throws(KVError) in
            let (key, range) = (call.key(), try EntryRange(&call, isReversed: isReversed))
            let elements = try keyspace.elements(of: key, .stream)
            guard elements.isEmpty || range.count != 0 else { return .reply(.noArray) }
            var places = elements.entries(from: range.first, through: range.last)
            if let count = range.count, count < places.count {
                places =
                    isReversed
                    ? places.upperBound - count..<places.upperBound
                    : places.lowerBound..<places.lowerBound + count
            }
            return .elements(ElementAnswer(elements, .entry, places, isReversed: isReversed))
        }
    }
}

// MARK: - XADD

/// A new entry whose id has been chosen.
struct StreamAddition {
    let id: EntryID
    fileprivate let words: [UInt8]
    fileprivate let token: ProducerToken?
    fileprivate let now: Int64

    /// - Parameter head: The current head of the stream, if the caller has just read it.
    func add(to tree: PackedTree, after head: StreamHead? = nil) {
        tree.append(id, words, after: head)
        token?.add(for: id, to: tree, at: now)
    }
}

extension StreamCommands {
    /// - Parameter call: A call whose remaining arguments are those after the key.
    fileprivate static func addEntry(
        to key: Key, _ call: inout CommandCall, in keyspace: inout Keyspace
    ) throws(KVError)
        -> KVReply
    {
        let options = try StreamOptions(&call, ofAddition: true)
        let wanted = try NewEntryID(&call)
        var token: ProducerToken?
        if let option = options.idempotency { token = option.token(for: call, in: keyspace) }
        var work: TrimmingByReference?
        var variant: EventVariant = .standard
        let reply: KVReply = try keyspace.change(key, .stream) { tree throws(KVError) in
            guard options.createsStream || !tree.isEmpty else { return .null }
            // Check for a duplicate only with `*`. Redis sends its replicas the id that it has chosen, and an entry
            // with such an id has been added at the source, so it is no duplicate.
            if case .any = wanted,
                let known = token?.recordedID(in: tree.elements, at: call.clientTime)
            {
                var settings: IdempotencySettings = tree.elements.idempotency
                settings.duplicates = settings.duplicates.oneMore
                tree.setIdempotency(settings)
                variant = .keptEntries
                return .bytes(known.text)
            }
            let head: StreamHead = tree.elements.stream
            let id = try wanted.id(after: head.last, at: call.clientTime)
            let addition = StreamAddition(
                id: id, words: call.words(for: tree), token: token, now: call.clientTime)
            if let trimming = options.trimming, let policy = options.groupPolicy {
                work = TrimmingByReference(key.bytes, trimming, policy, after: addition)
                return .null
            }
            addition.add(to: tree, after: head)
            if let trimming = options.trimming, tree.trim(trimming) > 0 { variant = .trimmed }
            return .bytes(id.text)
        }
        keyspace.news.hint.variant = variant
        if let work { keyspace.unfinished = work }
        return reply
    }
}

// MARK: - Arguments

/// The id argument of `XADD`.
private enum NewEntryID {
    /// `*`: the current time, or the successor of the last id if that is greater.
    case any
    /// `5-*`: the given time with the next free sequence number.
    case first(of: UInt64)
    case exactly(EntryID)

    init(_ call: inout CommandCall) throws(KVError) {
        let text = call.next()
        if text.matches("*") {
            self = .any
        } else if text.count > 2, text[text.count - 2..<text.count].matches("-*") {
            guard let milliseconds = EntryID.number(text[0..<text.count - 2]),
                text.count <= EntryID.longestText || call.semantics.lacks(.boundaryFixes)
            else {
                throw .invalidEntryID
            }
            self = .first(of: milliseconds)
        } else {
            guard let id = EntryID(text) else { throw .invalidEntryID }
            guard id > .zero else {
                throw KVError("ERR The ID specified in XADD must be greater than 0-0")
            }
            self = .exactly(id)
        }
    }

    func id(after last: EntryID, at now: Int64) throws(KVError) -> EntryID {
        guard let next = last.next else {
            throw KVError(
                "ERR The stream has exhausted the last possible ID, unable to add more items")
        }
        let id =
            switch self {
            case .any: max(next, EntryID(UInt64(clamping: now), 0))
            // If the sequence number is exhausted, `next` has a later time, which the check below rejects.
            case .first(let time): time == last.milliseconds ? next : EntryID(time, 0)
            case .exactly(let id): id
            }
        if case .first(let time) = self, id.milliseconds != time { throw Self.tooSmall }
        guard id > last else { throw Self.tooSmall }
        return id
    }

    private static let tooSmall = KVError(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item")
}

extension CommandCall {
    /// Checks that the remaining arguments are field-value pairs that fit in one entry.
    fileprivate mutating func checkWords() throws(KVError) {
        guard !isEmpty else { throw .wrongArity(command) }
        var bytes = 0
        while !isEmpty {
            let (field, value) = try pair()
            // Each of the two length prefixes takes up to 5 bytes.
            bytes += field.count + value.count + 10
        }
        guard bytes <= semantics.maximumEntryBytes else {
            throw .tooLarge(limit: semantics.maximumEntryBytes)
        }
    }

    /// Takes all remaining arguments, and encodes each with a length prefix as in an element.
    fileprivate mutating func words(for tree: PackedTree) -> [UInt8] {
        // A length takes one byte more than in the call if the word has at least 255 bytes, and otherwise fewer.
        let left: Int = arguments.count - position
        guard left > LongValues.threshold else {
            return unsafe [UInt8](unsafeUninitializedCapacity: left + left / 255) { buffer, end in
                end = unsafe writeWords(to: UnsafeMutableRawBufferPointer(buffer))
            }
        }
        let capacity: Int = left + count
        var writer: ByteWriter = ByteWriter(tree.allocator.longValues.takeSpare(capacity: capacity))
        unsafe writer.write(upTo: capacity) { unsafe writeWords(to: $0) }
        return writer.bytes
    }

    /// - Returns: The number of bytes written.
    @inline(__always)
    private mutating func writeWords(to free: UnsafeMutableRawBufferPointer) -> Int {
        var end: Int = 0
        while !isEmpty {
            let word: ByteView = next()
            end = unsafe ElementKey.writeLength(word.count, to: free, at: end)
            end = unsafe ElementKey.write(word, to: free, at: end)
        }
        return end
    }
}

/// `start end [COUNT count]`
private struct EntryRange {
    let first: EntryID
    let last: EntryID
    private(set) var count: Int?

    init(_ call: inout CommandCall, isReversed: Bool) throws(KVError) {
        let one = try call.entryBound(isUpper: isReversed)
        let other = try call.entryBound(isUpper: !isReversed)
        (first, last) = isReversed ? (other, one) : (one, other)
        while !call.isEmpty {
            guard call.take("COUNT"), !call.isEmpty else { throw .syntax }
            count = Int(max(0, try call.integer()))
        }
    }
}

/// `id [ENTRIESADDED count] [MAXDELETEDID id]`
private struct StreamState {
    private let last: EntryID
    private var added: Int64?
    private var lastDeleted = EntryID.zero

    init(_ call: inout CommandCall) throws(KVError) {
        last = try call.entryID()
        while !call.isEmpty {
            if call.take("ENTRIESADDED"), !call.isEmpty {
                let number = try call.integer()
                guard number >= 0 else { throw KVError("ERR entries_added must be positive") }
                added = number
            } else if call.take("MAXDELETEDID"), !call.isEmpty {
                lastDeleted = try call.entryID()
                guard last >= lastDeleted else {
                    throw KVError(
                        "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id"
                    )
                }
            } else {
                throw .syntax
            }
        }
    }

    func head(of elements: Elements, _ semantics: Semantics) throws(KVError) -> StreamHead {
        guard semantics.lacks(.redis8Replies) || last >= elements.stream.lastDeleted else {
            throw KVError(
                "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id")
        }
        let entries = elements.entries()
        if !entries.isEmpty {
            guard last >= elements.element(at: entries.upperBound - 1).entryID else {
                throw KVError(
                    "ERR The ID specified in XSETID is smaller than the target stream top item")
            }
            guard added ?? .max >= entries.count else {
                throw KVError(
                    "ERR The entries_added specified in XSETID is smaller than the target stream length"
                )
            }
        }
        var head = elements.stream
        head.last = last
        head.added = added ?? head.added
        if lastDeleted > .zero { head.lastDeleted = lastDeleted }
        return head
    }
}

// MARK: - Deleting entries

extension PackedTree {
    /// - Returns: The number of entries that existed and were deleted.
    func delete(_ ids: [EntryID]) -> Int {
        var (head, deleted) = (elements.stream, 0)
        for id in ids {
            let (place, found): (Int, Element?) = elements.search(StreamElement.entry.name(id: id))
            guard found != nil else { continue }
            remove(at: place)
            head.lastDeleted = max(head.lastDeleted, id)
            deleted += 1
        }
        if deleted > 0 { setStream(head) }
        return deleted
    }
}
