// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Where in the order of all changes one stands: behind so many of an entry's.
struct ChangePosition: Comparable {
    var index: LogIndex
    /// How many of the entry's changes come before.
    var count = Int.max

    static func < (a: ChangePosition, b: ChangePosition) -> Bool {
        (a.index, a.count) < (b.index, b.count)
    }

    /// As clients know it: a word to compare and to give back.
    ///
    /// It names the cluster: one that was restored from a backup has other changes at the same places.
    func text(in cluster: ClusterID?) -> String {
        (count == .max ? "\(index)" : "\(index).\(count)")
            + (cluster.map { "-" + String($0.high >> 40, radix: 16) } ?? "")
    }

    init(index: LogIndex, count: Int = .max) {
        self.index = index
        self.count = count
    }

    /// - Returns: nil if the word is none that was given out.
    init?(_ text: String) {
        let parts = text.prefix { $0 != "-" }.split(
            separator: ".", omittingEmptySubsequences: false)
        guard let index = parts.first.flatMap({ UInt64($0) }), parts.count <= 2 else { return nil }
        self.index = LogIndex(index)
        guard parts.count == 2 else { return }
        guard let count = Int(parts[1]), count > 0 else { return nil }
        self.count = count
    }
}

/// The latest changes of keys in the order of the log, for those who watch some, or come back to.
struct ChangeHistory {
    private struct Entry {
        let index: LogIndex
        /// All of the entry's, or a part.
        var changes: News.Changes
    }

    private var entries = Queue<Entry>()
    private var byteCount = 0
    private let limit: Int
    /// Of all entries behind this one it knows the changes.
    private var start = LogIndex.zero

    /// - Parameter limit: The most bytes to keep.
    init(limit: Int) { self.limit = limit }

    /// What an entry takes besides its changes, about.
    private static let overhead = 64

    mutating func append(_ changes: News.Changes, of index: LogIndex) {
        entries.append(Entry(index: index, changes: changes))
        byteCount += changes.bytes.count + Self.overhead
        while byteCount > limit, let first = entries.first {
            // A queue would keep them until as many again have gone.
            entries[0].changes.bytes = []
            entries.removeFirst(1)
            byteCount -= first.changes.bytes.count + Self.overhead
            start = first.index
        }
    }

    /// Whether it knows all changes behind a position.
    func reaches(back position: ChangePosition) -> Bool { position >= ChangePosition(index: start) }

    /// Begins anew behind an entry.
    mutating func begin(after index: LogIndex) {
        entries.removeAll()
        byteCount = 0
        start = index
    }

    /// Shows the changes behind a position that are about keys of a database with a prefix, until `body` has seen enough.
    /// - Parameter position: Moves on to the last one that was looked at.
    /// - Returns: Whether all were shown.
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

    /// Where the entries begin that don't come before an index.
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
