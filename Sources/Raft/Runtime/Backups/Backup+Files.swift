// SPDX-License-Identifier: Apache-2.0

extension Backup {
    /// Reads a whole backup file and verifies its checksum.
    ///
    /// This initializer blocks. It reads the file in parts, so the file may be larger than memory.
    /// - Parameter path: The path of the file.
    /// - Throws: `.logDamaged` if the file is damaged or is not a backup, `.invalidConfiguration`
    ///   if this release cannot read its format, or `.inputOutput`.
    public init(file path: String) throws(RaftError) {
        let path = try FilePath(path)
        try self.init(path.name, in: POSIXFileSystem(directory: path.directory))
    }

    /// Verifies a backup file and copies it into a new data directory.
    ///
    /// Restore the same file for every initial member of the new cluster, and then start the
    /// members as usual. This method blocks. You can repeat it until the member first starts.
    /// - Parameters:
    ///   - path: The path of the backup file.
    ///   - fileSystem: A data directory that no member has used.
    /// - Throws: `.directoryUnusable` if the directory holds a member's data or another backup,
    ///   `.directoryLocked`, or an error of ``init(file:)``. The directory's data is then unchanged.
    /// - Returns: A description of the backup.
    @discardableResult
    public static func restore(
        file path: String, into fileSystem: any FileSystem
    ) throws(RaftError) -> Backup {
        let path = try FilePath(path)
        return try copy(path.name, of: POSIXFileSystem(directory: path.directory), into: fileSystem)
    }
}

/// The path of a file, split into its directory and its name.
struct FilePath {
    let directory: String
    let name: String

    init(_ path: String) throws(RaftError) {
        let slash = path.lastIndex(of: "/")
        name = slash.map { String(path[path.index(after: $0)...]) } ?? path
        guard !name.isEmpty else {
            throw RaftError(.invalidConfiguration, "\"\(path)\" is not a file name")
        }
        directory = slash.map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? "."
    }
}
