// SPDX-License-Identifier: Apache-2.0

/// Looks for a snapshot from which the log rebuilds the state without a damaged value file.
///
/// Rebuilding the state renames the newer snapshots to `*.damaged`, so everything that it may need is verified first.
package struct FallbackSearch: Sendable {
    package let file: UInt32
    /// The index just before the log's first entry. `end` is the last index that is committed and durable.
    let base: LogIndex
    let end: LogIndex
    let map: LogMap

    /// The maximum size of a snapshot from which the state may be rebuilt. Verifying a larger one would keep the reader
    /// thread busy for too long.
    private static var maximumBytes: Int { 1 << 30 }

    /// Finds a snapshot that does not need the damaged value file, and verifies it and the log entries after it.
    /// - Returns: The newest such snapshot, zero for the start of the log, or nil.
    func run(in fileSystem: any FileSystem, of identity: Identity, _ values: ValueDirectory)
        -> LogIndex?
    {
        guard let indexes = try? SnapshotStore.indexes(in: fileSystem) else { return nil }
        let snapshot: LogIndex? = indexes.first {
            $0 >= base && (try? isUsable($0, in: fileSystem, of: identity, values)) == true
        }
        guard let start = snapshot ?? (base == .zero ? .zero : nil) else { return nil }
        var next: LogIndex = start.next
        while next <= end {
            guard let job = map.readJob(from: next, through: end, maximumBytes: 1 << 20),
                let entries = try? WriteAheadLog.read(job, in: fileSystem, identity: identity)
            else { return nil }
            next = next + entries.count
        }
        return start
    }

    private func isUsable(
        _ index: LogIndex, in fileSystem: any FileSystem, of identity: Identity,
        _ values: ValueDirectory
    ) throws(RaftError) -> Bool {
        let path: String = SnapshotStore.path(index)
        if let manifest = try Manifest(path, in: fileSystem, values) {
            guard !manifest.files.contains(where: { $0.number == file }),
                manifest.byteCount(of: .content) <= Self.maximumBytes
            else { return false }
            for block in 0..<manifest.blockCount {
                for address in try manifest.addresses(inBlock: block).addresses {
                    _ = try values.read(address)
                }
            }
        }
        _ = try SnapshotStore.open(path, in: fileSystem, identity: identity, values: values)
        return true
    }
}
