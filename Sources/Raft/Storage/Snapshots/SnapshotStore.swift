// SPDX-License-Identifier: Apache-2.0

/// Writes, receives, reads and deletes the snapshots in a data directory.
///
/// ```
/// snapshots/0000000000001234.state    covers the entries up to 1234
/// snapshots/0000000000001234.damaged  is damaged, and is ignored
/// snapshots/next                      one that is being written
/// snapshots/incoming                  one that is being received
/// ```
/// The newest two are kept, with the log after the older one, in case the newer one is damaged. If disk space is
/// short, only the newest is kept, once it has been verified. A `.state` file may be a ``Manifest``.
struct SnapshotStore: Sendable {
    static let directory = "snapshots"
    private static let nextPath = "snapshots/next"
    private static let incomingPath = "snapshots/incoming"
    private static let kept = 2

    let fileSystem: any FileSystem
    let identity: Identity
    /// True if log shipping may still need superseded snapshots. The ``RetainedLog`` then decides when to delete them.
    var isHeld: Bool = false
    private var writing: Writing?
    private let values: ValueDirectory
    private var loans: SnapshotLoans
    private var manifests: OpenManifests = OpenManifests()

    private struct Writing {
        let file: FileHandle
        let last: LogEnd
        var length = 0
        var synced = 0
        var checksum: UInt32 = 0
        /// The file offset of the state machine's bytes; nil unless it will read them from disk, verified by `pages`.
        var stateStart: Int?
        var pages = PageChecksums()
        var uncached: (any UncachedWriter)?

        /// The number of bytes written between syncs. It is higher for writes that bypass the page cache, because they
        /// leave the disk's queue early and so delay the log's syncs less.
        var bytesPerSync: Int { (uncached == nil ? 1 : 4) * Storage.bytesPerSync }
    }

    /// Set while the snapshot that is being written is a manifest.
    private var encoder: ManifestEncoder?

    init(fileSystem: any FileSystem, identity: Identity, values: ValueDirectory? = nil) {
        self.fileSystem = fileSystem
        self.identity = identity
        self.values = values ?? ValueDirectory(fileSystem)
        loans = SnapshotLoans(in: fileSystem)
    }

    private var collector: ValueCollector { ValueCollector(fileSystem: fileSystem, values: values) }

    /// The file of a snapshot; names sort as indexes do.
    static func path(_ index: LogIndex) -> String {
        Storage.path(index.rawValue, in: directory, ending: ".state")
    }

    /// The last indexes of the stored snapshots, newest first.
    static func indexes(in fileSystem: any FileSystem) throws(FileError) -> [LogIndex] {
        try indexes(in: fileSystem, named: path)
    }

    /// The path of a snapshot that has been renamed to `*.damaged` because it is unusable.
    static func damagedPath(_ index: LogIndex) -> String {
        Storage.path(index.rawValue, in: directory, ending: ".damaged")
    }

    /// The indexes of the snapshot files whose names have the form that `path` produces, newest first.
    static func indexes(
        in fileSystem: any FileSystem, named path: (LogIndex) -> String
    ) throws(FileError) -> [LogIndex] {
        let names: [String]
        do throws(FileError) { names = try fileSystem.list(directory) } catch {
            if error.reason == .notFound { return [] }
            throw error
        }
        var indexes: [LogIndex] = []
        for name in names {
            guard let number = UInt64(name.prefix { $0 != "." }) else { continue }
            let index = LogIndex(number)
            if path(index) == "\(directory)/\(name)" { indexes.append(index) }
        }
        return indexes.sorted(by: >)
    }

    /// Renames unusable snapshots to `*.damaged`, so that they are not among the two kept. Deletes older such files.
    static func putAside(
        _ unusable: [LogIndex], in fileSystem: any FileSystem
    ) throws(FileError) {
        guard !unusable.isEmpty else { return }
        for index in try indexes(in: fileSystem, named: damagedPath) {
            try fileSystem.remove(damagedPath(index))
        }
        for index in unusable { try fileSystem.rename(path(index), to: damagedPath(index)) }
        try fileSystem.syncDirectory(directory)
    }

    /// Opens a snapshot and verifies its checksum, holding only a small part of it in memory at a time.
    /// - Parameter values: The member's value files. Without them, a manifest is refused before it is decoded.
    /// - Throws: `.logDamaged`, `.inputOutput`, and the errors of ``SavedState/init(_:_:at:of:)``.
    static func open(
        _ path: String, in fileSystem: any FileSystem, identity: Identity,
        values: ValueDirectory? = nil
    ) throws(RaftError) -> SavedState {
        let (file, size) = try reporting { () throws(FileError) in
            let file = try fileSystem.open(path, .read)
            do throws(FileError) { return (file, try fileSystem.size(of: file)) } catch {
                fileSystem.close(file)
                throw error
            }
        }
        let pages: PageChecksums?
        do throws(FileError) {
            pages = try checksums(of: file, size, in: fileSystem)
        } catch {
            fileSystem.close(file)
            throw RaftError(.inputOutput, error.description)
        }
        guard let pages, pages.count > Snapshot.trailerLength else {
            fileSystem.close(file)
            throw .damage(path, at: 0, "its checksum does not match")
        }
        let stored: StoredFile = StoredFile(file, at: path, in: fileSystem, pages)
        guard pages.isManifest, let values,
            let manifest = try Manifest(path, in: fileSystem, values)
        else { return try SavedState(stored, pages, at: path, of: identity) }
        return try SavedState(manifest, at: path, of: identity)
    }

    /// Reads a snapshot's file once, to verify it and to compute the checksums of its pages.
    /// - Returns: The checksums of all but its last four bytes; nil unless those bytes hold the checksum of the rest.
    private static func checksums(
        of file: FileHandle, _ byteCount: Int, in fileSystem: any FileSystem
    ) throws(FileError) -> PageChecksums? {
        var pages = PageChecksums()
        while pages.count < byteCount - 4 {
            let count = min(1 << 20, byteCount - 4 - pages.count)
            var bytes: [UInt8] = []
            guard try fileSystem.read(file, at: pages.count, count: count, into: &bytes) == count
            else { return nil }
            pages.add(bytes)
        }
        var (stored, expected): ([UInt8], ByteWriter) = ([], ByteWriter())
        _ = try fileSystem.read(file, at: pages.count, count: 4, into: &stored)
        expected.write(pages.whole)
        return stored == expected.bytes ? pages : nil
    }
}

// Writing this member's own snapshots.
extension SnapshotStore {
    /// Begins a snapshot, and abandons any unfinished one.
    /// - Parameter preamble: The size of the metadata before the state; nil unless the state machine reads the file.
    mutating func begin(_ origin: Origin, preamble: Int? = nil) throws(FileError) {
        abandon()
        try fileSystem.createDirectory(Self.directory)
        let file = try fileSystem.replace(Self.nextPath)
        let head = Snapshot.head(origin, of: identity)
        writing = Writing(
            file: file, last: origin.last, stateStart: preamble.map { head.count + $0 })
        // Bypass the page cache: unless the state machine reads from it, a snapshot is usually deleted unread.
        if preamble == nil, let bulk = fileSystem as? any BulkFileSystem {
            writing?.uncached = bulk.uncachedWriter(for: file)
        }
        try append(head)
    }

    /// Begins a manifest (a snapshot that refers to value files), and abandons any unfinished snapshot.
    mutating func beginManifest(_ origin: Origin) throws(FileError) {
        abandon()
        try fileSystem.createDirectory(Self.directory)
        writing = Writing(file: try fileSystem.replace(Self.nextPath), last: origin.last)
        encoder = ManifestEncoder()
        try append(ManifestEncoder.header)
        try append(Snapshot.head(origin, of: identity), marks: [])
    }

    /// Writes the next part of a manifest. `marks` says which of the bytes are value addresses or notes.
    mutating func append(_ bytes: [UInt8], marks: [UInt8]) throws(FileError) {
        if let block = encoder?.block(bytes, marks: marks) { try append(block) }
    }

    /// Appends bytes to the snapshot that is being written, and syncs the file periodically.
    mutating func append(_ bytes: [UInt8]) throws(FileError) {
        // Mutate in place. Changing the local copy below would copy all page checksums for each part.
        if writing?.stateStart != nil { writing?.pages.add(bytes) }
        guard var writing else { return }
        if let uncached = writing.uncached {
            try uncached.append(bytes)
        } else {
            try fileSystem.write(writing.file, at: writing.length, bytes)
        }
        writing.checksum = CRC32C.checksum(
            bytes, in: 0..<bytes.count, continuing: writing.checksum)
        writing.length += bytes.count
        if writing.length - writing.synced >= writing.bytesPerSync {
            try fileSystem.sync(writing.file)
            writing.synced = writing.length
        }
        self.writing = writing
    }

    /// Syncs the snapshot, and only then gives it its final name.
    /// - Returns: The snapshot, and its stored state if the state machine reads from the file; nil if none was begun.
    mutating func finish() throws(FileError) -> (Snapshot, StoredState?)? {
        let index: (bytes: [UInt8], checksum: UInt32)? = encoder?.finish()
        if let index { try append(index.bytes) }
        guard let body = writing else { return nil }
        var trailer = ByteWriter()
        trailer.write(UInt64(body.length))
        try append(trailer.bytes)
        guard let checksum = writing?.checksum, let pages = writing?.pages else { return nil }
        trailer = ByteWriter()
        trailer.write(checksum)
        try body.uncached?.finish()
        try fileSystem.write(body.file, at: body.length + 8, trailer.bytes)
        try fileSystem.sync(body.file)
        try keep(Self.nextPath, as: body.last.index)
        fileSystem.close(body.file)
        writing = nil
        loans.closeUnused()
        manifests.closeUnused()
        var snapshot = Snapshot(
            last: body.last, byteCount: body.length + Snapshot.trailerLength, checksum: checksum)
        if let index, let encoder = encoder.take() {
            snapshot = Snapshot(
                last: body.last, byteCount: encoder.contentBytes, checksum: index.checksum)
            snapshot.manifestBytes = body.length + Snapshot.trailerLength
            if (try? collector.isPreviousCostly()) == true {
                snapshot.isKeptAlone = (try? keepOnly(snapshot, isHeld: isHeld)) == true
            }
        }
        collector.run()
        guard let start = body.stateStart else { return (snapshot, nil) }
        let path = Self.path(body.last.index)
        // If the new file cannot be opened, a disk state machine does not switch to it, and keeps its current state.
        let file = try? fileSystem.open(path, .read)
        return (
            snapshot,
            file.map {
                StoredState(StoredFile($0, at: path, in: fileSystem, pages), start..<body.length)
            }
        )
    }

    /// Discards the unfinished snapshot and deletes its file.
    mutating func abandon() {
        encoder = nil
        guard let writing else { return }
        fileSystem.close(writing.file)
        self.writing = nil
        try? fileSystem.remove(Self.nextPath)
    }

    /// Renames a complete snapshot to its final name. All but the newest two are deleted, or retained for log shipping.
    private func keep(_ path: String, as index: LogIndex) throws(FileError) {
        try fileSystem.rename(path, to: Self.path(index))
        try fileSystem.syncDirectory(Self.directory)
        try fileSystem.syncDirectory("")
        for old in try Self.indexes(in: fileSystem).dropFirst(Self.kept) {
            try RetentionFiles.retire(snapshot: old, isHeld: isHeld, in: fileSystem)
        }
    }

    /// Verifies the file of a snapshot.
    /// - Throws: `.logDamaged` if the file is damaged, `.inputOutput`.
    func verify(_ snapshot: Snapshot) throws(RaftError) {
        let path = Self.path(snapshot.last.index)
        let found = try Self.open(path, in: fileSystem, identity: identity, values: values)
        guard found.snapshot == snapshot else {
            throw .damage(path, at: 0, "its checksum does not match")
        }
    }

    /// Verifies the newest snapshot, and then deletes all older ones.
    /// - Returns: False if nothing was deleted, because one of its values needs a repair.
    /// - Throws: `.logDamaged` if its file is damaged, `.inputOutput`.
    @discardableResult
    func keepOnly(_ newest: Snapshot, isHeld: Bool = false) throws(RaftError) -> Bool {
        if newest.manifestBytes == nil {
            try verifyChecksum(of: newest)
        } else {
            try verify(newest)
            let check: ReplacementCheck = ReplacementCheck(fileSystem: fileSystem, values: values)
            guard try check.hasIntactValues(newest.last.index) else { return false }
        }
        try reporting { () throws(FileError) in
            try Self.removeAll(before: newest.last.index, isHeld: isHeld, in: fileSystem)
        }
        collector.run()
        return true
    }

    private func verifyChecksum(of newest: Snapshot) throws(RaftError) {
        let path = Self.path(newest.last.index)
        let checksum = try reporting { () throws(FileError) in
            let file = try fileSystem.open(path, .read)
            defer { fileSystem.close(file) }
            guard try fileSystem.size(of: file) == newest.byteCount else { return UInt32?.none }
            return try Self.checksums(of: file, newest.byteCount, in: fileSystem)?.whole
        }
        guard checksum == newest.checksum else {
            throw .damage(path, at: 0, "its checksum does not match")
        }
    }

    /// Deletes all snapshots before `newest`, which the caller has verified. `isHeld` retains them for log shipping.
    static func removeAll(
        before newest: LogIndex, isHeld: Bool = false, in fileSystem: any FileSystem
    ) throws(FileError) {
        for index in try indexes(in: fileSystem) where index < newest {
            try RetentionFiles.retire(snapshot: index, isHeld: isHeld, in: fileSystem)
        }
    }

    /// Deletes the partial snapshots that an earlier incarnation has left.
    static func removeUnfinished(in fileSystem: any FileSystem) {
        for path in [nextPath, incomingPath] { try? fileSystem.remove(path) }
    }
}

// Transfers to clients, and to and from other members.
extension SnapshotStore {
    /// Reads a part of a snapshot for a client: see ``SnapshotLoans/lend(_:from:count:)``.
    mutating func lend(
        _ index: LogIndex, from offset: Int, count: Int
    ) throws(RaftError) -> [UInt8] {
        manifests.awaitsRepair = false
        if !loans.contains(index),
            let bytes = try manifests.read(
                index, from: offset, count: count, isForClient: true, in: fileSystem, values)
        {
            return bytes
        }
        return try loans.lend(index, from: offset, count: count)
    }

    /// Reads a part of a snapshot for another member.
    /// - Parameter verifiesAll: False if the caller has its own checksum, so partly read values are not verified.
    mutating func read(_ snapshot: Snapshot, from offset: Int, count: Int, verifiesAll: Bool = true)
        throws -> [UInt8]
    {
        manifests.awaitsRepair = false
        // Try to read a manifest even if `snapshot` was a plain file: a manifest may have replaced it since.
        if values.options != nil || snapshot.manifestBytes != nil,
            let bytes = try manifests.read(
                snapshot.last.index, from: offset, count: count, verifiesAll: verifiesAll,
                in: fileSystem, values)
        {
            return bytes
        }
        let file = try fileSystem.open(Self.path(snapshot.last.index), .read)
        defer { fileSystem.close(file) }
        var bytes: [UInt8] = []
        _ = try fileSystem.read(file, at: offset, count: count, into: &bytes)
        return bytes
    }

    /// Whether the last read of a snapshot has failed on a damaged value that is being repaired.
    var awaitsRepair: Bool { manifests.awaitsRepair }

    /// Closes a manifest whose transfer was cancelled, and deletes the value files that only that transfer needed.
    mutating func close(_ index: LogIndex) {
        if manifests.close(index) { collector.run() }
    }

    /// Writes a part of a snapshot that another member sends.
    func receive(_ bytes: [UInt8], at offset: Int) throws(FileError) {
        try fileSystem.createDirectory(Self.directory)
        let file =
            offset == 0
            ? try fileSystem.replace(Self.incomingPath)
            : try fileSystem.open(Self.incomingPath, .update)
        defer { fileSystem.close(file) }
        do throws(FileError) { try fileSystem.write(file, at: offset, bytes) } catch {
            // The transfer will start over, so the partial file must not use up the remaining disk space.
            try? fileSystem.remove(Self.incomingPath)
            throw error
        }
    }

    /// Verifies a completely received snapshot, and stores it as one of this member's snapshots.
    /// - Throws: `.logDamaged` if the file is not the snapshot that was sent.
    func adopt(_ snapshot: Snapshot) throws(RaftError) {
        let state = try Self.open(Self.incomingPath, in: fileSystem, identity: identity)
        guard state.snapshot == snapshot else {
            throw .damage(
                Self.incomingPath, at: 0, "it is not the snapshot that the leader announced")
        }
        try reporting { () throws(FileError) in
            let file = try fileSystem.open(Self.incomingPath, .update)
            defer { fileSystem.close(file) }
            try fileSystem.sync(file)
            try keep(Self.incomingPath, as: snapshot.last.index)
        }
    }
}
