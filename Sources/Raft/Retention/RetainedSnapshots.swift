// SPDX-License-Identifier: Apache-2.0

/// Tracks a member's snapshots, and the disk space of those that it keeps only for ``LogHold``s.
struct RetainedSnapshots: Sendable {
    /// The retained snapshots, oldest first. A manifest's size includes the value files that the newest snapshot does
    /// not use.
    private(set) var all: [(index: LogIndex, byteCount: Int)] = []
    private var current: [LogIndex] = []
    private let fileSystem: any FileSystem
    private let values: ValueDirectory

    init(in fileSystem: any FileSystem, _ values: ValueDirectory) {
        (self.fileSystem, self.values) = (fileSystem, values)
    }

    var byteCount: Int { all.reduce(0) { $0 + $1.byteCount } }

    /// The newest snapshot in a range of indexes, whether the member uses it itself or only retains it for a
    /// ``LogHold``.
    func newest(in range: ClosedRange<LogIndex>) -> LogIndex? {
        (current + all.map(\.index)).filter(range.contains).max()
    }

    mutating func refresh() throws(FileError) {
        let retained: [LogIndex] = try RetentionFiles.snapshots(in: fileSystem).reversed()
        let loadable: [LogIndex] = try SnapshotStore.indexes(in: fileSystem)
        guard retained != all.map(\.index) || loadable != current else { return }
        let newest: [Manifest.File] =
            retained.isEmpty ? [] : loadable.first.map { files(of: SnapshotStore.path($0)) } ?? []
        let shared: Set<UInt32> = Set(newest.map(\.number))
        var measured: [(index: LogIndex, byteCount: Int)] = []
        for index in retained {
            let path: String = RetentionFiles.snapshotPath(index)
            let valueBytes: Int = files(of: path).reduce(0) {
                $0 + (shared.contains($1.number) ? 0 : $1.size)
            }
            measured.append((index, try RetentionFiles.size(of: path, in: fileSystem) + valueBytes))
        }
        (all, current) = (measured, loadable)
    }

    mutating func remove(where isUnwanted: (LogIndex) -> Bool) {
        let unwanted: [LogIndex] = all.map(\.index).filter(isUnwanted)
        guard !unwanted.isEmpty else { return }
        for index in unwanted { try? fileSystem.remove(RetentionFiles.snapshotPath(index)) }
        all.removeAll { unwanted.contains($0.index) }
        ValueCollector(fileSystem: fileSystem, values: values).run()
    }

    private func files(of path: String) -> [Manifest.File] {
        (try? Manifest(path, in: fileSystem, values, pinsFiles: false))?.files ?? []
    }
}
