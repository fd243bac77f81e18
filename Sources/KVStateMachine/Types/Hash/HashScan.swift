// SPDX-License-Identifier: Apache-2.0

enum HashScan {
    /// `HSCAN key cursor [MATCH pattern] [COUNT count] [NOVALUES]`
    static func answer(_ call: inout CommandCall, in keyspace: borrowing Keyspace) throws(KVError)
        -> KVAnswer
    {
        let key: Key = call.key()
        let semantics: Semantics = keyspace.semantics(of: call)
        let parsed: Result<ScanOptions, KVError> = Result { () throws(KVError) in
            try ScanOptions(&call, ofKeys: false, allowsNoValues: semantics.has(.redis8Options))
                .charged(by: semantics)
        }
        // Before machine version 11, a script's call with NOVALUES is refused before the key is looked up.
        if call.turn > 0 { _ = try parsed.get() }
        let fields: HashFields = try keyspace.fields(of: key)
        let options: ScanOptions = try parsed.get()
        let elements: Elements = fields.persistent
        guard semantics.has(.redis8Options), elements.isSmallHash || elements.expiringFields != nil
        else {
            return options.scan(elements, in: keyspace)
        }
        var page: HashScanPage = HashScanPage(options)
        let count: Int = fields.count
        if SmallHash.fits(count: count, bytes: fields.byteCount) {
            keyspace.lookups.pass(count)
            fields.visit { field in
                page.add(field.name, field.value)
                return true
            }
        } else {
            keyspace.lookups.pass(SmallHash.maximumFields + 8 * options.count)
            page.addByHash(fields, at: keyspace.now)
        }
        keyspace.lookups.pass(bytes: page.work + page.nameBytes)
        return page.answer
    }
}

/// The reply to one `HSCAN` of a hash that is small or has field TTLs.
private struct HashScanPage {
    /// A field that may be in the reply. For a field with a TTL, `value` is nil, and is looked up only when it is
    /// needed.
    private typealias Candidate = (hash: UInt32, name: ByteView, deadline: Int64, value: ByteView?)

    private let options: ScanOptions
    private var found: [KVAnswer] = []
    private var nextCursor: UInt64 = 0
    /// The number of comparisons spent on matching the pattern.
    private(set) var work: Int = 0
    /// The bytes of the names that were looked up.
    private(set) var nameBytes: Int = 0

    init(_ options: ScanOptions) { self.options = options }

    var answer: KVAnswer {
        guard work <= GlobPattern.mostWork else { return .reply(.error(.patternTooLong)) }
        return .array([.reply(.bytes(Array(String(nextCursor).utf8))), .array(found)])
    }

    mutating func add(_ name: ByteView, _ value: @autoclosure () -> ByteView?) {
        guard options.pattern?.matches(name, &work) ?? true else { return }
        found.append(.value(name))
        if options.hasValues, let value = value() { found.append(.value(value)) }
    }

    /// Adds the next fields in the order of their hashes. So a cursor stays valid when fields gain or lose a TTL.
    mutating func addByHash(_ fields: HashFields, at now: Int64) {
        // A cursor is a hash plus one, because the cursor 0 means the start or the end of the scan.
        guard let start = UInt32(exactly: max(1, options.cursor) - 1) else { return }
        var left: Int = options.count
        var previous: UInt32?
        for candidate in candidates(in: fields.persistent, from: start) {
            // A cursor cannot separate fields with equal hashes.
            if left <= 0, candidate.hash != previous {
                nextCursor = UInt64(candidate.hash) + 1
                return
            }
            previous = candidate.hash
            // Finding a field with a TTL hashes and copies its name, so long names shorten the page.
            left -= 1 + candidate.name.count / 256
            nameBytes += candidate.name.count
            if candidate.deadline > now {
                add(
                    candidate.name,
                    candidate.value
                        ?? fields.persistent.expiringFields?.find(candidate.name, at: now)?.value)
            }
            if work >= ScanOptions.longestComparison { left = 0 }
        }
    }

    /// Merges the next fields with a TTL and the next ones without. Each kind supplies enough for a page and the next cursor.
    private func candidates(in elements: Elements, from start: UInt32) -> [Candidate] {
        var all: [Candidate] = []
        var left: Int = options.count
        func take(_ candidate: Candidate) -> Bool {
            let needsMore: Bool = left > 0 || candidate.hash == all.last?.hash
            all.append(candidate)
            left -= 1
            return needsMore
        }
        elements.expiringFields?.visitNames(from: start) { take(($0, $1, $2, nil)) }
        left = options.count
        if elements.isSmallHash {
            elements.visit { element in
                if element.hash >= start {
                    all.append((element.hash, element.name, .max, element.value))
                }
                return true
            }
        } else {
            let first: Int = elements.search(ElementKey(firstOf: start)).place
            elements.visit(first..<Int.max) { take(($0.hash, $0.name, .max, $0.value)) }
        }
        return all.sorted { $0.hash != $1.hash ? $0.hash < $1.hash : $0.name < $1.name }
    }
}
