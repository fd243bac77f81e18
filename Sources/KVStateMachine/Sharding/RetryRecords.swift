// SPDX-License-Identifier: Apache-2.0

package import Raft

/// What identifies the attempts of one command.
package enum RetryIdentity: Sendable {
    case none
    case session(SessionStamp)
    case token(CommandToken)

    package var isSome: Bool { if case .none = self { false } else { true } }
    package var isToken: Bool { if case .token = self { true } else { false } }
}

/// The replies that a sharded store keeps for retries of `KV.ONCE` and `KV.IDEM`.
///
/// The library's session table cannot serve here, because these records have to move with their slots.
struct RetryRecords {
    /// The result of one executed command.
    private struct Record: Equatable {
        /// ``anySlot`` for a record from before the cluster was sharded.
        let slot: UInt16
        /// The revision at which the command was applied.
        let index: UInt64
        /// The encoded reply; nil if it was too long to keep.
        let reply: [UInt8]?
    }

    private struct Token {
        let record: Record
        /// A checksum of the command; 0 if it is not known.
        let command: UInt64
        let begin: Int64
        let end: Int64
    }

    private struct Session {
        var acknowledged: UInt64 = 0
        /// The highest sequence number whose record has been dropped without being acknowledged.
        var expired: UInt64 = 0
        /// True once the group has logged that the directory has ended the session.
        var hasEnded: Bool = false
        var lastUse: Int64 = 0
        /// One bit per 256 slots, set if the session has had a record there. A session moves only with those slots.
        var regions: UInt64 = 0
        /// Sorted by sequence number, all above `acknowledged`.
        var records: [(sequence: UInt64, record: Record)] = []

        /// `expired`, with `hasEnded` in the top bit, which no sequence number has.
        var encodedEnd: UInt64 { expired | (hasEnded ? RetryRecords.endedBit : 0) }
    }

    private var tokens: [[UInt8]: Token] = [:]
    private var sessions: [UInt64: Session] = [:]
    private var byteCount: Int = 0
    /// The time of the last ``sweep(at:)``.
    private var lastSweep: Int64 = 0
    /// The sum over all records and sessions.
    private var sum: UInt64 = 0

    private static var endedBit: UInt64 { 1 << 63 }
    private static var anySlot: UInt16 { .max }
    private static var longestReply: Int { 4096 }
    private static var window: UInt64 { 1024 }
    private static var maximumBytes: Int { 256 << 20 }
    private static var maximumSessions: Int { 100_000 }
    /// How long the records of an unused session are kept, in milliseconds.
    private static var sessionRetention: Int64 { 600_000 }
    /// How long a session is remembered after that, so that a late retry is refused instead of executed again.
    private static var sessionMemory: Int64 { 86_400_000 }
    private static var sweepInterval: Int64 { 1000 }

    var digest: UInt64 { sum &+ UInt64(bitPattern: lastSweep) }

    // MARK: Commands

    /// Looks up a command that is about to run.
    /// - Parameter command: A checksum of a command with a token.
    /// - Returns: The reply to give instead of running it.
    mutating func check(_ identity: RetryIdentity, at now: Int64, command: UInt64) -> KVReply? {
        switch identity {
        case .none: return nil
        case .token(let token):
            sweep(at: now)
            if let known = tokens[token.bytes], known.end > now {
                let isSame: Bool = known.command == 0 || known.command == command
                return isSame ? Self.reply(of: known.record) : .error(.tokenMismatch)
            }
            let isFull: Bool =
                tokens.count >= CommandToken.capacity || byteCount > Self.maximumBytes
            return isFull ? .error(.retryRecordsFull) : nil
        case .session(let stamp):
            sweep(at: now)
            let id: UInt64 = stamp.session.rawValue
            guard sessions[id] != nil || sessions.count < Self.maximumSessions else {
                return .error(.retryRecordsFull)
            }
            let (acknowledged, end, record) = use(
                id, acknowledging: stamp.acknowledgedThrough, at: now, finding: stamp.sequence)
            if let record { return Self.reply(of: record) }
            if stamp.sequence <= acknowledged { return .error(.acknowledged) }
            if stamp.sequence <= end & ~Self.endedBit { return .error(.recordExpired) }
            if end >= Self.endedBit {
                // The refusal must hold wherever the slot moves.
                raise(id, end: 0, regions: .max)
                return .error(.noSession)
            }
            if stamp.sequence - acknowledged > Self.window { return .error(.outOfWindow) }
            return byteCount > Self.maximumBytes ? .error(.retryRecordsFull) : nil
        }
    }

    /// Records the reply of a command that ``check(_:at:command:)`` has let run.
    mutating func keep(
        _ reply: KVReply, of identity: RetryIdentity, command: UInt64, slot: UInt16, index: UInt64,
        at now: Int64
    ) {
        guard identity.isSome else { return }
        var writer: ByteWriter = ByteWriter()
        if Self.mayKeep(reply) { reply.write(to: &writer) }
        let isKept: Bool = 1...Self.longestReply ~= writer.bytes.count
        let record: Record = Record(slot: slot, index: index, reply: isKept ? writer.bytes : nil)
        switch identity {
        case .none: break
        case .token(let token):
            let end: Int64 = now + Int64(token.windowMilliseconds)
            set(token.bytes, Token(record: record, command: command, begin: now, end: end))
        case .session(let stamp): add(record, stamp.sequence, to: stamp.session.rawValue)
        }
    }

    func knows(_ session: SessionID) -> Bool { sessions[session.rawValue] != nil }

    /// Refuses the session's new commands from now on. Its records still answer retries.
    mutating func end(_ session: SessionID, at now: Int64) throws(KVError) {
        sweep(at: now)
        guard knows(session) || sessions.count < Self.maximumSessions else {
            throw .retryRecordsFull
        }
        use(session.rawValue, acknowledging: 0, at: now)
        raise(session.rawValue, end: Self.endedBit, regions: 0)
    }

    /// False if a reply is certainly too long for a record.
    static func mayKeep(_ reply: KVReply) -> Bool { reply.valueBytes <= 8 * longestReply }

    private static func reply(of record: Record) -> KVReply {
        var reader: ByteReader = ByteReader(record.reply ?? [])
        return (try? KVReply(from: &reader)) ?? .error(.replyNotKept(at: record.index))
    }

    // MARK: Bookkeeping

    private mutating func set(_ name: [UInt8], _ token: Token?) {
        if let old = tokens[name] { count(old, name, by: -1) }
        tokens[name] = token
        if let token { count(token, name, by: 1) }
    }

    /// Creates or renews a session, and drops the records that its client has acknowledged.
    @discardableResult
    private mutating func use(
        _ id: UInt64, acknowledging acknowledged: UInt64, at time: Int64,
        finding sequence: UInt64 = 0
    ) -> (acknowledged: UInt64, end: UInt64, record: Record?) {
        let known: Session? = sessions.removeValue(forKey: id)
        if let known { sum &-= Self.digest(of: known, id) }
        var session: Session = (consume known) ?? Session()
        session.lastUse = max(session.lastUse, time)
        if acknowledged > session.acknowledged {
            session.acknowledged = acknowledged
            let dropped: Int = session.records.prefix { $0.sequence <= acknowledged }.count
            for (sequence, record) in session.records[..<dropped] {
                count(record, id &* 0x9E37_79B9_7F4A_7C15 &+ sequence, by: -1)
            }
            session.records.removeFirst(dropped)
        }
        sum &+= Self.digest(of: session, id)
        sessions[id] = session
        // A new command has the highest number, so the search ends at once.
        let found = session.records.last { $0.sequence <= sequence }
        return (
            session.acknowledged, session.encodedEnd,
            found?.sequence == sequence ? found?.record : nil
        )
    }

    private mutating func add(_ record: Record, _ sequence: UInt64, to id: UInt64) {
        guard var session = sessions.removeValue(forKey: id) else { return }
        sum &-= Self.digest(of: session, id)
        session.regions |= Self.regions(
            of: record.slot == Self.anySlot ? 0 ... .max : record.slot...record.slot)
        sum &+= Self.digest(of: session, id)
        let before: Int? = session.records.lastIndex { $0.sequence <= sequence }
        if sequence > session.acknowledged, before.map({ session.records[$0].sequence }) != sequence
        {
            session.records.insert((sequence, record), at: (before ?? -1) + 1)
            count(record, id &* 0x9E37_79B9_7F4A_7C15 &+ sequence, by: 1)
        }
        sessions[id] = session
    }

    /// Raises the parts of a session that only grow.
    private mutating func raise(_ id: UInt64, end: UInt64, regions: UInt64) {
        guard var session = sessions.removeValue(forKey: id) else { return }
        sum &-= Self.digest(of: session, id)
        session.expired = max(session.expired, end & ~Self.endedBit)
        if end >= Self.endedBit { session.hasEnded = true }
        session.regions |= regions
        sum &+= Self.digest(of: session, id)
        sessions[id] = session
    }

    private mutating func removeRecords(of id: UInt64, where isRemoved: (Record) -> Bool) {
        for (sequence, record) in sessions[id]?.records ?? [] where isRemoved(record) {
            count(record, id &* 0x9E37_79B9_7F4A_7C15 &+ sequence, by: -1)
        }
        sessions[id]?.records.removeAll { isRemoved($0.record) }
    }

    private static func regions(of slots: SlotRange) -> UInt64 {
        UInt64.max << min(63, slots.lowerBound / 256) & UInt64.max
            >> (63 - min(63, slots.upperBound / 256))
    }

    private mutating func count(_ token: Token, _ name: [UInt8], by sign: Int) {
        let times: UInt64 = UInt64(bitPattern: token.begin &* 1_000_003 &+ token.end)
        count(token.record, Self.digest(of: name) &+ token.command &+ times, by: sign)
    }

    private mutating func count(_ record: Record, _ identity: UInt64, by sign: Int) {
        byteCount += sign * (128 + (record.reply?.count ?? 0))
        let content: UInt64 = Self.digest(of: record.reply ?? []) &+ record.index &* 65_537
        sum &+=
            UInt64(truncatingIfNeeded: sign)
            &* ValueDigest.folded(
                identity ^ 0xA24B_AED4_963E_E407, content &+ UInt64(record.slot) &+ 1)
    }

    private static func digest(of session: Session, _ id: UInt64) -> UInt64 {
        ValueDigest.folded(
            id &* 0x9FB2_1C65_1E98_DF25 &+ session.acknowledged &+ session.encodedEnd &* 65_537
                &+ session.regions &* 31,
            UInt64(bitPattern: session.lastUse) ^ 0xC2B2_AE3D_27D4_EB4F)
    }

    private static func digest(of bytes: [UInt8]) -> UInt64 {
        unsafe bytes.withUnsafeBytes { unsafe ValueDigest(ByteView($0)).rawValue }
    }

    /// Drops expired records, at most once a second. Near the limits, it also shortens how long records are kept.
    private mutating func sweep(at now: Int64) {
        guard now - lastSweep >= Self.sweepInterval else { return }
        lastSweep = now
        let isCrowded: Bool =
            tokens.count > CommandToken.capacity * 3 / 4 || byteCount > Self.maximumBytes * 3 / 4
        let oldest: Int64 =
            isCrowded ? now - Int64(CommandToken.minimumRetentionMilliseconds) : .min
        removeTokens { $0.end <= now || $0.begin <= oldest }
        let memory: Int64 =
            sessions.count > Self.maximumSessions * 3 / 4
            ? Self.sessionRetention : Self.sessionMemory
        let idle = sessions.filter {
            now - $0.value.lastUse > ($0.value.records.isEmpty ? memory : Self.sessionRetention)
        }
        for (id, session) in idle {  // unordered: each is changed by itself
            if let last = session.records.last {
                removeRecords(of: id) { _ in true }
                raise(id, end: last.sequence, regions: 0)
            } else {
                sessions[id] = nil
                sum &-= Self.digest(of: session, id)
            }
        }
    }

    private mutating func removeTokens(where isRemoved: (Token) -> Bool) {
        let removed = tokens.filter { isRemoved($0.value) }
        for name in removed.keys { set(name, nil) }  // unordered: all are removed
    }

    // MARK: Moving

    /// Takes over the records of the library's session table, which do not say which slots they are for.
    mutating func adopt(_ cached: CachedOutputs, on clock: LogClock, except refusal: KVReply) {
        let now: Int64 = clock.time.milliseconds
        var writer: ByteWriter = ByteWriter()
        refusal.write(to: &writer)
        func record(_ output: CachedOutputs.Output) -> Record? {
            output.bytes == writer.bytes
                ? nil
                : Record(slot: Self.anySlot, index: output.index.rawValue, reply: output.bytes)
        }
        for token in cached.tokens {
            guard let record = record(token.output) else { continue }
            set(
                token.bytes,
                Token(
                    record: record, command: 0, begin: now,
                    end: clock.storeTime(at: token.end).milliseconds))
        }
        for session in cached.sessions {
            use(session.id.rawValue, acknowledging: session.acknowledgedThrough, at: now)
            raise(session.id.rawValue, end: 0, regions: .max)
            for (sequence, output) in session.outputs {
                if let record = record(output) { add(record, sequence, to: session.id.rawValue) }
            }
        }
    }

    /// Drops the records of slots that another group has taken over.
    mutating func remove(_ slots: SlotRange) {
        removeTokens { slots.contains($0.record.slot) }
        let affected = sessions.filter { $0.value.regions & Self.regions(of: slots) != 0 }
        for id in affected.keys {  // unordered: each is changed by itself
            removeRecords(of: id) { slots.contains($0.slot) }
        }
    }

    /// Writes the records of some slots, and the progress of the sessions that have used those slots.
    ///
    /// The layout is the number of tokens in 4 bytes and the tokens, then the number of sessions and the sessions.
    func write(_ slots: SlotRange, to writer: inout ByteWriter) {
        func isIncluded(_ record: Record) -> Bool {
            record.slot == Self.anySlot || slots.contains(record.slot)
        }
        func write(_ record: Record) {
            writer.write(record.slot)
            writer.write(record.index)
            writer.write(counted: record.reply ?? [])
        }
        let included = tokens.filter { isIncluded($0.value.record) }
        writer.write(UInt32(included.count))
        for (name, token) in included.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            writer.write(counted: name)
            writer.write(token.command)
            writer.write(token.begin)
            writer.write(token.end)
            write(token.record)
        }
        let affected = sessions.filter {
            slots.upperBound == .max || $0.value.regions & Self.regions(of: slots) != 0
        }
        writer.write(UInt32(affected.count))
        for (id, session) in affected.sorted(by: { $0.key < $1.key }) {
            let records = session.records.filter { isIncluded($0.record) }
            writer.write(id)
            writer.write(session.acknowledged)
            writer.write(session.lastUse)
            writer.write(session.encodedEnd)
            writer.write(session.regions)
            writer.write(UInt32(records.count))
            for (sequence, record) in records {
                writer.write(sequence)
                write(record)
            }
        }
    }

    /// Adds what ``write(_:to:)`` has written in a store whose time is `shift` behind.
    mutating func merge(from reader: inout ByteReader, shiftedBy shift: Int64 = 0)
        throws(DecodingFailure)
    {
        func record(_ reader: inout ByteReader) throws(DecodingFailure) -> Record {
            let (slot, index): (UInt16, UInt64) = (try reader.read(), try reader.read())
            let reply: [UInt8] = try reader.readCounted()
            return Record(slot: slot, index: index, reply: reply.isEmpty ? nil : reply)
        }
        for _ in 0..<(try reader.read(UInt32.self)) {
            let (name, command): ([UInt8], UInt64) = (try reader.readCounted(), try reader.read())
            let begin: Int64 = try reader.read(Int64.self).shifted(by: shift)
            let end: Int64 = try reader.read(Int64.self).shifted(by: shift)
            let token = Token(record: try record(&reader), command: command, begin: begin, end: end)
            if tokens[name]?.end ?? .min < end { set(name, token) }
        }
        for _ in 0..<(try reader.read(UInt32.self)) {
            let id: UInt64 = try reader.read()
            try use(
                id, acknowledging: reader.read(), at: (reader.read() as Int64).shifted(by: shift))
            raise(id, end: try reader.read(), regions: try reader.read())
            for _ in 0..<(try reader.read(UInt32.self)) {
                let sequence: UInt64 = try reader.read()
                add(try record(&reader), sequence, to: id)
            }
        }
    }
}

extension RetryRecords: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        lastSweep = try reader.read()
        try merge(from: &reader)
    }

    func write(to writer: inout ByteWriter) {
        writer.write(lastSweep)
        write(0 ... .max, to: &writer)
    }
}
