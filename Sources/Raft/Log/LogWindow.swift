// SPDX-License-Identifier: Apache-2.0

/// The newest entries of the log, in memory.
///
/// Older ones are read back from disk when a follower or the state machine needs them.
package struct LogWindow: Sendable {
    private var entries = Queue<LogEntry>()
    /// The first entry in memory.
    package private(set) var first: LogIndex
    /// How many bytes the entries in memory take.
    package private(set) var byteCount = 0
    /// The bytes of evicted entries that the queue may not have freed yet.
    private var unreleasedBytes = 0

    /// Creates an empty in-memory tail of the log, which will begin at the index `first`.
    package init(first: LogIndex) { self.first = first }

    /// The last entry in memory; the one before ``first`` if there is none.
    package var last: LogIndex { (first + entries.count).previous }

    /// Appends the entry after the last one.
    package mutating func append(_ entry: LogEntry) {
        precondition(
            entry.index == last.next, "entry \(entry.index) after \(last) in the window")
        assert(entry.term >= (entries.last?.term ?? .zero), "terms must not fall along the log")
        entries.append(entry)
        byteCount += entry.bytes.count
    }

    /// Removes all entries from `index` on.
    package mutating func truncate(from index: LogIndex) {
        if index <= first {
            self = LogWindow(first: index)
            return
        }
        while last >= index, let entry = entries.last {
            byteCount -= entry.bytes.count
            entries.removeLast(1)
        }
    }

    /// Evicts the oldest entries, at most through `index`, until the window holds no more than `limit` bytes.
    /// - Returns: The index of the last evicted entry; nil if none was evicted.
    package mutating func evict(through index: LogIndex, keeping limit: Int) -> LogIndex? {
        var evicted: LogIndex?
        while byteCount > limit, first <= index, let entry = entries.popFirst() {
            byteCount -= entry.bytes.count
            unreleasedBytes += entry.bytes.count
            evicted = entry.index
            first = entry.index.next
        }
        assert(entries.isEmpty == (byteCount == 0), "the byte count must follow the entries")
        assert(entries.isEmpty || entries[0].index == first, "the window must start at `first`")
        // The queue frees removed elements based on their count, but a few large entries can hold most of the memory.
        if unreleasedBytes > limit / 8 {
            entries.releaseRemoved()
            unreleasedBytes = 0
        }
        return evicted
    }

    /// The entries from `range.lowerBound` up to, not including, `range.upperBound`.
    /// - Parameter range: Must be in memory.
    package func entries(_ range: Range<LogIndex>) -> ArraySlice<LogEntry> {
        precondition(
            range.isEmpty || (range.lowerBound >= first && range.upperBound <= last.next),
            "entries \(range) of \(first)…\(last)")
        let all = entries.elements
        let start = all.startIndex + max(0, range.lowerBound - first)
        return all[start..<start + (range.upperBound - range.lowerBound)]
    }

    /// Returns the entry at `index`; nil if it is not in memory.
    package func entry(at index: LogIndex) -> LogEntry? {
        index >= first && index <= last ? entries[index - first] : nil
    }

    /// Calls `body` with each command in the in-memory entries after `index`, except those of `stream`, which this
    /// member has proposed itself. It stops before the entries that it has visited reach 256 KiB.
    func visitCommands(after index: LogIndex, except stream: StreamID, _ body: (ByteReader) -> Void)
    {
        guard index < last else { return }
        var budget: Int = 256 << 10
        for entry in entries(max(first, index.next)..<last.next) {
            budget -= entry.bytes.count
            guard budget > 0 else { return }
            guard entry.kind == .commands else { continue }
            var reader: ByteReader = ByteReader(
                entry.bytes, in: LogEntry.headerLength..<entry.bytes.count)
            for _ in 0..<entry.commandCount {
                guard let head = try? CommandHead(from: &reader, awaiting: nil) else { break }
                guard head.stream != stream else { continue }
                CommandRecord(head, payload: reader.sub(head.payload)).command.map(body)
            }
        }
    }
}
