// SPDX-License-Identifier: Apache-2.0

/// Deletes the value files that no snapshot on disk names and that nothing else needs.
struct ValueCollector {
    let fileSystem: any FileSystem
    let values: ValueDirectory

    /// Deletes the unneeded value files. It deletes nothing if a snapshot cannot be read, because that snapshot may
    /// name any file. The next call tries again.
    func run() {
        guard values.exists, let named = try? namedFiles() else { return }
        try? values.removeAll(except: named)
    }

    private func namedFiles() throws -> Set<UInt32> {
        var paths: [String] = try SnapshotStore.indexes(in: fileSystem).map(SnapshotStore.path)
        if paths.isEmpty {
            // Keep the value files of damaged snapshots: until a peer has repaired the member, they may be all that is
            // left of the data.
            paths = try SnapshotStore.indexes(in: fileSystem, named: SnapshotStore.damagedPath)
                .map(SnapshotStore.damagedPath)
        }
        var named: Set<UInt32> = []
        for path in paths {
            if let manifest = try Manifest(path, in: fileSystem, values) {
                named.formUnion(manifest.files.map(\.number))
            } else {
                try checkHoldsItsValues(path)
            }
        }
        // Ignore a snapshot retained for log shipping if it cannot be read. It is useless, and must not keep the member
        // from freeing space.
        for path in try RetentionFiles.snapshots(in: fileSystem).map(RetentionFiles.snapshotPath) {
            let files: [Manifest.File]? = try? Manifest(path, in: fileSystem, values)?.files
            named.formUnion(files?.map(\.number) ?? [])
        }
        return named
    }

    /// Throws unless a snapshot file has format 2, which contains its values instead of referring to value files. A
    /// file with a later format or a damaged header may refer to value files, which must then not be deleted.
    private func checkHoldsItsValues(_ path: String) throws {
        let file: FileHandle = try fileSystem.open(path, .read)
        defer { fileSystem.close(file) }
        var header: [UInt8] = []
        _ = try fileSystem.read(file, at: 0, count: Manifest.headerLength + 8, into: &header)
        var reader: ByteReader = ByteReader(header)
        // The format versions of a plain snapshot (2) and a manifest (3) differ in one bit, but only a manifest repeats
        // the magic number.
        guard try reader.read(UInt64.self) == Snapshot.magic,
            try reader.read(UInt32.self) == Snapshot.version,
            try reader.read(UInt64.self) != Snapshot.magic
        else { throw RaftError.damage(path, at: 0, "its format is unknown") }
    }

    /// Whether the previous snapshot takes much disk space of its own: more than a tenth as many bytes as the newest
    /// snapshot, which must be a manifest, keeps on disk.
    ///
    /// Keeping the previous one then costs more than it is worth. Both share most value files, so it only protects
    /// against damage to the files that they do not share.
    func isPreviousCostly() throws -> Bool {
        let paths: [String] = try SnapshotStore.indexes(in: fileSystem).map(SnapshotStore.path)
        guard paths.count > 1, let newest = try Manifest(paths[0], in: fileSystem, values) else {
            return false
        }
        let shared: Set<UInt32> = Set(newest.files.map(\.number))
        var bytes: Int = 0
        if let previous = try Manifest(paths[1], in: fileSystem, values) {
            for file in previous.files where !shared.contains(file.number) { bytes += file.size }
        } else {
            let file: FileHandle = try fileSystem.open(paths[1], .read)
            defer { fileSystem.close(file) }
            bytes = try fileSystem.size(of: file)
        }
        let tolerated: Int = 2 * (values.options?.fileBytes.lowerBound ?? 0)
        return bytes > max(tolerated, newest.files.reduce(0) { $0 + $1.size } / 10)
    }
}
