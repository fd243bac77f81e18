// SPDX-License-Identifier: Apache-2.0

/// What members exchange to repair a log without a leader. The first byte is the number of the case, from 1.
package enum LogRepairMessage: Sendable, Equatable {
    /// Asks for the entry with this index and term, and for some entries before it.
    case request(LogEnd)
    /// Consecutive entries that end with the requested one, and the entry before them.
    case entries(after: LogEnd, [LogEntry])
    /// The sender has compacted the requested entry into a snapshot. The value is the sender's current term.
    case compacted(Term)

    init(from reader: inout ByteReader, group: GroupID) throws(DecodingFailure) {
        switch try reader.read(UInt8.self) {
        case 1: self = .request(try LogEnd(from: &reader))
        case 2:
            let previous: LogEnd = try LogEnd(from: &reader)
            var entries: [LogEntry] = []
            while reader.remaining > 0 {
                let entry: LogEntry = try LogEntry(from: &reader, group: group)
                guard entry.index == (previous.index + entries.count).next,
                    entry.term >= entries.last?.term ?? previous.term
                else {
                    throw DecodingFailure("consecutive entries", at: reader.position)
                }
                if entry.kind == .configuration { _ = try entry.configuration() }
                entries.append(entry)
            }
            self = .entries(after: previous, entries)
        case 3: self = .compacted(try Term(from: &reader))
        case _: throw DecodingFailure("a message about a repair", at: reader.position - 1)
        }
    }

    func write(to writer: inout ByteWriter) {
        switch self {
        case .request(let last):
            writer.write(UInt8(1))
            last.write(to: &writer)
        case .entries(let previous, let entries):
            writer.write(UInt8(2))
            previous.write(to: &writer)
            for entry in entries { writer.write(raw: entry.bytes) }
        case .compacted(let term):
            writer.write(UInt8(3))
            writer.write(term.rawValue)
        }
    }
}
