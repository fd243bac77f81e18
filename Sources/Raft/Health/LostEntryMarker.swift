// SPDX-License-Identifier: Apache-2.0

/// Remembers across restarts that the leader lacks a committed entry of this member (``GroupHealth/lostEntry``), in the
/// name of an empty file: `lost-entry-CLUSTER-INDEX`.
///
/// Without it, a restarted member would replace the only copy of the entries with the leader's snapshot.
struct LostEntryMarker {
    private let fileSystem: any FileSystem
    /// The name of the `lost-entry-` marker file, if one exists.
    private var name: String?

    init(in fileSystem: any FileSystem) {
        self.fileSystem = fileSystem
        name = (try? fileSystem.list(""))?.first { $0.hasPrefix("lost-entry-") }
    }

    /// Returns the index of the lost entry in the marker file's name; nil if there is no marker for this cluster. After
    /// a disaster recovery the cluster has another id, so the old marker does not apply.
    func index(in cluster: ClusterID) -> LogIndex? {
        let prefix: String = "lost-entry-\(cluster)-"
        guard let name, name.hasPrefix(prefix) else { return nil }
        return UInt64(name.dropFirst(prefix.count)).map { LogIndex($0) }
    }

    /// Creates, replaces or removes the marker file for a lost entry. It touches the disk only if the index has
    /// changed. After a failure, the next call tries again.
    mutating func record(_ index: LogIndex?, in cluster: ClusterID) throws(FileError) {
        let wanted: String? = index.map { "lost-entry-\(cluster)-\($0.rawValue)" }
        guard wanted != name else { return }
        if let wanted { fileSystem.close(try fileSystem.replace(wanted)) }
        if let old = exchange(&name, with: wanted) { try fileSystem.remove(old) }
        try fileSystem.syncDirectory("")
    }
}
