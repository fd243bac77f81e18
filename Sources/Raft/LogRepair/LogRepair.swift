// SPDX-License-Identifier: Apache-2.0

/// Repairs a damaged log by collecting the entries after the member's snapshot, from its own files and from any peer.
///
/// It works backwards from the end of the log, which is certain. Each entry names the index and term of the one before
/// it. So the result is exactly the log that the member had, and no entry is truncated.
package struct LogRepair: Sendable {
    enum Piece: Sendable {
        case stored(LogFragment, ClosedRange<LogIndex>)
        case fetched([LogEntry])
    }

    let origin: Origin
    let hardState: HardState
    let commit: LogIndex
    let fragments: [LogFragment]
    /// The newest entry that the log repair, which works backwards from the end of the log, has not collected yet.
    private(set) var missing: LogEnd
    /// The entries that the log repair has collected, which are all those after ``missing``, in pieces, newest first.
    private(set) var pieces: [Piece] = []
    private let isStateLost: Bool
    private var fetchedBytes: Int = 0

    /// The limit on entries fetched from peers, because they wait in memory. A larger gap in the log needs a snapshot.
    private static var maximumBytes: Int { 512 << 20 }

    init(_ recovered: RecoveredLog) {
        (origin, hardState, commit) = (recovered.origin, recovered.hardState, recovered.commit)
        fragments = recovered.fragments + [LogFragment(terms: recovered.terms, map: recovered.map)]
        missing = LogEnd(term: recovered.lastTerm, index: recovered.lastIndex)
        isStateLost = recovered.isStateLost
        takeStored()
    }

    var isComplete: Bool { missing == origin.last && !isStateLost }

    /// Adds entries that a peer has sent, and then any earlier ones that the member's own files still have.
    /// - Returns: False if the entries do not end with the last missing entry.
    mutating func add(_ entries: [LogEntry], after previous: LogEnd) -> Bool {
        guard let last = entries.last, LogEnd(term: last.term, index: last.index) == missing,
            missing.index > origin.last.index, fetchedBytes < Self.maximumBytes
        else { return false }
        let start: LogIndex = origin.last.index
        let needed: [LogEntry] = entries.filter { $0.index > start }
        if needed.first?.index == start.next, start > .zero { cover(.repairedAfterSnapshot) }
        pieces.append(.fetched(needed))
        fetchedBytes += needed.reduce(0) { $0 + $1.bytes.count }
        missing =
            entries.first { $0.index == start }.map { LogEnd(term: $0.term, index: start) }
            ?? previous
        takeStored()
        return true
    }

    private mutating func takeStored() {
        while missing.index > origin.last.index,
            let fragment = fragments.last(where: { $0.contains(missing) }),
            let previous = fragment.end(at: max(fragment.terms.base.index, origin.last.index))
        {
            pieces.append(.stored(fragment, previous.index.next...missing.index))
            missing = previous
        }
    }
}
