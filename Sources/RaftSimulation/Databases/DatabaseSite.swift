// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// One member's database: the faults that wait for it, and the record of those that have hit it.
///
/// It outlives the member's restarts. It is `Sendable` only for the library's closures. The simulator has one thread.
final class DatabaseSite: @unchecked Sendable {
    /// The calls of a ``SimulatedDatabase`` in which a fault can make it throw.
    enum Call: CaseIterable {
        case open, metadata, begin, apply, commit, afterCommit, snapshot, snapshotPart, restore
        case advance, migrate, query
    }

    /// The choices that the protocol leaves to a durable state machine.
    struct Habits {
        let syncsForSnapshots: Bool
        let copiesMetadata: Bool
    }

    /// An error of the database that does not say whose fault it is.
    struct PlainError: Error {}

    /// What has happened since the member's process started.
    struct Incarnation {
        /// True once the database or its directory has thrown an error for which the member may stop.
        var hasFailed: Bool = false
        /// True if the latest instance of the database has reported damage.
        var hasReportedDamage: Bool = false
        /// How often the member has given up the files because they were damaged.
        var repairs: Int = 0
        /// True if the database has thrown because of its disk, so that the library's test write fails too.
        var isDiskBroken: Bool = false
    }

    unowned let member: SimulatedMember
    unowned let databases: DatabaseGroup
    let dataDirectory: String
    let habits: Habits
    let recorder: SimulatedCrashRecorder = SimulatedCrashRecorder()
    var random: SplitMix64
    var incarnation: Incarnation = Incarnation()

    /// The calls that throw once, the next time that they are made.
    var errors: [Call] = []
    /// The call that finds the files damaged, until they are deleted or moved away.
    var damage: Call?
    /// How many further sets of files will be damaged, as on a bad disk.
    var laterDamage: Int = 0
    var blockedUntil: MonotonicTime = .zero
    /// The fault that interrupts the next attempt to open or restore the files.
    var interruption: DatabaseFaults.Interruption?
    /// The change that is made to the data directory before the member's next start.
    var tampering: DatabaseTampering?

    /// The data directory's real contents, while the member sees only its database.
    var unmounted: SimulatedDiskState?
    var lacksMarker: Bool = false
    var origin: DatabaseTampering.Origin = .own
    /// An earlier copy of the database's file.
    var oldCopy: [UInt8]?

    init(of member: SimulatedMember, in databases: DatabaseGroup, random: SplitMix64) {
        (self.member, self.databases, self.random) = (member, databases, random)
        dataDirectory = "group-\(member.group.number)/member-\(member.id)"
        habits = Habits(
            syncsForSnapshots: self.random.below(2) == 0, copiesMetadata: self.random.below(2) == 0)
    }

    var disk: SimulatedDisk { member.disk }

    /// The database's file, as the process sees it.
    var file: [UInt8]? { disk.visibleImage(DatabaseFile.path) }

    /// Throws if a fault waits for this call.
    func enter(_ call: Call) throws {
        if call == .open { incarnation.hasReportedDamage = false }
        if damage == call {
            incarnation.hasReportedDamage = true
            throw RaftError(.logDamaged, "a page of the database is damaged")
        }
        guard let place = errors.firstIndex(of: call) else { return }
        errors.remove(at: place)
        switch call {
        case .snapshot, .snapshotPart: databases.reach(.snapshotThrew)
        case .query: break
        case .apply:
            databases.reach(.applyThrewForMember)
            incarnation.hasFailed = true
            if random.below(2) == 0 { throw RaftError(.inputOutput, "the database is busy") }
            incarnation.isDiskBroken = true
        case .commit, .afterCommit:
            databases.reach(.commitThrew)
            incarnation.hasFailed = true
        case .open, .metadata, .begin, .restore, .advance, .migrate: incarnation.hasFailed = true
        }
        throw PlainError()
    }

    /// Throws if a fault waits for this command, or for any.
    func enter(applying position: CommandPosition) throws {
        if let error = databases.commands.error(at: position, on: member.id) {
            incarnation.hasFailed = true
            throw error
        }
        try enter(.apply)
    }

    /// Uses the disk, and records an error as a reason for the member to stop.
    func access<Value>(_ body: (SimulatedDisk) throws -> Value) throws -> Value {
        do { return try body(disk) } catch {
            incarnation.hasFailed = true
            throw error
        }
    }

    /// Records that the files are gone, with whatever was wrong with them.
    func forgetFiles() {
        (origin, damage) = (.own, laterDamage > 0 ? .apply : nil)
        laterDamage = max(0, laterDamage - 1)
    }

    /// Cancels the faults that have not hit yet.
    func heal() {
        (errors, damage, laterDamage) = ([], nil, 0)
        (interruption, tampering) = (nil, nil)
    }
}

extension DatabaseSite: MachineVolume {
    /// Converts a path to one that is relative to the data directory.
    private func local(_ path: String) -> String { String(path.dropFirst(dataDirectory.count + 1)) }

    func list(_ directory: String) throws -> [String] {
        try access { try $0.list(local(directory)) }
    }

    func createFile(_ path: String) throws {
        guard disk.visibleImage(local(path)) == nil else { return }
        try access { $0.close(try $0.open(local(path), .create)) }
    }

    func removeFile(_ path: String) throws { try access { try $0.remove(local(path)) } }

    func makeDurableDirectory(_ path: String) throws {
        try access { try $0.createDirectory(local(path)) }
        try syncDirectory(dataDirectory)
    }

    func syncDirectory(_ path: String) throws { try access { try $0.syncDirectory(local(path)) } }

    func syncTree(_ directory: String) throws {
        if file != nil { try access(DatabaseFile.sync) }
        try syncDirectory(directory)
    }

    func emptyTree(_ directory: String) throws {
        let path: String = "\(local(directory))/\(DatabaseFile.name)"
        guard let file = disk.visibleImage(path) else { return }
        let isCurrent: Bool = path == DatabaseFile.path
        // Files that were set aside may be from anywhere, so they count as an only copy.
        databases.checker.willDelete(file, from: isCurrent ? origin : .otherCluster, at: self)
        try access { try $0.remove(path) }
        if isCurrent { forgetFiles() }
    }

    func moveTree(_ directory: String, to destination: String) throws {
        try access {
            try $0.rename(DatabaseFile.path, to: "\(local(destination))/\(DatabaseFile.name)")
        }
        databases.reach(.filesSetAside)
        forgetFiles()
    }

    func space(at directory: String) -> FileSystemSpace {
        disk.space() ?? FileSystemSpace(capacity: 0, freeBytes: 0)
    }

    func testWrite(in directory: String) throws {
        if incarnation.isDiskBroken { throw FileError("write", directory, .inputOutput) }
    }
}
