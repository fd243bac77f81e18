// SPDX-License-Identifier: Apache-2.0

/// The idempotency tokens and their cached replies, which give exactly-once execution without a
/// session.
///
/// It is part of ``SessionTable``, and likewise depends only on the log. A token is remembered for
/// its window, unless the table is full. Then the token whose window ends first is evicted,
/// provided that it is too old to be retried (``SessionLimits/tokenAge``). Until then, new tokens
/// are rejected, because rejecting a command does less harm than executing one twice.
struct TokenTable: Sendable {
    /// The record of an executed command with an idempotency token.
    struct Use: Sendable {
        let token: [UInt8]
        /// The ``SessionDigest`` of the command's bytes, which detects a token that is reused for
        /// another command.
        let command: UInt64
        var index: LogIndex
        var begin: ClusterTime
        /// The cluster time at which the idempotency token expires and is forgotten.
        var end: ClusterTime
        /// The serialized output, or nil if it was too long to cache.
        var reply: [UInt8]?
    }

    let limits: SessionLimits
    /// The records of executed commands with idempotency tokens. A free slot is nil.
    private var slots: [Use?] = []
    private var freeSlots: [Int] = []
    /// The index in `slots` of each idempotency token. It is used only for lookups, so its hash
    /// order cannot affect the replicated state.
    private var slotOfToken: [Name: Int] = [:]
    private var ends = EndOrder()

    /// Returns whether any idempotency token has not expired at `now`.
    func hasToken(openAt now: ClusterTime) -> Bool {
        slots.contains { $0.map { $0.end > now } ?? false }
    }

    /// How many bytes the idempotency tokens and their cached replies count toward the size limit.
    private(set) var byteCount = 0
    /// The sum of the ``SessionDigest`` hashes of all idempotency token records, for the state checksum.
    private(set) var digest: UInt64 = 0
    /// The command that is being executed, and whose reply has yet to be cached.
    private var underWay: Use?

    init(_ limits: SessionLimits) { self.limits = limits }

    /// The number of remembered idempotency tokens, including expired ones that have not been purged yet.
    var count: Int { slotOfToken.count }

    /// The records of all idempotency tokens, sorted by expiry time.
    var uses: [Use] { ends.sorted.compactMap { slots[$0] } }

    /// Decides whether to execute a command with an idempotency token, answer it with its cached
    /// reply, or refuse it. After `.execute`, call ``keep(_:)``.
    /// - Complexity: O(log n)
    mutating func use(
        _ token: CommandToken, for command: UInt64, at index: LogIndex, _ now: ClusterTime
    ) -> SessionTable.Decision {
        if let slot = slotOfToken[Name(token.bytes)], let use = slots[slot] {
            if use.end > now {
                guard use.command == command else { return .refuse(.rejected(.tokenMismatch)) }
                return .answer(
                    SessionTable.Reply(sequence: 0, index: use.index, bytes: use.reply))
            }
            expire(at: now, atMost: .max)
        }
        guard makeRoom(at: now) else { return .refuse(.rejected(.tooManyTokens)) }
        underWay = Use(
            token: token.bytes, command: command, index: index, begin: now,
            end: ClusterTime(milliseconds: now.milliseconds + Int64(token.windowMilliseconds)))
        return .execute
    }

    /// Caches the reply of the command for which `use` has just returned `.execute`.
    /// - Parameter bytes: Nil if the output cannot be encoded.
    mutating func keep(_ bytes: [UInt8]?) {
        guard var use = underWay else {
            preconditionFailure("a reply to no command with a token")
        }
        underWay = nil
        if bytes?.count ?? 0 <= limits.replyBytes { use.reply = bytes }
        add(use)
    }

    /// Records that the command which was about to be executed is skipped after crashes, so that a
    /// retry with its idempotency token does not run it.
    mutating func keepSkipped() {
        underWay?.index = .zero
        keep([])
    }

    /// Purges at most `limit` expired idempotency tokens.
    /// - Complexity: O(log n) for each of them.
    mutating func expire(at now: ClusterTime, atMost limit: Int) {
        var left = limit
        while left > 0, let first = ends.first, first.end <= now {
            removeFirst()
            left -= 1
        }
    }

    /// Moves the start and the end of every idempotency token's retry window forward by `milliseconds`.
    /// - Complexity: O(n log n)
    mutating func postpone(by milliseconds: Int64) {
        let old: [Use] = uses
        self = TokenTable(limits)
        for var use in old {
            use.begin = ClusterTime(milliseconds: use.begin.milliseconds + milliseconds)
            use.end = ClusterTime(milliseconds: use.end.milliseconds + milliseconds)
            add(use)
        }
    }

    /// Replaces every cached reply with the result of `convert`, which also gets the index of its command.
    mutating func convertReplies(_ convert: ([UInt8]?, LogIndex) -> [UInt8]?) {
        let old: [Use] = uses
        self = TokenTable(limits)
        for var use in old {
            use.reply = convert(use.reply, use.index)
            add(use)
        }
    }

    /// Evicts old idempotency tokens as needed, and returns whether another token now fits into the table.
    private mutating func makeRoom(at now: ClusterTime) -> Bool {
        // The size of the reply is not known yet, so reserve the maximum.
        let bytes = Use.overhead + CommandToken.lengths.upperBound + limits.replyBytes
        while count >= limits.tokens || byteCount + bytes > limits.tokenBytes {
            guard let first = ends.first, let use = slots[first.slot],
                now.milliseconds - use.begin.milliseconds >= limits.tokenAge || use.end <= now
            else { return false }
            removeFirst()
        }
        return true
    }

    private mutating func add(_ use: Use) {
        let slot = freeSlots.popLast() ?? slots.count
        if slot == slots.count { slots.append(nil) }
        slots[slot] = use
        slotOfToken[Name(use.token)] = slot
        ends.insert(slot, at: use.end)
        byteCount += use.byteCount
        digest &+= use.digest
    }

    private mutating func removeFirst() {
        guard let slot = ends.popFirst(), let use = slots[slot] else { return }
        slots[slot] = nil
        freeSlots.append(slot)
        slotOfToken[Name(use.token)] = nil
        byteCount -= use.byteCount
        digest &-= use.digest
    }
}

extension TokenTable.Use {
    /// The bytes that an idempotency token's record counts toward the size limit, excluding the token and its reply.
    static let overhead = 160

    var byteCount: Int { Self.overhead + token.count + (reply?.count ?? 0) }

    var digest: UInt64 {
        var hash = SessionDigest(
            command, index.rawValue, UInt64(bitPattern: begin.milliseconds),
            UInt64(bitPattern: end.milliseconds), UInt64(token.count))
        hash.add(UInt64(CRC32C.checksum(token, in: 0..<token.count)))
        hash.add(reply.map { UInt64(CRC32C.checksum($0, in: 0..<$0.count)) } ?? .max)
        hash.add(reply.map { UInt64($0.count) } ?? .max)
        return hash.value
    }
}

// Serialization. Equal tables produce equal bytes.
extension TokenTable {
    func write(to writer: inout ByteWriter) {
        let uses = uses
        writer.write(UInt32(uses.count))
        for use in uses {
            writer.write(counted: use.token)
            writer.write(use.command)
            writer.write(use.index.rawValue)
            writer.write(use.begin.milliseconds)
            writer.write(use.end.milliseconds)
            use.reply.write(to: &writer)
        }
    }

    /// Skips the record of one idempotency token in the format of ``write(to:)``.
    static func skipToken(in reader: inout ByteReader) throws(DecodingFailure) {
        _ = try reader.readCountedRange()
        _ = try reader.skip(4 * 8)
        _ = try Optional<[UInt8]>(from: &reader)
    }

    init(from reader: inout ByteReader, _ limits: SessionLimits) throws(DecodingFailure) {
        self.init(limits)
        var last = ClusterTime.zero
        for _ in 0..<(try reader.read(UInt32.self)) {
            let offset = reader.position
            let use = Use(
                token: try reader.readCounted(), command: try reader.read(),
                index: LogIndex(try reader.read()),
                begin: ClusterTime(milliseconds: try reader.read()),
                end: ClusterTime(milliseconds: try reader.read()),
                reply: try Optional<[UInt8]>(from: &reader))
            guard CommandToken.lengths.contains(use.token.count), use.begin < use.end,
                last <= use.end, slotOfToken[Name(use.token)] == nil, count < limits.tokens
            else {
                throw DecodingFailure(
                    "at most \(limits.tokens) tokens in order, without duplicates", at: offset)
            }
            last = use.end
            add(use)
        }
    }
}

/// A dictionary key that hashes an idempotency token's bytes in one call. An array would hash them one by one.
private struct Name: Hashable {
    private let bytes: [UInt8]

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    func hash(into hasher: inout Hasher) {
        unsafe bytes.withUnsafeBytes { unsafe hasher.combine(bytes: $0) }
    }
}
