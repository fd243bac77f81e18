// SPDX-License-Identifier: Apache-2.0

/// The term of every entry in a log, run-length encoded.
///
/// It takes O(number of terms) memory, regardless of the log's length. The log may begin after any index. The entries
/// before that are committed, and a snapshot has replaced them.
package struct TermIndex: Sendable, Equatable {
    /// The result of looking up an entry's term.
    package enum Answer: Sendable, Equatable {
        case term(Term)
        /// The entry is committed, and has been compacted.
        case compacted
        /// There is no such entry yet.
        case beyondEnd
    }

    /// The entries of one term. They start at `first`, and end where the next run starts.
    package struct Run: Sendable, Equatable {
        package let term: Term
        package let first: LogIndex
    }

    /// The last compacted entry, after which the log begins. Its index is zero if nothing has been compacted.
    package private(set) var base: LogEnd
    /// One run of consecutive entries for each term, in log order, with strictly increasing terms.
    package private(set) var runs: [Run] = []
    /// The index of the last entry, or of the last compacted entry if the log is empty.
    package private(set) var lastIndex: LogIndex

    /// Creates the index of an empty log that begins after `base`.
    package init(after base: LogEnd = .zero) {
        self.base = base
        lastIndex = base.index
    }

    /// The term of the last entry; zero if there never was one.
    package var lastTerm: Term { runs.last?.term ?? base.term }

    /// The term of an entry, zero for index zero.
    /// - Complexity: O(log(number of terms)); O(1) for entries of the last term.
    package func term(at index: LogIndex) -> Answer {
        guard index <= lastIndex else { return .beyondEnd }
        if let last = runs.last, index >= last.first { return .term(last.term) }
        if index == base.index { return .term(base.term) }
        guard index > base.index else { return .compacted }
        return .term(runs[run(holding: index)].term)
    }

    /// Appends one entry.
    package mutating func append(_ term: Term) {
        precondition(
            term >= lastTerm, "an entry of term \(term) after one of term \(lastTerm)")
        lastIndex = lastIndex.next
        if runs.last?.term != term { runs.append(Run(term: term, first: lastIndex)) }
    }

    /// Removes all entries from `index` on.
    package mutating func truncate(from index: LogIndex) {
        precondition(index > base.index, "truncating from \(index) a log after \(base.index)")
        while let last = runs.last, last.first >= index { runs.removeLast() }
        lastIndex = min(lastIndex, index.previous)
        assert(runs.isEmpty == (lastIndex == base.index), "every entry must be in a run")
    }

    /// Discards the entries through `last`, which must be in the log and becomes the new base.
    package mutating func compact(through last: LogEnd) {
        precondition(term(at: last.index) == .term(last.term), "a log after \(last)")
        base = last
        while runs.count > 1, runs[1].first <= last.index.next { runs.removeFirst() }
        if lastIndex == last.index {
            runs = []
        } else if let run = runs.first, run.first <= last.index {
            runs[0] = Run(term: run.term, first: last.index.next)
        }
        assert(runs.isEmpty || runs[0].first == base.index.next, "runs must start after the base")
    }

    /// The last entry at or before `index` whose term is at most `term`.
    ///
    /// The leader and the follower both use this to skip whole terms after a rejected append. Finding where their
    /// logs diverge then takes at most one round trip per term (dissertation §3.5, after the paper's §5.3). The
    /// search stops at the base, because compacted entries are committed and cannot conflict.
    package func lastIndex(upTo index: LogIndex, withTermAtMost term: Term) -> LogIndex {
        var end = min(index, lastIndex)
        for run in runs.reversed() where run.first <= end {
            if run.term <= term { return end }
            end = run.first.previous
        }
        return end
    }

    private func run(holding index: LogIndex) -> Int {
        var low = 0
        var high = runs.count
        while high - low > 1 {
            let middle = (low + high) / 2
            if runs[middle].first <= index { low = middle } else { high = middle }
        }
        return low
    }
}
