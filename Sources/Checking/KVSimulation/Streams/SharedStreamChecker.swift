// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft

/// Owns the history of a stream with concurrent producers and consumers, and checks what the consumers got.
///
/// No entry is ever deleted, so the final state tells which entries follow each other.
struct SharedStreamChecker {
    /// An entry as a client saw it.
    struct Entry: Equatable {
        let id: StreamID
        let value: String
    }

    private struct Read {
        let entries: [Entry]
        let kind: WaitTarget.Kind
        let sent: MonotonicTime
    }

    static let property = "each stream entry goes to one consumer and stays pending until XACK"

    /// The id of the newest entry that a client has read.
    private(set) var newestRead = StreamID()
    private var added: [(entry: Entry, acknowledged: MonotonicTime)] = []
    private var reads: [Read] = []
    /// The entries for which an `XACK` was or may have been executed.
    private var maybeAcknowledged: Set<StreamID> = []
    /// When an `XACK` of each entry was first answered.
    private var acknowledged: [StreamID: MonotonicTime] = [:]
    /// The entries for which `XACK` has returned 1.
    private var removed: Set<StreamID> = []
    private var firstViolation: String?

    static func entries(_ reply: Value) -> [Entry] {
        (reply.elements ?? []).map {
            Entry(
                id: StreamID($0[position: 0].text) ?? StreamID(),
                value: $0[position: 1][field: "f"].outline)
        }
    }

    mutating func add(_ entry: Entry, acknowledged: MonotonicTime) {
        added.append((entry, acknowledged))
    }

    mutating func read(_ entries: [Entry], as kind: WaitTarget.Kind, sent: MonotonicTime) {
        reads.append(Read(entries: entries, kind: kind, sent: sent))
        newestRead = entries.map(\.id).reduce(newestRead, max)
    }

    mutating func acknowledge(_ id: StreamID, _ outcome: CallResult.Outcome, at now: MonotonicTime)
    {
        if outcome != .notExecuted { maybeAcknowledged.insert(id) }
        guard case .reply(let reply) = outcome else { return }
        acknowledged[id] = acknowledged[id] ?? now
        if reply == .integer(1), !removed.insert(id).inserted { note("XACK removed \(id) twice") }
    }

    mutating func claim(_ id: StreamID, sent: MonotonicTime) {
        if let time = acknowledged[id], time < sent { note("\(id) was claimed after its XACK") }
    }

    /// Compares the history with the final state.
    mutating func inspect(database: UInt8, key: String, _ query: StoreQuery) {
        let all = Self.entries(query(database, ["XRANGE", key, "-", "+"]))
        for (entry, _) in added where !all.contains(entry) { note("\(entry) is lost") }
        for read in reads { check(read, in: all) }
        let group = query(database, ["XINFO", "GROUPS", key])[position: 0]
        let last = StreamID(group[field: "last-delivered-id"].text) ?? StreamID()
        let rows = query(database, ["XPENDING", key, WaitTarget.groupName, "-", "+", "100000"])
        let pending = Set((rows.elements ?? []).compactMap { StreamID($0[position: 0].text) })
        for id in all.map(\.id) {
            if pending.contains(id) {
                if acknowledged[id] != nil || id > last { note("\(id) should not be pending") }
            } else if id <= last, !maybeAcknowledged.contains(id) {
                note("\(id) is neither pending nor acknowledged")
            }
        }
    }

    private mutating func check(_ read: Read, in all: [Entry]) {
        guard let first = read.entries.first, let start = all.firstIndex(of: first),
            all[start...].starts(with: read.entries)
        else { return note("\(read.entries) are not consecutive entries") }
        guard case .entry(let after) = read.kind else { return }
        if let after {
            if all.first(where: { $0.id > after }) != first {
                note("XREAD after \(after) got \(first)")
            }
        } else if added.contains(where: { $0.entry == first && $0.acknowledged < read.sent }) {
            note("XREAD after $ got the older \(first)")
        }
    }

    /// - Returns: A description of the first violation.
    func violation() -> String? {
        var delivered: Set<StreamID> = []
        let ids = reads.filter { $0.kind == .group }.flatMap(\.entries).map(\.id)
        return ids.first { !delivered.insert($0).inserted }.map { "\($0) was delivered twice" }
            ?? firstViolation
    }

    private mutating func note(_ violation: String) { firstViolation = firstViolation ?? violation }
}
