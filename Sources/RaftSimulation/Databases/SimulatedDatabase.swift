// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A durable state machine whose file is on a member's simulated disk.
///
/// It adds a row for every command, timer and migration, so one that takes effect twice or never leaves a trace. A
/// command returns how often its value has been applied. Outside a member's data directory, the rows are only in memory.
final class SimulatedDatabase: MigratingStateMachine, TimerStateMachine {
    /// The members' data directories, which a database finds by its path.
    final class Sites: @unchecked Sendable {
        /// Never iterated.
        var byPath: [String: DatabaseSite] = [:]
        /// The states that were restored into temporary directories and are not open yet. Never iterated.
        fileprivate var restored: [String: [DatabaseRecord]] = [:]
    }

    private(set) var rows: [DatabaseRow] = []
    private var committedCount: Int = 0
    /// The number of commands with each value. Never iterated.
    private var counts: [UInt64: Int] = [:]
    /// The deadlines of the timers that have not fired, in milliseconds and in ascending order.
    private var timers: [UInt64] = []
    private var metadata: [Int64: [UInt8]] = [:]
    private var hash: UInt64 = 0
    /// The place of the next transaction in the file.
    private var fileEnd: DatabaseFile.End = DatabaseFile.End()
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
        fileEnd = contents.end
    }

    private func add(_ record: DatabaseRecord) {
        record.rows.forEach(insert)
        for (key, value) in record.metadata { metadata[key] = value }
        committedCount = rows.count
    }

    private func insert(_ row: DatabaseRow) {
        rows.append(row)
        hash = (hash ^ row.value ^ row.stamp << 20) &* 0x100_0000_01B3 &+ 1
        switch row.kind {
        case .command: counts[row.value, default: 0] += 1
        case .timerSet: timers = (timers + [row.value]).sorted()
        case .timerFired: timers = Array(timers.dropFirst())
        case .migration: break
        }
    }

    var stateHash: UInt64? { hash }

    func beginTransaction() throws { try site?.enter(.begin) }

    func apply(_ command: UInt64, _ context: ApplyContext) throws -> Int {
        // An error comes after the change, which the library must then keep from being committed.
        insert(DatabaseRow(kind: .command, value: command, stamp: context.index.rawValue))
        if command % 8 == 1 {
            let deadline: UInt64 = UInt64(context.now.milliseconds) + 1 + command % 100 * 4
            insert(DatabaseRow(kind: .timerSet, value: deadline))
        }
        try site?.enter(applying: context.position)
        return counts[command] ?? 0
    }

    var nextDeadline: ClusterTime? { timers.first.map { ClusterTime(milliseconds: Int64($0)) } }

    func advance(to now: ClusterTime) throws {
        let time: UInt64 = UInt64(now.milliseconds)
        while let deadline = timers.first, deadline <= time {
            insert(DatabaseRow(kind: .timerFired, value: deadline, stamp: time))
        }
        site?.databases.reach(.timerFired)
        try site?.enter(.advance)
    }

    static var machineVersions: ClosedRange<MachineVersion> { .first...MachineVersion(3) }

    func migrate(to version: MachineVersion) throws {
        insert(DatabaseRow(kind: .migration, value: UInt64(version.rawValue)))
        if version > .first { site?.databases.reach(.migrated) }
        try site?.enter(.migrate)
    }

    func commit(metadata: [(key: Int64, value: [UInt8]?)]) throws {
        if let site {
            try site.enter(.commit)
            let record: DatabaseRecord = DatabaseRecord(
                rows: Array(rows[committedCount...]), metadata: metadata)
            fileEnd = try site.access {
                try DatabaseFile.write(record.encoded, at: fileEnd, on: $0)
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
        var end: DatabaseFile.End = try site.access { try DatabaseFile.open(on: $0) }.end
        while let part = try nextPart() {
            end = try site.access { try DatabaseFile.write(part, at: end, on: $0) }
            try site.enter(.restore)
        }
    }
}
