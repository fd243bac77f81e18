// SPDX-License-Identifier: Apache-2.0

/// Identifies the commands that a state machine has executed, by their count and a hash, and the timers that it has
/// fired. Unlike a log index, it stays valid in a backup and on a standby.
struct ExecutionCount: Equatable {
    /// The number of calls of ``DurableStateMachine/advance(to:)``, and the time of the last one.
    struct Timers: Equatable {
        var count: UInt64 = 0
        var last: ClusterTime = .zero
    }

    var timers: Timers = Timers()
    private(set) var count: UInt64 = 0
    /// A running hash of the executed commands' log positions, terms and times.
    private var digest: UInt64 = 0

    /// Returns the count of imported data. It must differ from that of an empty state, and from that of other imports.
    static func imported(as id: UInt64) -> ExecutionCount { ExecutionCount(digest: id | 1) }

    private init(digest: UInt64) { self.digest = digest }

    init() {}

    mutating func add(_ context: ApplyContext) {
        count += 1
        digest =
            SessionDigest(
                digest, context.index.rawValue, UInt64(context.offset), context.term.rawValue,
                UInt64(bitPattern: context.now.milliseconds)
            ).value
    }
}

extension ExecutionCount: WireCodable {
    /// Reads the format in 1 byte, the number of executed commands in 8 and their hash in 8. Format 2 adds the
    /// ``timers`` in 16 bytes. It is written only once a timer has fired, so that release 0.4.0 can read other states.
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        let format: UInt8 = try reader.read()
        guard format == 1 || format == 2 else {
            throw DecodingFailure("a durable state in format 1 or 2", at: reader.position - 1)
        }
        (count, digest) = (try reader.read(), try reader.read())
        guard format == 2 else { return }
        timers = try Timers(count: reader.read(), last: ClusterTime(milliseconds: reader.read()))
    }

    func write(to writer: inout ByteWriter) {
        writer.write(UInt8(timers.count == 0 ? 1 : 2))
        writer.write(count)
        writer.write(digest)
        guard timers.count > 0 else { return }
        writer.write(timers.count)
        writer.write(timers.last.milliseconds)
    }
}

/// The record under metadata key 0 of a ``DurableStateMachine``, which says how much of the log its files reflect.
///
/// It is encoded as its properties in order, followed by their CRC32C. Format 2 adds the byte 2, ``term``,
/// ``version`` and ``settled``, which release 0.4.0 ignores.
struct DurableHeader {
    var executed: ExecutionCount
    let cluster: ClusterID
    /// The last log entry that the state machine's files reflect. A transaction never ends within an entry.
    var index: LogIndex
    /// The count of executed commands at which the stored replies begin. The cached replies of all later commands are
    /// in the metadata keys from ``firstKey`` on.
    var repliesAfter: UInt64
    /// The first metadata key that still holds cached replies. Those before ``firstKey`` are obsolete, because a
    /// snapshot contains them, and have yet to be deleted.
    var oldestKey: Int64 = 1
    var firstKey: Int64 = 1
    var nextKey: Int64 = 1
    /// The term of the entry at ``index``; zero if it is unknown.
    var term: Term = .zero
    /// The machine version of the state; nil in a header of release 0.4.0. It is 0 before the first migrations.
    var version: MachineVersion?
    /// The last entry that was committed and on the member's disk at the transaction. It can be after ``index``. A
    /// replay needs it to pass a skipped command, because the decision to skip is in a later entry.
    var settled: LogEnd?

    private static var format: UInt8 { 2 }

    /// Whether the terms allow one log to contain both the files' last entry and `entry`, which is not before it.
    func mayPrecede(_ entry: LogEnd) -> Bool {
        term == .zero || (index == entry.index ? term == entry.term : term <= entry.term)
    }

    var encoded: [UInt8] {
        var writer: ByteWriter = ByteWriter(capacity: 128)
        executed.write(to: &writer)
        for number in [cluster.high, cluster.low, index.rawValue, repliesAfter] {
            writer.write(number)
        }
        for key in [oldestKey, firstKey, nextKey] { writer.write(key) }
        writer.write(Self.format)
        writer.write(term.rawValue)
        guard let version else { return writer.sealed }
        writer.write(version.rawValue)
        if let settled {
            writer.write(settled.term.rawValue)
            writer.write(settled.index.rawValue)
        }
        return writer.sealed
    }
}

extension DurableHeader {
    /// Decodes a durable state machine's header. Returns nil if the bytes are missing, damaged or
    /// in another format.
    init?(_ bytes: [UInt8]?) {
        guard var reader = ByteReader(sealed: bytes),
            let header = try? DurableHeader(
                executed: ExecutionCount(from: &reader),
                cluster: ClusterID(high: reader.read(), low: reader.read()),
                index: LogIndex(reader.read()), repliesAfter: reader.read(),
                oldestKey: reader.read(), firstKey: reader.read(), nextKey: reader.read())
        else { return nil }
        self = header
        guard (try? reader.read(UInt8.self)) == Self.format,
            let number = try? reader.read(UInt64.self)
        else { return }
        term = Term(number)
        version = (try? reader.read(UInt32.self)).map { MachineVersion($0) }
        settled = try? LogEnd(term: Term(reader.read(UInt64.self)), index: LogIndex(reader.read()))
    }
}

extension ByteWriter {
    /// The bytes, followed by their CRC32C.
    var sealed: [UInt8] {
        var copy: ByteWriter = self
        copy.write(CRC32C.checksum(bytes, in: bytes.indices))
        return copy.bytes
    }
}

extension ByteReader {
    /// Creates a reader for bytes that end with their CRC32C (``ByteWriter/sealed``); nil if the checksum is wrong.
    init?(sealed bytes: [UInt8]?) {
        guard let bytes, ByteWriter(bytes.dropLast(4)).sealed == bytes else { return nil }
        self.init(bytes, in: 0..<bytes.count - 4)
    }
}
