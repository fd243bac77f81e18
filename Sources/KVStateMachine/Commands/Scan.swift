// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// The cursor and the options of `SCAN`, `HSCAN`, `SSCAN` and `ZSCAN`.
struct ScanOptions {
    /// The position at which to continue; 0 at the start.
    private(set) var cursor: UInt64 = 0
    private(set) var pattern: GlobPattern?
    /// How many keys to look at.
    private(set) var count = 10
    /// The maximum number of keys to return.
    private(set) var limit = mostKeys
    /// The number of the type that keys must have: 0 for an unknown type, nil for any.
    private(set) var typeNumber: UInt8?
    /// False if `HSCAN` is to return only the names of the fields.
    private(set) var hasValues: Bool = true

    /// How `ZSCAN` returns scores: as text also in RESP3, as numbers before machine version 11, or not at all.
    private(set) var scoreForm: ScoreForm = .number

    enum ScoreForm { case text, number, omitted }

    /// The cap on `COUNT` and `LIMIT`, because other clients wait while a scan runs.
    private static let mostKeys = 10_000

    static func check(_ call: inout CommandCall) throws(KVError) -> CommandSpec.AnswerSize {
        _ = try ScanOptions(&call)
        return .values
    }

    /// Validates a scan over the elements of a key. The first argument, which is the key, is skipped.
    static func checkElements(
        _ call: inout CommandCall
    ) throws(KVError) -> CommandSpec.AnswerSize {
        _ = call.next()
        return .elements(try ScanOptions(&call, ofKeys: false).count)
    }

    /// Validates the arguments of `HSCAN`.
    ///
    /// Scripts run this check under every machine version. So it leaves errors after `NOVALUES` to the command, which
    /// knows the version.
    static func checkFields(_ call: inout CommandCall) throws(KVError) -> CommandSpec.AnswerSize {
        _ = call.next()
        var options: ScanOptions = ScanOptions()
        do throws(KVError) {
            try options.take(&call, ofKeys: false, allowsNoValues: true)
        } catch {
            if options.hasValues { throw error }
        }
        return .elements(options.count)
    }

    private init() {}

    /// Takes the cursor and what follows it.
    init(_ call: inout CommandCall, ofKeys: Bool = true, allowsNoValues: Bool = false)
        throws(KVError)
    {
        try take(&call, ofKeys: ofKeys, allowsNoValues: allowsNoValues)
    }

    private mutating func take(
        _ call: inout CommandCall, ofKeys: Bool, allowsNoValues: Bool
    ) throws(KVError) {
        guard let cursor = UInt64(call.next().text) else { throw .invalidCursor }
        self.cursor = cursor
        if call.semantics.has(.redis8Options) { scoreForm = .text }
        while !call.isEmpty {
            if allowsNoValues, call.take("NOVALUES") {
                hasValues = false
                continue
            }
            if call.semantics.has(.redis8Options), call.command.spec.group == .sortedSet,
                call.take("NOSCORES")
            {
                scoreForm = .omitted
                continue
            }
            let option = call.next()
            guard !call.isEmpty else { throw .syntax }
            if option.matches("MATCH") {
                pattern = GlobPattern(call.next())
            } else if option.matches("COUNT") {
                count = try Self.number(&call)
            } else if ofKeys, option.matches("LIMIT") {
                limit = try Self.number(&call)
            } else if ofKeys, option.matches("TYPE") {
                let name = call.next().text.lowercased()
                typeNumber =
                    DataType.descriptors.first { $0.name.lowercased() == name }?.type.number ?? 0
            } else {
                throw .syntax
            }
        }
    }

    /// The same options, with a pattern that counts its work by these rules.
    func charged(by semantics: Semantics) -> ScanOptions {
        var options = self
        options.pattern = pattern?.charged(by: semantics)
        return options
    }

    private static func number(_ call: inout CommandCall) throws(KVError) -> Int {
        let number = try call.integer()
        guard number > 0 else { throw .syntax }
        return Int(min(number, Int64(mostKeys)))
    }
}

extension ScanOptions {
    /// Returns one page of keys in place order, which is also the order of the cursors.
    ///
    /// A client that continues until the cursor is 0 gets every key that existed during the whole scan, whatever other
    /// keys were added or removed.
    func scan(_ keyspace: borrowing Keyspace, for call: CommandCall) -> KVAnswer {
        var left = count
        var found: [KVAnswer] = []
        var bytes = 0
        var work = 0
        let formats: CursorFormats = CursorFormats(of: cursor, call, in: keyspace)
        let next: UInt64 = visitKeys(of: keyspace, formats) { entry in
            left -= 1
            guard !entry.isDue(at: keyspace.now),
                typeNumber.map({ $0 == entry.type.number }) ?? true,
                pattern?.matches(entry.key, &work) ?? true
            else {
                return left > 0 && work < Self.longestComparison
            }
            found.append(.value(entry.key))
            bytes += entry.key.count
            return left > 0 && found.count < limit && bytes < Self.longestScan
                && work < Self.longestComparison
        }
        keyspace.lookups.pass(count)
        keyspace.lookups.pass(bytes: work)
        guard work <= GlobPattern.mostWork else { return .reply(.error(.patternTooLong)) }
        return .array([.reply(.bytes(Array(String(next).utf8))), .array(found)])
    }

    /// Visits keys from a cursor on, until `body` has returned false and the next key has another cursor.
    /// - Returns: The cursor from which to continue; 0 at the end.
    private func visitKeys(
        of keyspace: borrowing Keyspace, _ formats: CursorFormats, _ body: (Entry) -> Bool
    ) -> UInt64 {
        if keyspace.sharding != nil, keyspace.number == 0 {
            return SlotCursor(cursor, formats.request)?.visitKeys(of: keyspace, formats.reply, body)
                ?? 0
        }
        var (next, wantsMore): (UInt64, Bool) = (0, true)
        var last: UInt64?
        let start: KeyPlace = KeyPlace(rawValue: formats.request.position(of: cursor))
        keyspace.visitEntries(from: start) { place, entry in
            // Keys that have the same cursor must be on the same page.
            let current: UInt64 = formats.reply.cursor(at: place.rawValue)
            if !wantsMore, current != last {
                next = current
                return false
            }
            last = current
            if !body(entry) { wantsMore = false }
            return true
        }
        return next
    }

    /// Returns one page of a hash, set or sorted set, in the order of the names' hashes. A small one is returned whole.
    func scan(_ elements: Elements, in keyspace: borrowing Keyspace) -> KVAnswer {
        var found: [KVAnswer] = []
        var next: UInt64 = 0
        var work = 0
        func add(_ element: Element) {
            guard pattern?.matches(element.name, &work) ?? true else { return }
            found.append(.value(element.name))
            switch elements.type.layout {
            case .fields: if hasValues { found.append(.value(element.value)) }
            case .scores:
                switch scoreForm {
                case .text:
                    found.append(.reply(.bytes(Array(DoubleText.text(of: element.score).utf8))))
                case .number: found.append(.reply(.double(element.score)))
                case .omitted: break
                }
            case .names, .sequence, .orderedPairs, .bytes: break
            }
        }
        if let ordered = elements.byHash {
            var left = count
            var last: UInt32?
            // The cursor is the hash plus one, because 0 means both the start and the end.
            let start = UInt32(exactly: max(1, cursor) - 1).map(ElementKey.init(firstOf:))
            let place = start.map { ordered.search($0).place } ?? ordered.count
            keyspace.lookups.pass(count)
            ordered.visit(place..<Int.max) { element in
                if left <= 0, element.hash != last {
                    next = UInt64(element.hash) + 1
                    return false
                }
                last = element.hash
                left -= 1
                add(element)
                if work >= Self.longestComparison { left = 0 }
                return true
            }
        } else {
            elements.visit { element in
                add(element)
                return true
            }
        }
        keyspace.lookups.pass(bytes: work)
        guard work <= GlobPattern.mostWork else { return .reply(.error(.patternTooLong)) }
        return .array([.reply(.bytes(Array(String(next).utf8))), .array(found)])
    }

    /// The number of pattern comparisons after which a page ends.
    static var longestComparison: Int { 1 << 20 }
    /// The total size of keys, in bytes, after which a page ends.
    private static var longestScan: Int { 256 << 10 }
}

extension Shard {
    /// Visits entries in (place, key) order until `body` returns false.
    /// - Parameter start: The lowest place to visit. It must belong to this shard.
    func visit(from start: KeyPlace, _ body: (KeyPlace, Entry) -> Bool) {
        table.visit(from: table.start(notBefore: start, .empty), body)
    }
}
