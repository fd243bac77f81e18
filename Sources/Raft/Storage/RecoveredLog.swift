// SPDX-License-Identifier: Apache-2.0

/// What a member's log amounts to when it starts; all of it is durable.
package struct RecoveredLog: Sendable {
    /// What the member begins with; the log has all that follows.
    package let origin: Origin
    /// Term and vote.
    package let hardState: HardState
    /// The terms of all entries.
    package let terms: TermIndex
    /// Who was a member when, as far as the log follows the origin.
    package let configurations: ConfigurationHistory
    /// How far the log was known to be committed; perhaps it was committed further.
    package let commit: LogIndex
    /// Which of the member's lives begins: greater than that of every earlier one.
    package let boot: UInt64
    /// The cluster time of the last entry.
    package let time: ClusterTime
    /// How many bytes of entries after the origin are in the files, those among them that were truncated later too.
    package let byteCount: Int
    /// The newest entries, as many as fit the window; the last of them is the log's last.
    package let tail: [LogEntry]
    /// Where all entries are.
    package let map: LogMap
    /// The first of the files that counts.
    package let firstSegment: UInt64
    /// The state that the member begins with, and the snapshot that it is from; nil if it has none.
    package var state: (snapshot: Snapshot, restored: any RestoredState)?
    /// What was damaged and does not keep the member from starting, and what became of it.
    package var damage: [String] = []
    /// The decisions to skip a command, including those before the origin.
    var decisions: SkipDecisions = SkipDecisions()

    /// The readable parts of the log before its last damaged place.
    var fragments: [LogFragment] = []
    /// Whether nothing is left of the state that the log follows.
    var isStateLost = false
    /// The members that can supply a snapshot; empty if the log ``isWhole``.
    var repairSources: [Peer] = []
    /// The free disk space after the recovery; 0 if it is unknown.
    var freeBytes: Int = 0
    /// Whether the directory has a ``HoldsFile``.
    var hasHolds: Bool = false
    /// The length in the ``PromiseFile``.
    var promise: Interval = .seconds(0)

    /// Whether the log goes on where the state ends that the member begins with.
    ///
    /// If not, it is known how the log ends and what the member has voted, but not what the state is.
    package var isWhole: Bool { !isStateLost && origin.last.index >= terms.base.index }

    /// The last entry; where the log begins if there is none.
    package var lastIndex: LogIndex { terms.lastIndex }
    /// The term of the last entry; zero if there is none.
    package var lastTerm: Term { terms.lastTerm }
}

/// Carries out the batches of a log again, one after the other.
struct LogReplay {
    /// What the log amounts to so far.
    private(set) var state: LogState
    private(set) var terms: TermIndex
    private(set) var configurations: ConfigurationHistory
    private(set) var window: EntryWindow
    private(set) var decisions: SkipDecisions = SkipDecisions()
    private(set) var map = LogMap()
    private(set) var rule: PlacementRule
    /// Bytes of entries after the origin.
    private(set) var byteCount = 0
    private let origin: LogIndex
    private let group: GroupID

    /// Begins with what a log amounts to before the first batch that is there.
    /// - Parameter origin: Up to there a state stands for the entries.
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

    /// Carries out one batch.
    /// - Throws: If its records do not decode or do not give what its header says: it was written
    ///   wrong, or this is not the place it was written for.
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

    /// Takes in that batches from `position` on have moved; ``note(_:at:)`` follows for each.
    mutating func forgetPlacements(from position: LogPosition) { map.remove(from: position) }

    /// Takes in where a batch stands.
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
    /// The index of the first record, if there are any.
    var firstIndex: LogIndex { LogIndex(state.lastIndex.rawValue - UInt64(recordCount) + 1) }
}

/// The newest entries of a log, up to a number of bytes.
struct EntryWindow {
    private let maximumBytes: Int
    private var storage: [LogEntry] = []
    private var start = 0
    private var bytes = 0

    init(maximumBytes: Int) { self.maximumBytes = maximumBytes }

    /// The entries, contiguous.
    var entries: [LogEntry] { Array(storage[start...]) }

    /// Appends an entry and drops the oldest that no longer fit.
    mutating func append(_ entry: LogEntry) {
        storage.append(entry)
        bytes += entry.bytes.count
        while bytes > maximumBytes {
            bytes -= storage[start].bytes.count
            start += 1
        }
        // Dropped entries are freed when they are as many as the kept ones: O(1) an entry in all.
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
