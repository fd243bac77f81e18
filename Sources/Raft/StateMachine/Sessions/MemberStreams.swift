// SPDX-License-Identifier: Apache-2.0

/// The last sequence number in the log of each member's command stream.
///
/// A stream acts as the member's own session. Its commands appear in the log in order (see
/// ``Outbox`` and ``Admissions``), so one number per member is enough to detect duplicates. No
/// replies are cached, because the member gets each output when it applies the first copy of the
/// command.
///
/// A stream ends when a later incarnation of its member has a command in the log. It never expires.
struct MemberStreams: Sendable {
    struct Entry: Sendable, Equatable {
        /// The command stream of the member's latest incarnation that has a command in the log.
        var stream: StreamID
        /// The highest sequence number of the member's command stream that is in the log.
        var last: UInt64
    }

    /// Each member's command stream and last sequence number, sorted by member id. The element that
    /// is cached in ``current`` may be outdated.
    private var settled: [Entry] = []
    /// The stream and last sequence number of the member that proposed the latest command. They are
    /// cached, because most commands follow one from the same member.
    private var current = Entry(stream: StreamID(rawValue: 0), last: .max)
    /// The index in ``settled`` of the cached command stream (``current``), or nil if a later
    /// incarnation of its member has ended that stream.
    private var place: Int?

    /// Records the next command of the log as the latest of its member's command stream.
    /// - Returns: False if the command must be ignored, because it is a duplicate or a later
    ///   incarnation of its member has a command in the log.
    mutating func admit(_ stream: StreamID, _ sequence: UInt64) -> Bool {
        if stream != current.stream { turn(to: stream) }
        guard sequence > current.last else { return false }
        current.last = sequence
        return true
    }

    /// Each member's current command stream and last sequence number, sorted by member id.
    var entries: [Entry] {
        var entries = settled
        if let place { entries[place] = current }
        return entries
    }

    /// Adds every member's command stream and last sequence number to a hash, in order of member ids.
    func add(to hash: inout SessionDigest) {
        for index in settled.indices {
            let entry = index == place ? current : settled[index]
            hash.add(entry.stream.rawValue)
            hash.add(entry.last)
        }
    }

    private mutating func turn(to stream: StreamID) {
        if let place { settled[place] = current }
        place = nil
        current = Entry(stream: stream, last: .max)
        let index = settled.firstIndex { $0.stream.owner >= stream.owner } ?? settled.count
        if index == settled.count || settled[index].stream.owner != stream.owner {
            settled.insert(Entry(stream: stream, last: 0), at: index)
        }
        guard settled[index].stream <= stream else { return }
        if settled[index].stream < stream { settled[index] = Entry(stream: stream, last: 0) }
        current = settled[index]
        place = index
    }
}

extension StreamID {
    /// The bits that identify the stream's member, without the incarnation.
    var owner: UInt64 { rawValue >> 47 }
}

extension MemberStreams {
    /// Reads every member's command stream and last sequence number, as ``write(to:)`` wrote them.
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        let count = try reader.read(UInt32.self)
        for _ in 0..<count {
            let offset = reader.position
            let entry = Entry(
                stream: StreamID(rawValue: try reader.read()), last: try reader.read())
            if let last = settled.last, last.stream.owner >= entry.stream.owner {
                throw DecodingFailure("command streams sorted by member ID", at: offset)
            }
            settled.append(entry)
        }
    }

    /// Writes the number of members, and then each member's stream id and last sequence number.
    func write(to writer: inout ByteWriter) {
        let entries = entries
        writer.write(UInt32(entries.count))
        for entry in entries {
            writer.write(entry.stream.rawValue)
            writer.write(entry.last)
        }
    }
}
