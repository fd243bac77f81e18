// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// Owns the entries of `SLOWLOG`, from all front ends.
struct SlowLog {
    /// A slow command with its id and its start in seconds of cluster time.
    private typealias Entry = (id: Int64, time: Int64, command: SlowCommand)

    /// `slowlog-max-len`
    var limit: Int = 128 {
        didSet { trim() }
    }

    /// The oldest first.
    private var entries: ArraySlice<Entry> = []
    private var nextID: Int64 = 0

    var count: Int { entries.count }

    /// - Parameter now: Cluster time in milliseconds.
    mutating func add(_ command: SlowCommand, at now: Int64) {
        entries.append((nextID, (now - Int64(command.microseconds / 1000)) / 1000, command))
        nextID += 1
        trim()
    }

    mutating func removeAll() { entries = [] }

    /// Appends the reply to `SLOWLOG GET`.
    func append(latest count: Int, with writer: ReplyWriter, to out: inout [UInt8]) {
        writer.beginArray(min(count, entries.count), to: &out)
        for entry in entries.suffix(count).reversed() {
            writer.beginArray(6, to: &out)
            writer.integer(entry.id, to: &out)
            writer.integer(entry.time, to: &out)
            writer.integer(Int64(entry.command.microseconds), to: &out)
            writer.beginArray(entry.command.words.count, to: &out)
            for word in entry.command.words { writer.bulk(word, to: &out) }
            writer.bulk(entry.command.address, to: &out)
            writer.bulk(entry.command.clientName, to: &out)
        }
    }

    /// A slice frees the dropped entries when it next grows.
    private mutating func trim() { entries.removeFirst(max(0, entries.count - limit)) }
}
