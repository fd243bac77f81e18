// SPDX-License-Identifier: Apache-2.0

/// Keeps ``GroupHealth/lostEntry`` across restarts, as the name of an empty file: `lost-entry-CLUSTER-INDEX`.
///
/// Without it, a restarted member would replace the only copy of the entries with the leader's snapshot.
struct LostEntryMarker {
    private let fileSystem: any FileSystem
    /// The file that exists, if any.
    private var name: String?

    init(in fileSystem: any FileSystem) {
        self.fileSystem = fileSystem
        name = (try? fileSystem.list(""))?.first { $0.hasPrefix("lost-entry-") }
    }

    /// A recovered cluster has another id, so the marker does not apply to it.
    func index(in cluster: ClusterID) -> LogIndex? {
        let prefix: String = "lost-entry-\(cluster)-"
        guard let name, name.hasPrefix(prefix) else { return nil }
        return UInt64(name.dropFirst(prefix.count)).map { LogIndex($0) }
    }

    /// Touches the disk only if the index has changed. After a failure, the next call tries again.
    mutating func record(_ index: LogIndex?, in cluster: ClusterID) throws(FileError) {
        let wanted: String? = index.map { "lost-entry-\(cluster)-\($0.rawValue)" }
        guard wanted != name else { return }
        if let wanted { fileSystem.close(try fileSystem.replace(wanted)) }
        if let old = exchange(&name, with: wanted) { try fileSystem.remove(old) }
        try fileSystem.syncDirectory("")
    }
}
