// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
package import Raft

/// A position in the sequence of all key changes: a log index, and an offset into that entry's changes.
package struct ChangePosition: Comparable {
    package var index: LogIndex
    /// The number of the entry's changes that precede this position; `Int.max` means all of them.
    var count = Int.max

    package static func < (a: ChangePosition, b: ChangePosition) -> Bool {
        (a.index, a.count) < (b.index, b.count)
    }

    /// Returns the position as the revision string that clients compare and send back to resume a watch.
    ///
    /// The string identifies the cluster, because a cluster restored from a backup has different changes at the same
    /// positions.
    package func text(in cluster: ClusterID?) -> String {
        (count == .max ? "\(index)" : "\(index).\(count)")
            + (cluster.map { "-" + String($0.high >> 40, radix: 16) } ?? "")
    }

    package init(index: LogIndex, count: Int = .max) {
        self.index = index
        self.count = count
    }

    /// Parses a revision string from ``text(in:)``, ignoring its cluster suffix.
    /// - Returns: nil if the string is malformed.
    package init?(_ text: String) {
        let parts = text.prefix { $0 != "-" }.split(
            separator: ".", omittingEmptySubsequences: false)
        guard let index = parts.first.flatMap({ UInt64($0) }), parts.count <= 2 else { return nil }
        self.index = LogIndex(index)
        guard parts.count == 2 else { return }
        guard let count = Int(parts[1]), count > 0 else { return nil }
        self.count = count
    }
}

/// Owns the most recent key changes in log order, for watchers that are connected or that resume after reconnecting.
struct ChangeHistory {
    /// The encoded changes of one log entry.
    private struct Entry {
        let index: LogIndex
        /// All of the entry's changes, or one consecutive part of them.
        var changes: News.Changes
    }

    private var entries = Queue<Entry>()
    private var byteCount = 0
    private let limit: Int
    /// The history is complete for all entries after this index.
    private var start = LogIndex.zero

    /// - Parameter limit: The maximum number of bytes to keep.
    init(limit: Int) { self.limit = limit }

    /// The approximate memory of an entry in bytes, excluding its changes.
    private static let overhead = 64

    mutating func append(_ changes: News.Changes, of index: LogIndex) {
        entries.append(Entry(index: index, changes: changes))
        byteCount += changes.bytes.count + Self.overhead
        while byteCount > limit, let first = entries.first {
            // Free the bytes now. `Queue` keeps removed elements until they make up half of its storage.
            entries[0].changes.bytes = []
            entries.removeFirst(1)
            byteCount -= first.changes.bytes.count + Self.overhead
            start = first.index
        }
    }

    /// True if the history contains every change after `position`.
    func reaches(back position: ChangePosition) -> Bool { position >= ChangePosition(index: start) }

    /// Clears the history and restarts it after the entry at `index`.
    mutating func begin(after index: LogIndex) {
        entries.removeAll()
        byteCount = 0
        start = index
    }

    /// Calls `body` with each change after `position` whose key is in `database` and starts with `prefix`. Stops when
    /// `body` returns false.
    /// - Parameter position: Advanced to the last change that was examined.
    /// - Returns: True if the end of the history was reached, or false if `body` stopped the iteration.
    func show(
        after position: inout ChangePosition, in database: UInt8, prefix: [UInt8],
        _ body: (ChangePosition, Change) -> Bool
    ) -> Bool {
        var place = firstPlace(from: position.index)
        while place < entries.count {
            let entry = entries[place]
            place += 1
            let known = entry.index == position.index ? position.count : 0
            guard known < entry.changes.numbers.upperBound else { continue }
            var reader = ByteReader(entry.changes.bytes)
            var count = entry.changes.numbers.lowerBound
            while reader.remaining > 0 {
                let change: Change?
                do throws(DecodingFailure) {
                    change = try Change(from: &reader, in: database, prefix: prefix)
                } catch {
                    preconditionFailure("the changes of entry \(entry.index): \(error)")
                }
                count += 1
                guard count > known, let change else { continue }
                position = ChangePosition(index: entry.index, count: count)
                if !body(position, change) { return false }
            }
            position = ChangePosition(index: entry.index, count: count)
            if place == entries.count || entries[place].index != entry.index {
                position.count = .max
            }
        }
        return true
    }

    /// Returns the offset in `entries` of the first entry whose log index is at least `index`.
    private func firstPlace(from index: LogIndex) -> Int {
        var range = 0..<entries.count
        while !range.isEmpty {
            let middle = (range.lowerBound + range.upperBound) / 2
            range =
                entries[middle].index < index
                ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return range.lowerBound
    }
}
