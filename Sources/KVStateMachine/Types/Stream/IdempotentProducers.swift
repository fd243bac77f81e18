// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftChecksum

enum ProducerCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .write(
            493, "xcfgset", -2, .fast, .stream, since: "8.6.0",
            "Set how long a stream remembers idempotent IDs, and how many",
            syntax: "key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]",
            complexity: "O(log(N)) where N is the number of entries.", from: .redis8Commands
        ) { keyspace, call throws(KVError) in
            try keyspace.change(call.key(), .stream) { tree throws(KVError) in
                guard !tree.isEmpty else { throw .noKey }
                let old: IdempotencySettings = tree.elements.idempotency
                let new: IdempotencySettings = try old.changed(by: &call)
                guard new != old else { return .ok }
                tree.setIdempotency(new)
                tree.removeAllRecords()
                return .ok
            }
        }.keyFlags("RW update").withoutNotifications.loading(.streamIDs()),
        .write(
            494, "xidmprecord", 5, [.denyoom, .fast], .stream, since: "8.6.2",
            "Record the idempotent ID of an existing stream entry",
            syntax: "key producer idempotent-id id",
            complexity: "O(log(N)) where N is the number of entries.", from: .redis8Commands
        ) { keyspace, call throws(KVError) in
            let (key, producer, token) = (call.key(), try call.name(), try call.name())
            guard producer.count > 0 else { throw KVError("ERR producer ID must be non-empty") }
            guard token.count > 0 else { throw KVError("ERR idempotent ID must be non-empty") }
            let id: EntryID = try call.entryID()
            let record = ProducerToken(producer: producer.bytes, token: token.bytes)
            keyspace.charge(elements: ProducerToken.cost, bytes: record.handledBytes)
            return try keyspace.change(key, .stream) { tree throws(KVError) in
                guard !tree.isEmpty else { throw .noKey }
                guard tree.elements.entry(id) != nil else {
                    throw KVError("ERR No such message in stream")
                }
                guard let known = record.recordedID(in: tree.elements, at: call.clientTime) else {
                    record.add(for: id, to: tree, at: call.clientTime)
                    return .ok
                }
                guard known == id else {
                    throw KVError(
                        "ERR IID already exists for this producer with a different stream ID")
                }
                return .ok
            }
        }.keyFlags("RW update").withoutNotifications.loading(.streamIDs()),
    ]
}

extension IdempotencySettings {
    /// The settings after the options of `XCFGSET`.
    fileprivate func changed(by call: inout CommandCall) throws(KVError) -> IdempotencySettings {
        guard !call.isEmpty else { throw KVError("ERR At least one parameter must be specified") }
        var (duration, size): (Int64?, Int64?) = (nil, nil)
        while !call.isEmpty {
            if call.take("IDMP-DURATION") {
                try Self.take(&duration, "IDMP-DURATION", in: Self.durations, "seconds", &call)
            } else if call.take("IDMP-MAXSIZE") {
                try Self.take(&size, "IDMP-MAXSIZE", in: Self.sizes, "entries", &call)
            } else {
                throw .syntax
            }
        }
        var settings: IdempotencySettings = self
        settings.duration = duration ?? settings.duration
        settings.maximumSize = size ?? settings.maximumSize
        return settings
    }

    private static func take(
        _ value: inout Int64?, _ option: String, in range: ClosedRange<Int64>, _ unit: String,
        _ call: inout CommandCall
    ) throws(KVError) {
        guard value == nil else { throw KVError("ERR \(option) specified multiple times") }
        guard !call.isEmpty else { throw .syntax }
        let number: Int64 = try call.integer()
        guard range.contains(number) else {
            throw KVError(
                "ERR \(option) must be between \(range.lowerBound) and \(range.upperBound) \(unit)")
        }
        value = number
    }
}

/// The option `IDMP producer idempotent-id` or `IDMPAUTO producer` of `XADD`.
struct IdempotencyOption {
    private let producer: ByteView
    /// nil if the token is derived from the entry's fields and values.
    private let token: ByteView?

    /// Takes the option if it comes next.
    init?(_ call: inout CommandCall) throws(KVError) {
        let isAutomatic: Bool = call.has(2) && call.take("IDMPAUTO")
        guard isAutomatic || call.has(3) && call.take("IDMP") else { return nil }
        producer = try call.name()
        token = isAutomatic ? nil : try call.name()
        guard producer.count > 0, token?.count != 0 else {
            let option: String = isAutomatic ? "IDMPAUTO" : "IDMP"
            let subject: String = producer.count == 0 ? "producer" : "idempotent"
            throw KVError("ERR syntax error, \(option) requires a non-empty \(subject) ID")
        }
    }

    /// - Parameter fields: A call whose remaining arguments are the entry's fields and values.
    func token(for fields: CommandCall, in keyspace: borrowing Keyspace) -> ProducerToken {
        let result = ProducerToken(
            producer: producer.bytes, token: token?.bytes ?? Self.digest(of: fields))
        let hashedBytes: Int = token == nil ? fields.arguments.count + 512 * fields.count : 0
        keyspace.charge(elements: ProducerToken.cost, bytes: result.handledBytes + 4 * hashedBytes)
        return result
    }

    private static let isAccelerated: Bool = cchecksum_has_sha256()

    /// The sum of the truncated SHA-256 of each field with its value. As in Redis, the order of the fields does not matter.
    private static func digest(of fields: CommandCall) -> [UInt8] {
        var fields: CommandCall = fields
        var sum: UInt128 = 0
        var digest = [UInt8](repeating: 0, count: 32)
        while fields.has(2) {
            // The arguments include their lengths, so different pairs never have the same bytes.
            let start: Int = fields.position
            (_, _) = (fields.next(), fields.next())
            let pair: ByteView = fields.arguments[start..<fields.position]
            var state = cchecksum_sha256_begin(isAccelerated)
            unsafe cchecksum_sha256_add(&state, pair.buffer.baseAddress, pair.count)
            unsafe cchecksum_sha256_end(&state, &digest)
            sum &+= digest.prefix(16).reduce(0) { $0 << 8 | UInt128($1) }
        }
        return (0..<16).map { UInt8(truncatingIfNeeded: sum >> (8 * $0)) }
    }
}

/// A producer's name and one of its idempotent IDs.
struct ProducerToken {
    let producer: [UInt8]
    let token: [UInt8]

    /// The charge for maintaining the records, in elements.
    fileprivate static let cost: Int = 1000

    /// The bytes to charge. Each name is stored twice, and is also hashed and compared.
    fileprivate var handledBytes: Int { 8 * (producer.count + token.count) }

    func recordedID(in elements: Elements, at now: Int64) -> EntryID? {
        withViews { elements.recordedID(of: $0, by: $1, at: now) }
    }

    func add(for id: EntryID, to tree: PackedTree, at now: Int64) {
        tree.removeExpiredProducers(at: now)
        withViews { tree.addRecord($0, of: $1, id) }
        var settings: IdempotencySettings = tree.elements.idempotency
        settings.added = settings.added.oneMore
        tree.setIdempotency(settings)
    }

    private func withViews<Result>(_ body: (_ token: ByteView, _ producer: ByteView) -> Result)
        -> Result
    {
        unsafe token.withUnsafeBytes { token in
            unsafe producer.withUnsafeBytes { unsafe body(ByteView(token), ByteView($0)) }
        }
    }
}
