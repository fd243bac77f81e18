// SPDX-License-Identifier: Apache-2.0

/// Consecutive readable entries in a member's log files: its whole log, or a part between two damaged places.
///
/// A truncation in a damaged place may have replaced them. But by the Log Matching Property, the entries before one
/// with the right index and term are right too.
package struct LogFragment: Sendable {
    let terms: TermIndex
    let map: LogMap

    func contains(_ entry: LogEnd) -> Bool {
        entry.index > terms.base.index && terms.term(at: entry.index) == .term(entry.term)
    }

    func end(at index: LogIndex) -> LogEnd? {
        if case .term(let term) = terms.term(at: index) {
            LogEnd(term: term, index: index)
        } else {
            nil
        }
    }

    /// Reads at least the first entry of a range.
    func read(
        _ range: ClosedRange<LogIndex>, maximumBytes: Int, in fileSystem: any FileSystem,
        of identity: Identity
    ) throws(RaftError) -> [LogEntry] {
        if let job = map.readJob(
            from: range.lowerBound, through: range.upperBound, maximumBytes: maximumBytes)
        {
            let entries: [LogEntry] = try WriteAheadLog.read(
                job, in: fileSystem, identity: identity)
            if entries.allSatisfy({ contains(LogEnd(term: $0.term, index: $0.index)) }) {
                return entries
            }
        }
        throw .damage(Storage.logDirectory, at: 0, "entry \(range.lowerBound) cannot be found")
    }

    /// Builds the reply to a peer that repairs its log: entry `last` and some before it; nil if they cannot be read.
    func reply(through last: LogIndex, in fileSystem: any FileSystem, of identity: Identity)
        -> LogRepairMessage?
    {
        let first: LogIndex = max(
            terms.base.index.next, map.placements.last { $0.index <= last }?.index ?? last)
        guard let read = try? read(first...last, maximumBytes: .max, in: fileSystem, of: identity)
        else { return nil }
        var entries: ArraySlice<LogEntry> = read[...]
        var byteCount: Int = entries.reduce(0) { $0 + $1.bytes.count }
        while byteCount > 1 << 20, entries.count > 1 {
            byteCount -= entries.removeFirst().bytes.count
        }
        return entries.first.flatMap { end(at: $0.index.previous) }.map {
            .entries(after: $0, Array(entries))
        }
    }
}

/// Limits the concurrent disk reads that serve other members' log repairs, because peers repeat their requests even if
/// the disk is slow.
struct LendingLimit: Sendable {
    private(set) var count: Int = 0

    /// Counts the start of a disk read that fetches entries for a peer that is repairing its log.
    /// - Returns: False if too many such reads are in progress. The read must then not start.
    mutating func begin() -> Bool {
        guard count < 8 else { return false }
        count += 1
        return true
    }

    mutating func end() { count = max(0, count - 1) }
}
