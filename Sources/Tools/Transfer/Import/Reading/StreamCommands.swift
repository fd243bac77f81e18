// SPDX-License-Identifier: Apache-2.0

import SwiftRaftRDB

/// Turns the elements of a stream into commands.
///
/// A deleted entry can still be pending, or known to a producer, but commands can only refer to entries that exist. Such an entry
/// therefore gets a placeholder, which is removed at the end. Entries are stored before the references to them, so a stream is read
/// twice. The first pass finds the references.
struct StreamCommands {
    private struct State {
        let length: Int
        let lastID: RDBStreamID
        let maxDeletedID: RDBStreamID
        let entriesAdded: UInt64
    }

    /// References are all that an import keeps in memory, at some tens of bytes each.
    static let maximumReferences: Int = 10_000_000

    /// The references of the first pass, in ascending order, that no entry has passed yet.
    private var expected: ArraySlice<RDBStreamID>
    private var references: [RDBStreamID] = []
    private var placeholders: [RDBStreamID] = []
    private var firstEntry: RDBStreamID?
    private var state: State?
    private var group: [UInt8] = []
    /// The name of the last consumer or producer.
    private var owner: [UInt8] = []
    /// The pending entries of `group` whose owner is not known yet.
    private var deliveries: [RDBStreamID: (time: Int64, count: UInt64)] = [:]

    init(referencedEntries: [RDBStreamID]) {
        expected = referencedEntries[...]
    }

    mutating func add(_ element: RDBStreamElement, to output: inout KeyOutput) throws {
        switch element {
        case .entry(let id, let fields):
            firstEntry = firstEntry ?? id
            try addPlaceholders(before: id, to: &output)
            try output.emit("XADD", [id.word] + fields)
        case .state(let length, let lastID, let maxDeletedID, let added):
            try addPlaceholders(before: nil, to: &output)
            let state: State = State(
                length: length, lastID: lastID, maxDeletedID: maxDeletedID, entriesAdded: added)
            self.state = state
            try begin(state, to: &output)
        case .group(let name, let lastID, let read):
            try requireOwners(output.key)
            group = name
            try output.emit(
                "XGROUP CREATE", [name, lastID.word, "ENTRIESREAD".word, (read ?? -1).word])
        case .pending(let id, let time, let count):
            try refer(to: id)
            deliveries[id] = (time, min(count, UInt64(Int64.max)))
        case .consumer(let name, _, _):
            owner = name
            try output.emit("XGROUP CREATECONSUMER", [group, name])
        case .owned(let id):
            let (time, count): (Int64, UInt64) = try takeDelivery(of: id, output.key)
            let options: [String] = [
                "TIME", "\(time)", "RETRYCOUNT", "\(count)", "FORCE", "JUSTID",
            ]
            try output.emit("XCLAIM", [group, owner, "0".word, id.word] + options.map(\.word))
        case .released(let id):
            let count: UInt64 = try takeDelivery(of: id, output.key).count
            let options: [String] = [
                "FAIL", "IDS", "1", "\(id)", "RETRYCOUNT", "\(count)", "FORCE",
            ]
            try output.emit("XNACK", [group] + options.map(\.word))
        case .idempotency(let seconds, let maxSize):
            if (seconds, maxSize) == (100, 100) { return }  // The defaults.
            try output.emit(
                "XCFGSET", ["IDMP-DURATION".word, seconds.word, "IDMP-MAXSIZE".word, maxSize.word])
        case .producer(let name): owner = name
        case .producerEntry(let token, let id):
            try refer(to: id)
            try output.emit("XIDMPRECORD", [owner, token, id.word])
        case .idempotencyCounters: break  // No command sets them.
        }
    }

    /// Removes the placeholders. Returns the references, in ascending order, for the second pass.
    mutating func finish(to output: inout KeyOutput) throws -> [RDBStreamID] {
        guard let state else { return [] }
        try requireOwners(output.key)
        // XDEL raises the stream's highest deleted ID, and XTRIM does not.
        for id in placeholders where id > firstEntry ?? id { try output.emit("XDEL", [id.word]) }
        if !placeholders.isEmpty { try output.emit("XTRIM", ["MAXLEN".word, state.length.word]) }
        let counters: [String] = [
            "ENTRIESADDED", "\(state.entriesAdded)", "MAXDELETEDID", "\(state.maxDeletedID)",
        ]
        try output.emit("XSETID", [state.lastID.word] + counters.map(\.word))
        return Set(references).sorted()
    }

    /// Makes the stream ready for its groups, whose read counters must not exceed the stream's counter.
    private func begin(_ state: State, to output: inout KeyOutput) throws {
        if firstEntry == nil, placeholders.isEmpty {
            // No other command creates a stream without using up an ID.
            try output.emit("XGROUP CREATE", ["-".word, "0".word, "MKSTREAM".word])
            try output.emit("XGROUP DESTROY", ["-".word])
        }
        let lastID: RDBStreamID = max(state.lastID, placeholders.last ?? .zero)
        let added: UInt64 = max(
            state.entriesAdded, UInt64(state.length) + UInt64(placeholders.count))
        try output.emit("XSETID", [lastID.word, "ENTRIESADDED".word, added.word])
    }

    /// - Parameter id: The next entry, or nil after the last one.
    private mutating func addPlaceholders(before id: RDBStreamID?, to output: inout KeyOutput)
        throws
    {
        while let next = expected.first, next <= id ?? next {
            expected.removeFirst()
            if next == id { continue }
            placeholders.append(next)
            try output.emit("XADD", [next.word, [], []])
        }
    }

    private mutating func refer(to id: RDBStreamID) throws {
        guard references.count < Self.maximumReferences else { throw Self.tooManyReferences }
        references.append(id)
    }

    static var tooManyReferences: RDBError {
        RDBError(
            "its streams have more than \(maximumReferences.grouped) pending entries",
            kind: .unsupported)
    }

    private mutating func takeDelivery(of id: RDBStreamID, _ key: [UInt8]) throws -> (
        time: Int64, count: UInt64
    ) {
        guard let delivery = deliveries.removeValue(forKey: id) else {
            throw RDBError("a consumer of \(key.quoted) has the entry \(id), which is not pending")
        }
        return delivery
    }

    private func requireOwners(_ key: [UInt8]) throws {
        guard let id = deliveries.keys.min() else { return }
        throw RDBError("the pending entry \(id) of \(key.quoted) has no consumer")
    }
}
