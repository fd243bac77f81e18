// SPDX-License-Identifier: Apache-2.0

enum ListCommands: CommandFamily {
    static let all: [CommandSpec] = [
        push(60, "lpush", .unlimited, since: "1.0.0", "Prepend elements to a list") {
            keyspace, call throws(KVError) in try push(&call, at: .first, in: &keyspace)
        }.keyFlags("RW insert").loading(.listEnd(.first)),
        push(61, "rpush", .unlimited, since: "1.0.0", "Append elements to a list") {
            keyspace, call throws(KVError) in try push(&call, at: .last, in: &keyspace)
        }.keyFlags("RW insert").loading(.listEnd(.last)),
        push(62, "lpushx", since: "2.2.0", "Prepend elements to a list if it exists") {
            keyspace, call throws(KVError) in
            try push(&call, at: .first, creates: false, in: &keyspace)
        }.keyFlags("RW insert").notifying("lpush").loading(.listEnd(.first)),
        push(63, "rpushx", since: "2.2.0", "Append elements to a list if it exists") {
            keyspace, call throws(KVError) in
            try push(&call, at: .last, creates: false, in: &keyspace)
        }.keyFlags("RW insert").notifying("rpush").loading(.listEnd(.last)),
        pop(64, "lpop", "Remove the first elements of a list and get them", .first).keyFlags(.take)
            .loading(.listEnd(.first, hasCount: true)),
        pop(65, "rpop", "Remove the last elements of a list and get them", .last).keyFlags(.take)
            .loading(.listEnd(.last, hasCount: true)),
        .read(
            66, "llen", 2, .fast, .list, since: "1.0.0", "Get the number of elements of a list",
            syntax: "key",
            from: .collections
        ) { keyspace, call throws(KVError) in
            .reply(.integer(Int64(try keyspace.elements(of: call.key(), .list).count)))
        }.keyFlags(.inspect),
        .read(
            67, "lrange", 4, [], .list, since: "1.0.0",
            "Get a range of elements of a list", syntax: "key start stop",
            complexity: "O(N) where N is the number of elements asked for.", from: .collections,
            check: checkRange
        ) { keyspace, call throws(KVError) in
            let key = call.key()
            let (start, stop) = (try call.integer(), try call.integer())
            let elements = try keyspace.elements(of: key, .list)
            let places = elements.places(from: start, through: stop)
            return .elements(ElementAnswer(elements, .name, places))
        },
        .read(
            68, "lindex", 3, [], .list, since: "1.0.0", "Get the element at an index of a list",
            syntax: "key index",
            complexity: "O(log(N)) where N is the number of elements.", from: .collections,
            check: { call throws(KVError) in
                _ = call.next()
                _ = try call.integer()
                return .elements(1)
            }
        ) { keyspace, call throws(KVError) in
            let (key, index) = (call.key(), try call.integer())
            let elements = try keyspace.elements(of: key, .list)
            guard let place = elements.place(index) else { return .reply(.null) }
            return .value(elements.element(at: place).name)
        }.withCostlyLookups,
        .write(
            69, "lset", 4, .denyoom, .list, since: "1.0.0",
            "Replace the element at an index of a list", syntax: "key index element",
            complexity: "O(log(N)) where N is the number of elements.", from: .collections,
            check: afterKey { call throws(KVError) in _ = try call.integer() }
        ) { keyspace, call throws(KVError) in
            let (key, index, value) = (call.key(), try call.integer(), call.next())
            return try keyspace.change(key, .list) { tree throws(KVError) in
                guard !tree.isEmpty else { throw .noKey }
                guard let place = tree.elements.place(index) else {
                    throw KVError("ERR index out of range")
                }
                tree.remove(at: place)
                tree.insert(value, before: place)
                return .ok
            }
        }.keyFlags("RW update").loading(.listIndex),
        .longWrite(
            70, "lrem", 4, .unlimited, .list, since: "1.0.0",
            "Remove elements of a list that have a value",
            syntax: "key count element",
            complexity: "O(N) where N is the number of elements.", from: .collections,
            check: afterKey { call throws(KVError) in _ = try call.signedCount() }
        ) { keyspace, call throws(KVError) in
            let (key, count, value) = (call.key(), try call.integer(), call.next())
            return RemovedValues(
                value, of: key, with: try keyspace.elements(of: key, .list).count, most: count,
                keyspace.semantics)
        }.keyFlags("RW delete").loading(.listSearch),
        .write(
            71, "ltrim", 4, .unlimited, .list, since: "1.0.0",
            "Trim a list to a range of indexes", syntax: "key start stop",
            complexity: "O(log(N)) where N is the number of elements.", from: .collections,
            check: afterKey { call throws(KVError) in
                _ = try call.integer()
                _ = try call.integer()
            }
        ) { keyspace, call throws(KVError) in
            let (key, start, stop) = (call.key(), try call.integer(), try call.integer())
            keyspace.news.hint.isUnconditional = true
            let touches: Bool = keyspace.semantics.has(.release4Replies)
            return try keyspace.change(key, .list) { tree throws(KVError) in
                // As in Redis, `WATCH` notices the command even if it removes nothing.
                if touches, !tree.isEmpty { tree.isChanged = true }
                let kept = tree.elements.places(from: start, through: stop)
                tree.remove(kept.upperBound..<tree.count)
                tree.remove(0..<kept.lowerBound)
                return .ok
            }
        }.keyFlags("RW delete").loading(.listTrim),
        .longWrite(
            72, "linsert", 5, .denyoom, .list, since: "2.2.0",
            "Add an element before or after another one of a list",
            syntax: "key BEFORE|AFTER pivot element",
            complexity: "O(N) where N is the number of elements before the other one.",
            from: .collections,
            check: afterKey { call throws(KVError) in
                guard call.take("BEFORE") || call.take("AFTER") else { throw .syntax }
            }
        ) { keyspace, call throws(KVError) in
            let key = call.key()
            let isBefore = call.take("BEFORE")
            guard isBefore || call.take("AFTER") else { throw .syntax }
            let (pivot, value) = (call.next(), call.next())
            let semantics = keyspace.semantics
            if semantics.lacks(.boundedWork) { keyspace.pass(key) }
            let count = try keyspace.change(key, .list) { tree throws(KVError) in tree.count }
            guard count > 0 else { return FinishedWork(reply: .integer(0)) }
            var work = InsertedValue(
                key: key.bytes.bytes, value: value.bytes, isBefore: isBefore,
                search: ListSearch(for: pivot, in: 0..<count, from: .first, most: 1, semantics))
            var steps = Int.max
            guard semantics.lacks(.boundedWork), let reply = work.proceed(&steps, on: &keyspace)
            else {
                return work
            }
            return FinishedWork(reply: reply)
        }.keyFlags("RW insert").loading(.listSearch),
        .read(
            73, "lpos", -3, [], .list, since: "6.0.6",
            "Get the indexes of matching elements of a list",
            syntax: "key element [RANK rank] [COUNT count] [MAXLEN length]",
            complexity: "O(N) where N is the number of elements.", from: .collections,
            check: { call throws(KVError) in
                (_, _) = (call.next(), call.next())
                return try PositionOptions(&call).answerSize
            }
        ) { keyspace, call throws(KVError) in
            let (key, value) = (call.key(), call.next())
            let options = try PositionOptions(&call)
            let semantics = keyspace.semantics(of: call)
            if semantics.lacks(.boundedWork) { keyspace.pass(key) }
            let elements = try keyspace.elements(of: key, .list)
            return options.find(value, in: elements, of: keyspace, semantics)
        },
        .write(
            74, "lmove", 5, .denyoom, .list, since: "6.2.0",
            "Pop an element from one list and push it to another",
            syntax: "source destination LEFT|RIGHT LEFT|RIGHT", keys: .two,
            complexity: "O(1)", from: .collections,
            check: { call throws(KVError) in
                (_, _) = (call.next(), call.next())
                (_, _) = (try call.end(), try call.end())
                return .elements(1)
            }
        ) { keyspace, call throws(KVError) in
            let (source, target) = (call.key(), call.key())
            return try move(
                from: source, try call.end(), to: target, try call.end(), by: call.command,
                in: &keyspace)
        }
        .using(.at(1, .take), .at(2, "RW insert"))
        .notifyingListMove
        .loading(.listEnd(nil)),
        .write(
            75, "rpoplpush", 3, .denyoom, .list, since: "1.2.0",
            "Pop the last element of one list and prepend it to another",
            syntax: "source destination", keys: .two,
            complexity: "O(1)", from: .collections, check: answersElement
        ) { keyspace, call throws(KVError) in
            try move(
                from: call.key(), .last, to: call.key(), .first, by: call.command, in: &keyspace)
        }
        .using(.at(1, .take), .at(2, "RW insert"))
        .notifyingListMove
        .loading(.listEnd(nil)),
    ]

    /// Checks the `start stop` indexes after a key. They bound the size of the reply if both count from the same end.
    static let checkRange: Check = { call throws(KVError) in
        _ = call.next()
        let (start, stop) = (try call.integer(), try call.integer())
        guard (start < 0) == (stop < 0) else { return .values }
        let (count, isTooLarge) = stop.subtractingReportingOverflow(start)
        return isTooLarge || count == .max ? .values : .elements(Int(max(0, count) + 1))
    }

    private static func push(
        _ number: UInt16, _ name: StaticString, _ flags: CommandFlags = [], since: StaticString,
        _ summary: StaticString,
        run: @escaping Write
    ) -> CommandSpec {
        .write(
            number, name, -3, flags.union([.denyoom, .fast]), .list, since: since, summary,
            syntax: "key element [element ...]",
            keys: .elements(of: 1, answersLast: true), from: .collections, run: run)
    }

    private static func pop(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString, _ end: ListEnd
    ) -> CommandSpec {
        .write(
            number, name, -2, .fast, .list, since: "1.0.0", summary, syntax: "key [count]",
            complexity: "O(N) where N is the number of elements asked for.", from: .collections,
            check: { call throws(KVError) in
                _ = call.next()
                return .elements(try call.popCount() ?? 1)
            }
        ) { keyspace, call throws(KVError) in
            let (key, count) = (call.key(), try call.popCount())
            guard let count else {
                return try keyspace.change(key, .list) { tree throws(KVError) in
                    tree.isEmpty ? .null : .bytes(tree.takeName(at: tree.place(ofElementAt: end)))
                }
            }
            return try PoppedElements.pop(count, at: end, of: key, .list, in: &keyspace) {
                $0.map { .array($0) } ?? .noArray
            }
        }
    }
}

/// An end of a list: `LEFT` or `RIGHT`.
enum ListEnd: Sendable { case first, last }

extension ListCommands {
    /// `LPUSH`, `RPUSH`, `LPUSHX`, `RPUSHX`
    fileprivate static func push(
        _ call: inout CommandCall, at end: ListEnd, creates: Bool = true,
        in keyspace: inout Keyspace
    ) throws(KVError) -> KVReply {
        try keyspace.change(call.key(), .list) { tree throws(KVError) in
            guard creates || !tree.isEmpty else { return .integer(0) }
            while !call.isEmpty { tree.insert(call.next(), before: tree.place(at: end)) }
            return .integer(Int64(tree.count))
        }
    }

    /// `LMOVE`, `RPOPLPUSH` and their blocking variants.
    static func move(
        from source: Key, _ sourceEnd: ListEnd, to target: Key, _ targetEnd: ListEnd,
        by command: CommandID,
        in keyspace: inout Keyspace
    ) throws(KVError) -> KVReply {
        guard let position = keyspace.find(source) else { return .null }
        guard position.entry.type == .list else { throw .wrongType }
        let targetType: DataType? = keyspace.find(target)?.entry.type
        guard targetType ?? .list == .list else { throw .wrongType }
        let isSame = source.bytes == target.bytes
        let value: [UInt8] = try keyspace.change(source, .list) { tree throws(KVError) in
            let value = tree.takeName(at: tree.place(ofElementAt: sourceEnd))
            if isSame { tree.insert(value, at: targetEnd) }
            return value
        }
        if !isSame {
            try keyspace.change(target, .list) { tree throws(KVError) in
                tree.insert(value, at: targetEnd)
            }
        }
        if keyspace.semantics.has(.release4Replies) {
            // Redis reports the push first.
            let push: Change.Cause = Change.Cause(command, isFirst: false)
            keyspace.recordChange(
                of: target,
                by: push.with(.pushed(at: targetEnd), targetType == nil ? .missing : .sameType))
            keyspace.recordChange(of: source, by: Change.Cause(command).with(.at(sourceEnd)))
        }
        return .bytes(value)
    }
}

// MARK: - Indexes

extension Elements {
    /// Resolves a client's index, where −1 is the last element. Returns nil if the index is out of range.
    func place(_ index: Int64) -> Int? {
        let place = index < 0 ? index &+ Int64(count) : index
        return place >= 0 && place < count ? Int(place) : nil
    }

    /// Resolves a client's inclusive range of indexes, and clamps it to the existing elements.
    func places(from start: Int64, through stop: Int64) -> Range<Int> {
        let count = Int64(self.count)
        let first = max(0, start < 0 ? start &+ count : start)
        let last = min(count - 1, stop < 0 ? stop &+ count : stop)
        return first <= last ? Int(first)..<Int(last) + 1 : 0..<0
    }
}

extension PackedTree {
    /// Returns the index of the first or last element. The collection must not be empty.
    func place(ofElementAt end: ListEnd) -> Int { end == .first ? 0 : count - 1 }

    /// Returns the index at which a push to this end inserts its element.
    fileprivate func place(at end: ListEnd) -> Int { end == .first ? 0 : count }

    /// Adds a value at the end of a list.
    func append(_ value: ByteView) { insert(value, before: count) }

    @inline(__always)
    func insert(_ value: ByteView, before place: Int) {
        ElementKey(score: 0, value).withElement(.list, for: self) { insert($0, at: place) }
    }

    fileprivate func insert(_ value: [UInt8], at end: ListEnd) {
        unsafe value.withUnsafeBytes { unsafe insert(ByteView($0), before: place(at: end)) }
    }
}

/// `LPOS key element [RANK rank] [COUNT count] [MAXLEN length]`
private struct PositionOptions {
    private var rank: Int64 = 1
    /// The `COUNT` option, where 0 means all matches; nil for a single match that is not wrapped in an array.
    private var count: Int64?
    /// How many elements to look at; 0 for all.
    private var length: Int64 = 0

    init(_ call: inout CommandCall) throws(KVError) {
        while !call.isEmpty {
            if call.take("RANK"), !call.isEmpty {
                rank = try call.signedCount()
                guard rank != 0 else {
                    throw KVError(
                        "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list"
                    )
                }
                guard rank != .min else { throw KVError("ERR value is out of range") }
            } else if call.take("COUNT"), !call.isEmpty {
                count = try Self.positive(&call, "COUNT")
            } else if call.take("MAXLEN"), !call.isEmpty {
                length = try Self.positive(&call, "MAXLEN")
            } else {
                throw .syntax
            }
        }
    }

    private static func positive(
        _ call: inout CommandCall, _ name: String
    ) throws(KVError) -> Int64 {
        guard let number = IntegerText.parse(call.next()), number >= 0 else {
            throw KVError("ERR \(name) can't be negative")
        }
        return number
    }

    var answerSize: CommandSpec.AnswerSize {
        count.map { $0 == 0 ? .values : .elements(Int($0)) } ?? .small
    }

    func find(
        _ value: ByteView, in elements: Elements, of keyspace: borrowing Keyspace,
        _ semantics: Semantics
    ) -> KVAnswer {
        let (all, most) = (0..<elements.count, length == 0 ? .max : Int(length))
        var search = ListSearch(
            for: value, in: rank < 0 ? all.suffix(most) : all.prefix(most),
            from: rank < 0 ? .last : .first, most: count.map { $0 == 0 ? .max : UInt64($0) } ?? 1,
            looksPerStep: 1, semantics)
        search.skipped = rank.magnitude - 1
        let isList = count != nil
        let part: LongAnswer.Part = { _, steps in
            guard search.proceed(in: elements, &steps) else { return nil }
            let found = search.places.map { KVReply.integer(Int64($0)) }
            return .reply(isList ? .array(found) : found.first ?? .null)
        }
        var steps = Int.max
        if semantics.lacks(.boundedWork), let answer = part(keyspace, &steps) { return answer }
        return .inParts(in: keyspace, part) { keyspace, steps in
            keyspace.prepareSlice(reading: elements) { search.probe(elements, steps) }
        }
    }
}
