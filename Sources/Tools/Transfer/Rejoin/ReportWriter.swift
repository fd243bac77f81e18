// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import SwiftRaftAdmin
internal import SwiftRaftPlatform

/// Writes `report.txt`, with one line for each change, and `changes.rdb`.
final class ReportWriter {
    /// The number of lines with each decision.
    private(set) var counts: [Decision: Int] = [:]
    private let divergence: Divergence
    private let folder: Folder
    private let file: OutputFile
    /// The listed keys that exist on the old primary.
    private var savedKeys: [StoredKey] = []

    private static var shownBytes: Int { 200 }

    init(_ divergence: Divergence, in folder: Folder) throws {
        (self.divergence, self.folder) = (divergence, folder)
        file = try OutputFile(folder["report.txt"])
    }

    func write(_ units: [MergeUnit], heading: [String]) throws {
        let legend: [String] = Decision.allCases.map { "  \($0.rawValue): \($0.meaning)" }
        for line in heading + ["Keys that were written together form a unit. The decisions are:"]
            + legend
        {
            try file.append(line: "# " + line)
        }
        for change in try DefinitionList(of: divergence.old).changes(
            since: divergence.baseDefinitions)
        {
            try add(divergence.gap == nil ? .saved : .differs, change)
        }
        for (number, unit) in units.enumerated() {
            for key in unit.keys {
                try add(
                    unit.decision,
                    "\(key) unit=\(number + 1) \(history(of: key)) \(try state(of: key))")
            }
        }
        for database in 0..<UInt8(KVStore.databaseCount) {
            let flushes: [Journal.Moment] = divergence.oldJournal.flushes[database] ?? []
            for flush in flushes {
                try add(
                    .removal,
                    "db=\(database) change=flush-or-swap group=\(flush.group) time=\(Timestamp(milliseconds: flush.time))"
                )
            }
            if divergence.gap != nil || !flushes.isEmpty { try compare(database) }
        }
        try RDBFiles.save(savedKeys, of: divergence.old, to: folder["changes.rdb"])
        try file.commit()
    }

    /// Lists the differences that the journal does not name.
    private func compare(_ database: UInt8) throws {
        let (old, new): (ReplayedCluster, ReplayedCluster) = (divergence.old, divergence.new)
        try old.forEachKey(in: database) { key in
            guard divergence.oldJournal.records[key] == nil else { return }
            let isEqual: Bool = try StoredValue.areEqual(old.value(of: key), new.value(of: key))
            // Both sides may have made the same change, such as an increment.
            guard !isEqual || !old.hasSameRevision(of: key, as: new) else { return }
            try add(isEqual ? .equal : .differs, "\(key) \(try state(of: key))")
        }
        try new.forEachKey(in: database) { key in
            guard divergence.oldJournal.records[key] == nil, old.revision(of: key) == 0 else {
                return
            }
            try add(.differs, "\(key) \(try state(of: key))")
        }
    }

    private func add(_ decision: Decision, _ fields: String) throws {
        counts[decision, default: 0] += 1
        try file.append(line: "\(decision.rawValue) \(fields)")
    }

    private func history(of key: StoredKey) -> String {
        let record: Journal.Record? = divergence.oldJournal.records[key]
        let kinds: [String] = [
            record?.write.map { $0.isDeletion ? "deleted" : "written" },
            record?.hasExpiry == true ? "expired" : nil,
            record?.wasEvicted == true ? "evicted" : nil,
        ].compactMap(\.self)
        var text: String =
            "change=" + (kinds.isEmpty ? "shipped-transaction" : kinds.joined(separator: ","))
        if let write = record?.write {
            text +=
                " command=\(write.command.name) time=\(Timestamp(milliseconds: write.moment.time))"
        }
        if let write = divergence.newJournal.records[key]?.write {
            text += " primary_time=\(Timestamp(milliseconds: write.moment.time))"
        }
        return text
    }

    /// Describes the old primary's value, and notes it for the RDB file.
    private func state(of key: StoredKey) throws -> String {
        guard let value = try divergence.old.value(of: key) else { return "type=none" }
        savedKeys.append(key)
        var fields: [String] = []
        let type: KVReply = try divergence.old.answer("TYPE", key)
        if case .type(let name) = type {
            fields.append("type=" + (name == .sortedSet ? "zset" : "\(name)"))
        }
        if case .marked(let name, _) = type { fields.append("type=\(name.text)") }
        if let deadline = value.deadline {
            fields.append("expires=\(Timestamp(milliseconds: deadline))")
        }
        if value.payload == nil { fields.append("only_in=old-primary.rdb") }
        if case .bytes(let start) = try divergence.old.answer("GETRANGE", key, 0, Self.shownBytes) {
            fields.append(
                (start.count > Self.shownBytes ? "value_start=" : "value=")
                    + Array(start.prefix(Self.shownBytes)).escaped)
        }
        return fields.joined(separator: " ")
    }
}
