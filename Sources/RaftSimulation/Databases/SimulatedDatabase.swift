// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A durable state machine whose file is on a member's simulated disk.
///
/// It adds a row for every command, and returns how many rows have that command's value. So a command that is applied
/// twice or never leaves a trace. Outside a member's data directory, it keeps its rows only in memory.
final class SimulatedDatabase: DurableStateMachine {
    /// The members' data directories, which a database finds by its path.
    final class Sites: @unchecked Sendable {
        /// Never iterated.
        var byPath: [String: DatabaseSite] = [:]
        /// The states that were restored into temporary directories and are not open yet. Never iterated.
        fileprivate var restored: [String: [DatabaseRecord]] = [:]
    }

    private(set) var rows: [DatabaseRow] = []
    private var committedCount: Int = 0
    /// The number of rows with each value. Never iterated.
    private var counts: [UInt64: Int] = [:]
    private var metadata: [Int64: [UInt8]] = [:]
    private var hash: UInt64 = 0
    /// The offset of the next transaction in the file.
    private var fileLength: Int = 0
    private let site: DatabaseSite?

    private static let rowsPerPart: Int = 16

    init(directory: String, _ sites: Sites) throws {
        site = sites.byPath[directory]
        guard let site else {
            for record in sites.restored.removeValue(forKey: directory) ?? [] { add(record) }
            return
        }
        try site.enter(.open)
        let contents: DatabaseFile.Contents = try site.access { try DatabaseFile.open(on: $0) }
        contents.records.forEach(add)
        fileLength = contents.length
    }

    private func add(_ record: DatabaseRecord) {
        record.rows.forEach(insert)
        for (key, value) in record.metadata { metadata[key] = value }
        committedCount = rows.count
    }

    private func insert(_ row: DatabaseRow) {
        rows.append(row)
        counts[row.value, default: 0] += 1
        hash = (hash ^ row.value ^ row.position.index.rawValue << 20) &* 0x100_0000_01B3 &+ 1
    }

    var stateHash: UInt64? { hash }

    func beginTransaction() throws { try site?.enter(.begin) }

    func apply(_ command: UInt64, _ context: ApplyContext) throws -> Int {
        // An error comes after the change, which the library must then keep from being committed.
        insert(DatabaseRow(position: context.position, value: command))
        try site?.enter(applying: context.position)
        return counts[command] ?? 0
    }

    func commit(metadata: [(key: Int64, value: [UInt8]?)]) throws {
        if let site {
            try site.enter(.commit)
            let record: DatabaseRecord = DatabaseRecord(
                rows: Array(rows[committedCount...]), metadata: metadata)
            fileLength = try site.access {
                try DatabaseFile.write(record.encoded, at: fileLength, on: $0)
            }
            try site.enter(.afterCommit)
        }
        add(DatabaseRecord(rows: [], metadata: metadata))
    }

    func metadata(for key: Int64) throws -> [UInt8]? {
        try site?.enter(.metadata)
        return metadata[key]
    }

    func snapshot() throws -> SnapshotParts {
        try site?.enter(.snapshot)
        if let site, site.habits.syncsForSnapshots { try DatabaseFile.sync(on: site.disk) }
        var rest: ArraySlice<DatabaseRow> = rows[...]
        var keys: [(key: Int64, value: [UInt8]?)]? =
            site?.habits.copiesMetadata == true
            ? metadata.keys.sorted().map { ($0, metadata[$0]) } : nil
        return { [site] in
            try site?.enter(.snapshotPart)
            guard !rest.isEmpty else {
                return keys.take().map { DatabaseRecord(rows: [], metadata: $0).encoded }
            }
            defer { rest = rest.dropFirst(Self.rowsPerPart) }
            return DatabaseRecord(rows: Array(rest.prefix(Self.rowsPerPart)), metadata: []).encoded
        }
    }

    static func restore(_ nextPart: SnapshotParts, into directory: String, _ sites: Sites) throws {
        guard let site = sites.byPath[directory] else {
            while let part = try nextPart() {
                sites.restored[directory, default: []].append(try DatabaseRecord(part))
            }
            return
        }
        var length: Int = try site.access { try DatabaseFile.open(on: $0) }.length
        while let part = try nextPart() {
            length = try site.access { try DatabaseFile.write(part, at: length, on: $0) }
            try site.enter(.restore)
        }
    }
}
