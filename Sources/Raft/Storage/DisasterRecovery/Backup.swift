// SPDX-License-Identifier: Apache-2.0

/// A verified backup file: a snapshot of one cluster, from which you can bootstrap a new cluster.
///
/// ```swift
/// try await node.backup(to: "monday.backup")
/// try Backup.restore(file: "monday.backup", into: POSIXFileSystem(directory: "new-data"))
/// ```
/// The value describes the file and does not hold its data. See <doc:BackupAndRecovery>.
public struct Backup: Hashable, Sendable, CustomStringConvertible {
    // A backup file has the format of a snapshot file. In a new data directory, it is stored at `Backup.path`.

    /// The cluster from which the backup was taken.
    public let cluster: ClusterID
    /// The index of the last entry that the backup covers.
    public var index: LogIndex { origin.last.index }
    /// The term of the last entry that the backup covers.
    public var term: Term { origin.last.term }
    /// The cluster time of the last entry that the backup covers.
    public var time: ClusterTime { origin.time }
    /// The members of the cluster at the last entry that the backup covers. A restored cluster has its own members.
    public var members: [Peer] { origin.members }
    /// The machine version that a program must support to restore the backup.
    public var machineVersion: MachineVersion { origin.versions.machine }
    /// The size of the file in bytes.
    public var byteCount: Int { snapshot.byteCount }
    /// The CRC-32C checksum that is stored at the end of the file.
    public var checksum: UInt32 { snapshot.checksum }
    /// The cluster, the index, the time in milliseconds since 1970, and the size, on one line.
    public var description: String {
        "Backup(cluster: \(cluster), index: \(index), time: \(time), bytes: \(byteCount))"
    }

    /// The snapshot metadata.
    package let origin: Origin
    package let snapshot: Snapshot
    let group: GroupID
    /// The byte offset in the backup file at which the replicated state begins, after the snapshot header.
    private let start: Int

    /// The name of the backup file in a data directory.
    package static let path = "backup"
    /// The path at which a backup is written until it is complete.
    static func temporaryPath(for path: String) -> String { "\(path).tmp" }
    /// The number of bytes of a backup that are read at a time. It exceeds the size of everything that precedes the
    /// client sessions in the file.
    fileprivate static let partBytes = 4 << 20

    /// Reads a whole backup file and verifies its length and checksum.
    /// - Throws: `.logDamaged` if the file is damaged, `.invalidConfiguration` if it has another format version,
    ///   `.inputOutput`.
    /// - Complexity: O(length). The file is read in parts, so memory use is bounded.
    package init(_ path: String, in fileSystem: any FileSystem) throws(RaftError) {
        let name = "\(fileSystem.location)/\(path)"
        let read = try attempt { () throws(FileError) in try Reading(path, in: fileSystem) }
        var reader = ByteReader(read.beginning)
        guard let magic = try? reader.read(UInt64.self), magic == Snapshot.magic else {
            throw RaftError(
                .logDamaged, "\(name) is not a backup file: its header is missing or damaged")
        }
        let head: SnapshotHead
        do throws(DecodingFailure) {
            var end = ByteReader(read.end)
            guard try end.read(UInt64.self) == UInt64(read.length - Snapshot.trailerLength) else {
                throw DecodingFailure("the length of the backup", at: read.length)
            }
            let checksum = try end.read(UInt32.self)
            guard checksum == read.checksum else {
                throw DecodingFailure("contents with checksum \(checksum)", at: 0)
            }
            reader = ByteReader(read.beginning)
            head = try SnapshotHead(from: &reader)
        } catch {
            throw RaftError(
                .logDamaged,
                "\(name) is damaged: expected \(error.expected) at byte \(error.offset). Use another copy"
                    + " of it, or an earlier backup")
        }
        try head.check(name)
        start = reader.position
        cluster = head.cluster
        group = head.group
        origin = head.origin
        snapshot = Snapshot(
            last: origin.last, byteCount: read.length, checksum: read.checksum)
    }

    /// The result of one pass over a file: its length, first part, trailer and checksum.
    private struct Reading {
        let length: Int
        var beginning: [UInt8] = []
        /// The file's trailer, which holds its length and checksum. It is incomplete only if the file is too short.
        var end: [UInt8] = []
        /// The checksum of everything before the stored checksum, which is the last four bytes.
        var checksum: UInt32 = 0

        init(_ path: String, in fileSystem: any FileSystem) throws(FileError) {
            let file = try fileSystem.open(path, .read)
            defer { fileSystem.close(file) }
            length = try fileSystem.size(of: file)
            let trailer = max(0, length - Snapshot.trailerLength)
            _ = try fileSystem.read(
                file, at: trailer, count: Snapshot.trailerLength, into: &end)
            try fileSystem.readParts(of: file, in: 0..<max(0, length - 4)) {
                if beginning.isEmpty { beginning = $0 }
                checksum = CRC32C.checksum($0, in: 0..<$0.count, continuing: checksum)
            }
        }
    }
}

// The backup file in a data directory.
extension Backup {
    /// Copies a backup into a data directory that no member has used. Repeating this with the same backup succeeds.
    /// - Returns: The backup in the directory, which is verified and durable.
    /// - Throws: `.directoryUnusable` if the directory holds a member's data or a different backup, and the errors of
    ///   ``init(_:in:)``. Nothing is changed in these cases.
    package static func copy(
        _ path: String, of source: any FileSystem, into directory: any FileSystem
    ) throws(RaftError) -> Backup {
        let original = try Backup(path, in: source)
        try Storage.lock(directory)
        defer { Storage.unlock(directory) }
        let taken = [
            Founding.path, Storage.logDirectory, SnapshotStore.directory, ValueDirectory.name,
            DurableLocation.marker,
        ]
        let names = try attempt { () throws(FileError) in try directory.list("") }
        if let name = names.first(where: taken.contains) {
            throw RaftError(
                .directoryUnusable,
                "\(directory.location) already holds a member's data (\(name)). Nothing was changed. "
                    + "Restore into a new or empty directory")
        }
        if names.contains(Self.path) {
            guard (try? Backup(Self.path, in: directory)) == original else {
                throw RaftError(
                    .directoryUnusable,
                    "\(directory.location) already holds a different backup. Nothing was changed. "
                        + "Restore into a new or empty directory")
            }
            // If an earlier restore was killed, the file's name may be visible but not yet durable.
            try attempt { () throws(FileError) in try directory.syncDirectory("") }
            return original
        }
        return try install(as: Self.path, in: directory) { copy throws(RaftError) in
            try attempt { () throws(FileError) in
                let file = try source.open(path, .read)
                defer { source.close(file) }
                var offset = 0
                try source.readParts(of: file, in: 0..<source.size(of: file)) {
                    part throws(FileError) in
                    try directory.write(copy, at: offset, part)
                    offset += part.count
                }
            }
        }
    }

    /// Writes a snapshot as a backup file. If `directory` is a data directory, it must be locked.
    /// - Parameter nextPart: Returns the next bytes of the sessions and the state machine, or nil after the last
    ///   part.
    static func write(
        _ origin: Origin, of identity: Identity, as path: String, in directory: any FileSystem,
        nextPart: () throws(RaftError) -> [UInt8]?
    ) throws(RaftError) -> Backup {
        try install(as: path, in: directory) { file throws(RaftError) in
            var (length, checksum) = (0, UInt32(0))
            func append(_ bytes: [UInt8]) throws(RaftError) {
                try reporting { () throws(FileError) in try directory.write(file, at: length, bytes)
                }
                checksum = CRC32C.checksum(bytes, in: 0..<bytes.count, continuing: checksum)
                length += bytes.count
            }
            func append(number: some FixedWidthInteger) throws(RaftError) {
                var writer = ByteWriter()
                writer.write(number)
                try append(writer.bytes)
            }
            try append(Snapshot.head(origin, of: identity))
            while let part = try nextPart() { try append(part) }
            try append(number: UInt64(length))
            try append(number: checksum)
        }
    }

    /// Lets `fill` write a temporary file, then syncs and verifies that file and renames it to `path`.
    private static func install(
        as path: String, in directory: any FileSystem,
        _ fill: (FileHandle) throws(RaftError) -> Void
    ) throws(RaftError) -> Backup {
        let temporaryPath: String = temporaryPath(for: path)
        let file = try attempt { () throws(FileError) in try directory.replace(temporaryPath) }
        defer { directory.close(file) }
        do throws(RaftError) {
            try fill(file)
            try attempt { () throws(FileError) in try directory.sync(file) }
            let backup = try Backup(temporaryPath, in: directory)
            try attempt { () throws(FileError) in
                try directory.rename(temporaryPath, to: path)
                try directory.syncDirectory("")
            }
            return backup
        } catch {
            try? directory.remove(temporaryPath)
            throw error
        }
    }

    /// Reads the backup from which the directory's group is to be bootstrapped; nil if there is none.
    static func load(from fileSystem: any FileSystem) throws(RaftError) -> Backup? {
        let names = try reporting { () throws(FileError) in try fileSystem.list("") }
        return names.contains(path) ? try Backup(path, in: fileSystem) : nil
    }

    /// The initial snapshot metadata of a group that `members` bootstrap from this backup.
    func origin(for members: [Peer]) -> Origin {
        Origin(
            last: origin.last, time: origin.time, members: members, versions: origin.versions)
    }

    /// Converts the backup into the first snapshot of a member whose group is bootstrapped from it.
    func become(snapshotOf founding: Founding, in fileSystem: any FileSystem) throws(RaftError) {
        let end = snapshot.byteCount - Snapshot.trailerLength
        let rest = min(start + Self.partBytes, end)
        let (file, beginning) = try reporting { () throws(FileError) in
            let file = try fileSystem.open(Self.path, .read)
            var bytes: [UInt8] = []
            _ = try fileSystem.read(file, at: start, count: rest - start, into: &bytes)
            return (file, bytes)
        }
        defer { fileSystem.close(file) }
        let sessions: [UInt8]
        do throws(DecodingFailure) {
            sessions = try SessionTable.forAnotherGroup(beginning, in: founding.identity.cluster)
        } catch {
            throw RaftError(
                .undecodableEntry,
                "cannot read the backup in \(fileSystem.location): \(error). Use the release that "
                    + "wrote it, or a newer one")
        }
        var store = SnapshotStore(fileSystem: fileSystem, identity: founding.identity)
        try reporting { () throws(FileError) in
            try store.begin(founding.origin)
            try store.append(sessions)
            try fileSystem.readParts(of: file, in: rest..<end) { part throws(FileError) in
                try store.append(part)
            }
            _ = try store.finish()
        }
    }
}

extension FileSystem {
    /// Reads a range of a file in parts, and passes them to `body` in order.
    fileprivate func readParts(
        of file: FileHandle, in range: Range<Int>,
        _ body: ([UInt8]) throws(FileError) -> Void
    ) throws(FileError) {
        var offset = range.lowerBound
        while offset < range.upperBound {
            var part: [UInt8] = []
            let count = min(Backup.partBytes, range.upperBound - offset)
            guard try read(file, at: offset, count: count, into: &part) == count else {
                throw FileError("read", "beyond the end", .inputOutput)
            }
            try body(part)
            offset += count
        }
    }
}

/// Runs file operations and reports any failure as `.inputOutput`, because the files may be outside a data directory.
private func attempt<Result>(
    _ body: () throws(FileError) -> Result
) throws(RaftError) -> Result {
    do throws(FileError) { return try body() } catch {
        throw RaftError(.inputOutput, error.description)
    }
}
