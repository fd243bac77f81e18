// SPDX-License-Identifier: Apache-2.0

/// A verified backup file: a snapshot of one cluster, from which you can bootstrap a new cluster.
///
/// ```swift
/// try await node.backup(to: "monday.backup")
/// try Backup.restore(file: "monday.backup", into: POSIXFileSystem(directory: "new-data"))
/// ```
/// The value describes the file and does not hold its data. See <doc:BackupAndRecovery>.
public struct Backup: Hashable, Sendable, CustomStringConvertible {
    // The file is an unchanged snapshot file. A new data directory holds it under the name `path`.

    /// The cluster from which the backup was taken.
    public let cluster: ClusterID
    /// The index of the last entry that the backup covers.
    public var index: LogIndex { origin.last.index }
    /// The term of that entry.
    public var term: Term { origin.last.term }
    /// The cluster time of that entry.
    public var time: ClusterTime { origin.time }
    /// The members of the cluster at that entry. A restored cluster has its own members.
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
    /// Where in the file the state begins.
    private let start: Int

    /// The file in a member's directory.
    package static let path = "backup"
    private static let temporaryPath = "backup.tmp"
    /// How much of it is in memory at a time; more than what stands before the clients' sessions.
    fileprivate static let partBytes = 4 << 20

    /// Reads a backup, all of it, to see that it is as it was written.
    /// - Throws: `.logDamaged` if it is not, `.invalidConfiguration` if another version wrote it, `.inputOutput`.
    /// - Complexity: O(length); in parts, so that its length is no matter for memory.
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

    /// What was seen of a file by reading all of it.
    private struct Reading {
        let length: Int
        var beginning: [UInt8] = []
        /// As long as a trailer, if the file is.
        var end: [UInt8] = []
        /// That of all that stands before the one at the end.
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

// In a member's directory.
extension Backup {
    /// Puts a backup into a directory that no member has used. Doing so again with the same backup succeeds too.
    /// - Returns: What is there now, whole and durable.
    /// - Throws: `.directoryUnusable` if there is a member's data, and what ``init(_:in:)`` does; nothing is changed then.
    package static func copy(
        _ path: String, of source: any FileSystem, into directory: any FileSystem
    ) throws(RaftError) -> Backup {
        let original = try Backup(path, in: source)
        try Storage.lock(directory)
        defer { Storage.unlock(directory) }
        let taken = [
            Founding.path, Storage.logDirectory, SnapshotStore.directory, ValueDirectory.name,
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
            // After a kill, its name may be visible and not yet durable.
            try attempt { () throws(FileError) in try directory.syncDirectory("") }
            return original
        }
        return try install(in: directory) { copy throws(RaftError) in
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

    /// Writes a state as the backup of a locked directory.
    /// - Parameter nextPart: Gives the next bytes of the sessions and the state machine; nil after the last.
    static func write(
        _ origin: Origin, of identity: Identity, in directory: any FileSystem,
        nextPart: () throws(RaftError) -> [UInt8]?
    ) throws(RaftError) {
        _ = try install(in: directory) { file throws(RaftError) in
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

    /// Has a temporary file filled, and makes it the directory's backup once it is durable and verified.
    private static func install(
        in directory: any FileSystem, _ fill: (FileHandle) throws(RaftError) -> Void
    ) throws(RaftError) -> Backup {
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

    /// Reads what a directory says its group is to be founded with; nil if that is nothing.
    static func load(from fileSystem: any FileSystem) throws(RaftError) -> Backup? {
        let names = try reporting { () throws(FileError) in try fileSystem.list("") }
        return names.contains(path) ? try Backup(path, in: fileSystem) : nil
    }

    /// What a group begins with that is founded with this state.
    func origin(for members: [Peer]) -> Origin {
        Origin(
            last: origin.last, time: origin.time, members: members, versions: origin.versions)
    }

    /// Makes it the first snapshot of a member whose group is founded with it.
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
    /// Hands over a range of a file, one part after the other.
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

/// Runs file operations that need not have to do with a member's directory.
private func attempt<Result>(
    _ body: () throws(FileError) -> Result
) throws(RaftError) -> Result {
    do throws(FileError) { return try body() } catch {
        throw RaftError(.inputOutput, error.description)
    }
}
