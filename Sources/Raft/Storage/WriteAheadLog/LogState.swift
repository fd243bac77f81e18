// SPDX-License-Identifier: Apache-2.0

/// The position at which a batch ends, with the checksum that identifies the data before it.
///
/// In a batch header or segment header it is the sync watermark: a sync had completed up to this position when the
/// header was written. So invalid data before the position is damage, not a torn write.
struct LogMark: Hashable, Sendable {
    /// Where a batch ends, rounded up to the next block.
    let position: LogPosition
    /// The checksum of the batch that ends at ``position``; before the first batch, the segment's seed.
    ///
    /// Each batch's checksum covers that of the previous batch, so it identifies the whole segment up to here.
    let checksum: UInt32

    init(_ position: LogPosition, checksum: UInt32) {
        self.position = position
        self.checksum = checksum
    }

    /// The value that a segment header records as the previous segment's end if there is no earlier log.
    static let none = LogMark(LogPosition(segment: 0, offset: 0), checksum: 0)
}

/// The state of the log after a batch: everything that a member must know for certain after a restart.
///
/// In a header: sequence, term, vote (0 for none), last index, last term, commit, 8 bytes each.
struct LogState: Hashable, Sendable {
    /// The batch's sequence number, which continues across segments.
    var sequence: UInt64 = 0
    /// Term and vote.
    var hardState = HardState()
    /// The index of the last entry; zero if there is none.
    var lastIndex = LogIndex.zero
    /// The term of the last entry.
    var lastTerm = Term.zero
    /// How far the log was known to be committed.
    var commit = LogIndex.zero
}

extension LogState {
    /// The state of an empty log that starts at `origin`.
    init(_ origin: Origin) {
        hardState = HardState(term: origin.last.term)
        lastIndex = origin.last.index
        lastTerm = origin.last.term
        commit = origin.last.index
    }

    func write(to writer: inout ByteWriter) {
        writer.write(fields: 48) { write(to: &$0) }
    }

    @inline(__always)
    func write(to writer: inout FieldWriter) {
        writer.write(sequence)
        writer.write(hardState.term.rawValue)
        writer.write(UInt64(hardState.vote?.rawValue ?? 0))
        writer.write(lastIndex.rawValue)
        writer.write(lastTerm.rawValue)
        writer.write(commit.rawValue)
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        sequence = try reader.read()
        let term = Term(try reader.read())
        let voteOffset = reader.position
        let vote = try reader.read(UInt64.self)
        hardState = HardState(term: term, vote: MemberID(vote))
        guard vote == 0 || hardState.vote != nil else {
            throw DecodingFailure("a member id or 0, not \(vote)", at: voteOffset)
        }
        lastIndex = LogIndex(try reader.read())
        lastTerm = Term(try reader.read())
        commit = LogIndex(try reader.read())
    }
}
