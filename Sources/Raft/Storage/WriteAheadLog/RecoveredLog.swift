// SPDX-License-Identifier: Apache-2.0

/// The state of a member's log after recovery. All of it is durable.
package struct RecoveredLog: Sendable {
    /// The metadata of the snapshot that the member starts from. The log holds the entries after it.
    package let origin: Origin
    /// Term and vote.
    package let hardState: HardState
    /// The terms of all entries.
    package let terms: TermIndex
    /// The history of configurations from the starting snapshot on.
    package let configurations: ConfigurationHistory
    /// The commit index that the log recorded. The true commit index may be higher.
    package let commit: LogIndex
    /// The number of the incarnation that begins. It is greater than that of every earlier incarnation.
    package let boot: UInt64
    /// The cluster time of the last entry.
    package let time: ClusterTime
    /// The size in the files of the entries after the starting snapshot, including those that were later truncated.
    package let byteCount: Int
    /// The newest entries, up to `windowBytes` in total, ending with the last entry of the log.
    package let tail: [LogEntry]
    /// The positions of the entries in the segment files.
    package let map: LogMap
    /// The first segment that belongs to the log.
    package let firstSegment: UInt64
    /// The snapshot that the member starts from, and the state restored from it; nil if there is none.
    package var state: (snapshot: Snapshot, restored: any RestoredState)?
    /// Descriptions of damage that does not prevent the start, and of how it was handled.
    package var damage: [String] = []
    /// The logged decisions to skip a command that crashes members, including those that the snapshot covers.
    var decisions: SkipDecisions = SkipDecisions()

    /// The readable parts of the log before its last damaged place.
    var fragments: [LogFragment] = []
    /// True if the log starts after a snapshot or backup that no longer exists in usable form.
    var isStateLost = false
    /// The members to ask for the missing entries or a snapshot; empty if the log ``isWhole``.
    var repairSources: [Peer] = []
    /// The free disk space after the recovery; 0 if it is unknown.
    var freeBytes: Int = 0
    /// Whether the directory has a ``HoldsFile``, which lists the claims of log shipping receivers on the log, or
    /// a segment or snapshot that was retained for such a claim.
    var hasHolds: Bool = false
    /// For how long the member may have promised, before this start, to honor a leader's lease. See ``PromiseFile``.
    var promise: Interval = .seconds(0)

    /// Whether the log continues the state that the member starts from, without a gap.
    ///
    /// If not, the member knows its vote and the end of its log, but cannot rebuild its state.
    package var isWhole: Bool { !isStateLost && origin.last.index >= terms.base.index }

    /// The index of the last entry, or the log's base index if the log is empty.
    package var lastIndex: LogIndex { terms.lastIndex }
    /// The term of the last entry; zero if there is none.
    package var lastTerm: Term { terms.lastTerm }
}

/// Replays the batches of a log in order, to rebuild its in-memory state.
struct LogReplay {
    /// The state of the log after the batches so far.
    private(set) var state: LogState
    private(set) var terms: TermIndex
    private(set) var configurations: ConfigurationHistory
    private(set) var window: EntryWindow
    private(set) var decisions: SkipDecisions = SkipDecisions()
    private(set) var map = LogMap()
    private(set) var rule: PlacementRule
    /// The total size of the replayed entries that the starting snapshot does not cover.
    private(set) var byteCount = 0
    private let origin: LogIndex
    private let group: GroupID

    /// Starts from `base`, the state of the log before the first available batch.
    /// - Parameter origin: The metadata of the snapshot, which covers the entries up to its last index.
    init(
        after base: LogState, origin: Origin, of group: GroupID, options: WriteAheadLog.Options
    ) {
        self.origin = origin.last.index
        configurations = ConfigurationHistory(origin.step)
        state = base
        terms = TermIndex(after: LogEnd(term: base.lastTerm, index: base.lastIndex))
        window = EntryWindow(maximumBytes: options.windowBytes)
        rule = PlacementRule(interval: options.placementInterval)
        self.group = group
    }

    /// Replays one batch.
    /// - Throws: If the records cannot be decoded, or do not lead to the state in the header. The batch was then
    ///   written incorrectly, or belongs at another position.
    mutating func apply(
        _ header: BatchHeader, records: ByteReader, at position: LogPosition
    ) throws(DecodingFailure) {
        if let from = header.truncateFrom {
            guard from > terms.base.index, from <= terms.lastIndex.next else {
                throw DecodingFailure(
                    "a truncation at or before entry \(terms.lastIndex.next), not at \(from)",
                    at: records.position)
            }
            terms.truncate(from: from)
            window.truncate(from: from)
            configurations.truncate(from: from)
            decisions.truncate(from: from)
        }
        var reader = records
        for _ in 0..<header.recordCount { try append(&reader) }
        try reader.finish()
        guard
            header.state.sequence == state.sequence + 1,
            header.state.lastIndex == terms.lastIndex, header.state.lastTerm == terms.lastTerm,
            header.state.commit >= state.commit, header.state.commit <= terms.lastIndex,
            header.state.lastTerm <= header.state.hardState.term,
            header.state.hardState.follows(state.hardState)
        else {
            throw DecodingFailure(
                "a log state that follows \(state) with last entry \(terms.lastIndex) of term "
                    + "\(terms.lastTerm), not \(header.state)", at: records.position)
        }
        state = header.state
        note(header, at: position)
    }

    /// Forgets the file positions of the batches from `position` on, because recovery copies them to a new segment.
    /// Call ``note(_:at:)`` for each copy.
    mutating func forgetPlacements(from position: LogPosition) { map.remove(from: position) }

    /// Records the file position of a batch in the log's sparse index, if one is due.
    mutating func note(_ header: BatchHeader, at position: LogPosition) {
        let count = header.recordCount
        let placement = rule.place(
            first: count == 0 ? nil : header.firstIndex, truncateFrom: header.truncateFrom,
            at: position, length: BatchHeader.batchLength(payload: header.payloadLength))
        if let placement { map.note(placement) }
    }

    private mutating func append(_ reader: inout ByteReader) throws(DecodingFailure) {
        let offset = reader.position
        let entry = try LogEntry(from: &reader, group: group)
        guard entry.index == terms.lastIndex.next, entry.term >= terms.lastTerm else {
            throw DecodingFailure(
                "entry \(terms.lastIndex.next) of term \(terms.lastTerm) or later, not entry "
                    + "\(entry.index) of term \(entry.term)", at: offset)
        }
        terms.append(entry.term)
        window.append(entry)
        decisions.note(entry)
        guard entry.index > origin else { return }
        byteCount += entry.bytes.count
        if entry.kind == .configuration {
            configurations.append(try entry.configuration(), at: entry.index)
        }
    }
}

extension BatchHeader {
    /// The log index of the batch's first entry, if it has any.
    var firstIndex: LogIndex { LogIndex(state.lastIndex.rawValue - UInt64(recordCount) + 1) }
}

/// The newest entries of a log, up to a number of bytes.
struct EntryWindow {
    private let maximumBytes: Int
    private var storage: [LogEntry] = []
    private var start = 0
    private var bytes = 0

    init(maximumBytes: Int) { self.maximumBytes = maximumBytes }

    /// The kept entries, oldest first and without gaps.
    var entries: [LogEntry] { Array(storage[start...]) }

    /// Appends an entry and drops the oldest that no longer fit.
    mutating func append(_ entry: LogEntry) {
        storage.append(entry)
        bytes += entry.bytes.count
        while bytes > maximumBytes {
            bytes -= storage[start].bytes.count
            start += 1
        }
        // Free the dropped entries only when they outnumber the kept ones, which costs amortized O(1) per entry.
        guard start > storage.count - start else { return }
        storage.removeFirst(start)
        start = 0
    }

    /// Removes entries from `index` on.
    mutating func truncate(from index: LogIndex) {
        while storage.count > start, let last = storage.last, last.index >= index {
            bytes -= last.bytes.count
            storage.removeLast()
        }
    }
}
