// SPDX-License-Identifier: Apache-2.0

/// The files that exist only because of ``LogHold``s. Recovery reads none of them.
///
/// ```
/// wal/holds                        the holds, see ``HoldsFile``
/// wal/0000000000000001.kept        a segment that has been compacted
/// wal/0000000000000001.index       where its entries are, see ``RetainedSegment``
/// snapshots/0000000000001234.kept  a snapshot that newer ones have replaced
/// ```
enum RetentionFiles {
    static let holdsName: String = "holds"
    static let holdsPath: String = "\(Storage.logDirectory)/\(holdsName)"
    private static let version: UInt32 = 1

    static func segmentPath(_ number: UInt64) -> String {
        Storage.path(number, in: Storage.logDirectory, ending: ".kept")
    }

    static func indexPath(_ number: UInt64) -> String {
        Storage.path(number, in: Storage.logDirectory, ending: ".index")
    }

    static func snapshotPath(_ index: LogIndex) -> String {
        Storage.path(index.rawValue, in: SnapshotStore.directory, ending: ".kept")
    }

    /// The numbers of the segments that have a file of one kind, in ascending order.
    static func numbers(among names: [String], of path: (UInt64) -> String) -> [UInt64] {
        names.compactMap { name in
            UInt64(name.prefix { $0 != "." }).flatMap {
                path($0) == "\(Storage.logDirectory)/\(name)" ? $0 : nil
            }
        }.sorted()
    }

    /// The retained snapshots, the newest first.
    static func snapshots(in fileSystem: any FileSystem) throws(FileError) -> [LogIndex] {
        try SnapshotStore.indexes(in: fileSystem, named: snapshotPath)
    }

    /// The file of a snapshot, which may be a retained one.
    static func path(ofSnapshot index: LogIndex, in fileSystem: any FileSystem) -> String {
        (try? snapshots(in: fileSystem))?.contains(index) == true
            ? snapshotPath(index) : SnapshotStore.path(index)
    }

    /// Removes a snapshot from those that the member may load at startup. If a log hold needs it (`isHeld`), its file
    /// is renamed instead of deleted.
    static func retire(snapshot index: LogIndex, isHeld: Bool, in fileSystem: any FileSystem)
        throws(FileError)
    {
        let path: String = SnapshotStore.path(index)
        if isHeld, (try? fileSystem.rename(path, to: snapshotPath(index))) != nil { return }
        try fileSystem.remove(path)
    }

    /// Deletes all retained data, for a member that needs the space to start or to be repaired.
    ///
    /// ``RetainedLog`` reports the loss later.
    static func removeData(in fileSystem: any FileSystem) {
        let names: [String] = (try? fileSystem.list(Storage.logDirectory)) ?? []
        let paths: [String] =
            numbers(among: names, of: segmentPath).map(segmentPath)
            + ((try? snapshots(in: fileSystem)) ?? []).map(snapshotPath)
        for path in paths { try? fileSystem.remove(path) }
    }

    static func size(of path: String, in fileSystem: any FileSystem) throws(FileError) -> Int {
        let file: FileHandle = try fileSystem.open(path, .read)
        defer { fileSystem.close(file) }
        return try fileSystem.size(of: file)
    }

    /// Writes and syncs a file: the format version in 4 bytes, the body, and the CRC32C of both.
    static func write(
        _ path: String, in fileSystem: any FileSystem, body: (inout ByteWriter) -> Void
    ) throws(FileError) {
        var writer: ByteWriter = ByteWriter()
        writer.write(version)
        body(&writer)
        writer.write(CRC32C.checksum(writer.bytes, in: writer.bytes.indices))
        let file: FileHandle = try fileSystem.replace(path)
        defer { fileSystem.close(file) }
        try fileSystem.write(file, at: 0, writer.bytes)
        try fileSystem.sync(file)
    }

    /// Reads a holds file or a segment's index file, and verifies its checksum.
    /// - Returns: The body; nil if the file is missing, damaged or of another format.
    static func read(_ path: String, in fileSystem: any FileSystem) throws(FileError) -> ByteReader?
    {
        var bytes: [UInt8] = []
        do throws(FileError) {
            let file: FileHandle = try fileSystem.open(path, .read)
            defer { fileSystem.close(file) }
            let size: Int = min(try fileSystem.size(of: file), 64 << 20)
            _ = try fileSystem.read(file, at: 0, count: size, into: &bytes)
        } catch {
            guard error.reason == .notFound else { throw error }
        }
        guard bytes.count >= 8 else { return nil }
        var body: ByteReader = ByteReader(bytes, in: 0..<bytes.count - 4)
        var trailer: ByteReader = ByteReader(bytes, in: body.end..<bytes.count)
        guard (try? trailer.read(UInt32.self)) == CRC32C.checksum(bytes, in: 0..<body.end),
            (try? body.read(UInt32.self)) == version
        else { return nil }
        return body
    }
}

/// The contents of `wal/holds`.
///
/// The body has the deleted index (8 bytes). For each hold, it then has the index (8), whether the hold needs the state
/// (1), the length of the name (4), and the name.
///
/// An outdated file is safe, because it only retains more. So the file is not written each time that a hold advances.
struct HoldsFile: Equatable, Sendable {
    var holds: [LogHold] = []
    /// The last log entry that the member has deleted. See ``LogRetentionStatus/deletedIndex``.
    var deletedIndex: LogIndex = .zero

    var active: [LogHold] { holds.filter { $0.index >= deletedIndex } }

    static func read(from fileSystem: any FileSystem) throws(FileError) -> HoldsFile? {
        guard var reader = try RetentionFiles.read(RetentionFiles.holdsPath, in: fileSystem) else {
            return nil
        }
        do throws(DecodingFailure) {
            var file: HoldsFile = HoldsFile(deletedIndex: LogIndex(try reader.read()))
            while reader.remaining > 0 {
                let (index, needsState): (UInt64, Bool) = (
                    try reader.read(), try Bool(from: &reader)
                )
                let name: String = String(decoding: try reader.readCounted(), as: UTF8.self)
                file.holds.append(LogHold(name, after: LogIndex(index), needsState: needsState))
            }
            return file
        } catch {
            return nil
        }
    }

    /// Writes `wal/holds` atomically, or removes that file if there are no log holds.
    func store(in fileSystem: any FileSystem) throws(FileError) {
        let (path, next): (String, String) = (
            RetentionFiles.holdsPath, RetentionFiles.holdsPath + ".next"
        )
        if holds.isEmpty {
            do throws(FileError) { try fileSystem.remove(path) } catch {
                guard error.reason == .notFound else { throw error }
            }
        } else {
            try RetentionFiles.write(next, in: fileSystem) { writer in
                writer.write(deletedIndex.rawValue)
                for hold in holds {
                    writer.write(hold.index.rawValue)
                    hold.needsState.write(to: &writer)
                    writer.write(counted: Array(hold.name.utf8))
                }
            }
            try fileSystem.rename(next, to: path)
        }
        try fileSystem.syncDirectory(Storage.logDirectory)
    }
}
