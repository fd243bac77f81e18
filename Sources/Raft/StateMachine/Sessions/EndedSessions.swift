// SPDX-License-Identifier: Apache-2.0

/// The highest executed sequence number of each recently ended session.
///
/// It distinguishes a command that was never executed from one that may have been. The number of
/// sessions is limited, and the oldest is forgotten first.
struct EndedSessions: Sendable {
    /// The sessions, in the order in which they ended.
    private var ids = Queue<SessionID>()
    /// Each ended session's highest executed sequence number. It is used only for lookups, so its
    /// hash order cannot affect the replicated state.
    private var highest: [SessionID: UInt64] = [:]
    /// The sum of the ``SessionDigest`` hashes of all remembered sessions.
    private(set) var digest: UInt64 = 0

    /// Returns the session's highest executed sequence number, or nil if the session is not
    /// remembered.
    func highest(of session: SessionID) -> UInt64? { highest[session] }

    /// Records an ended session, and forgets the oldest ones beyond `limit`.
    mutating func append(_ session: SessionID, highest sequence: UInt64, keeping limit: Int) {
        ids.append(session)
        highest[session] = sequence
        digest &+= SessionDigest(session.rawValue, sequence).value
        while ids.count > limit, let oldest = ids.popFirst() {
            guard let forgotten = highest.removeValue(forKey: oldest) else { continue }
            digest &-= SessionDigest(oldest.rawValue, forgotten).value
        }
    }

    /// All remembered sessions, in the order in which they ended.
    var all: [(session: SessionID, highest: UInt64)] {
        ids.elements.map { ($0, highest[$0] ?? 0) }
    }
}

/// A hash of a short sequence of numbers. The sum of such hashes is an order-independent hash of a
/// set.
struct SessionDigest {
    private(set) var value: UInt64 = 0x9E37_79B9_7F4A_7C15

    init(_ numbers: UInt64...) {
        for number in numbers { add(number) }
    }

    /// Hashes the length of `bytes`, and then their content, eight bytes at a time.
    init(_ bytes: UnsafeRawBufferPointer) {
        add(UInt64(bytes.count))
        var at = 0
        while at + 8 <= bytes.count {
            add(
                unsafe UInt64(
                    littleEndian: bytes.loadUnaligned(fromByteOffset: at, as: UInt64.self)))
            at += 8
        }
        var rest: UInt64 = 0
        while at < bytes.count {
            rest = unsafe rest << 8 | UInt64(bytes[at])
            at += 1
        }
        add(rest)
    }

    /// Hashes a command. A command that is too large for one log entry gets a CRC, which is several times faster, so
    /// that hashing does not stall the member for long enough to cause an election.
    init(command bytes: UnsafeRawBufferPointer) {
        if bytes.count > LogEntry.maximumLength {
            let checksum: UInt32 = unsafe CRC32C.checksum(bytes, continuing: 0)
            self.init(UInt64(bytes.count), UInt64(checksum))
        } else {
            unsafe self.init(bytes)
        }
    }

    mutating func add(_ number: UInt64) {
        var mixed = (value ^ number) &* 0xFF51_AFD7_ED55_8CCD
        mixed = (mixed ^ (mixed >> 32)) &* 0xC4CE_B9FE_1A85_EC53
        value = mixed ^ (mixed >> 29)
    }
}

extension SessionTable.Session {
    /// The bytes that a session counts toward the session table's size limit, excluding its cached replies.
    static let overhead = 128

    /// Returns the cached reply of a command that has been executed and not yet acknowledged.
    func reply(to sequence: UInt64) -> SessionTable.Reply? {
        // Fast path: nearly every command is a first attempt, with a higher number than all cached
        // replies.
        guard let last = replies.last, sequence <= last.sequence else { return nil }
        let low: Int = partitionPoint(count: replies.count) { replies[$0].sequence < sequence }
        return replies[low].sequence == sequence ? replies[low] : nil
    }

    var digest: UInt64 {
        SessionDigest(
            id.rawValue, UInt64(bitPattern: lifetime), UInt64(bitPattern: lastUse.milliseconds),
            acknowledgedThrough, highest
        ).value
    }
}

extension SessionTable.Reply {
    /// The bytes that this cached reply counts toward the session table's size limit.
    var byteCount: Int { 48 + (bytes?.count ?? 0) }

    func digest(of session: SessionID) -> UInt64 {
        let checksum = bytes.map { CRC32C.checksum($0, in: 0..<$0.count) } ?? 0
        return SessionDigest(
            session.rawValue, sequence, index.rawValue, UInt64(checksum),
            bytes.map { UInt64($0.count) } ?? .max
        ).value
    }
}
