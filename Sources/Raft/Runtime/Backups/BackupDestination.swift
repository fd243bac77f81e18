// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Keeps backups out of data directories, where a member could delete them or take them for its own files.
///
/// Directories are compared by identity, so symbolic links, `..` and bind mounts make no difference.
enum BackupDestination {
    /// The kernel's limit for a chain of symbolic links.
    private static let maximumLinks: Int = 40

    /// Checks that a backup's path, and every symbolic link that it leads to, is outside all data directories.
    /// - Throws: `.invalidConfiguration` if the path is in this data directory, or in that of another member.
    static func check(_ path: String, isOutside data: String) throws(RaftError) {
        // Check the data directory's subdirectories too, because one may be a link to another disk.
        let names: [String] = ["."] + ((try? Files.list(data)) ?? [])
        let owned: [String] = names.map { "\(data)/\($0)" }.filter(Files.isDirectory)
        var target: String = path
        for _ in 0..<maximumLinks {
            let directory: String = try FilePath(target).directory
            if isInside(directory, owned) {
                throw RaftError(
                    .invalidConfiguration,
                    "cannot write a backup to \(path): it is inside a member's data directory; choose a path outside it"
                )
            }
            guard let link = try? Files.readLink(target) else { return }
            target = link.hasPrefix("/") ? link : "\(directory)/\(link)"
        }
    }

    private static func isInside(_ start: String, _ owned: [String]) -> Bool {
        var directory: String = start
        while let open = try? Files.open(directory + "/.") {
            defer { open.close() }
            if owned.contains(where: { Files.isNamed(open, $0) }) || holdsMember(directory) {
                return true
            }
            directory += "/.."
            // Stop at the root directory, which is its own parent.
            if Files.isNamed(open, directory) { break }
        }
        return false
    }

    private static func holdsMember(_ directory: String) -> Bool {
        [Storage.lockPath, Storage.logDirectory].allSatisfy { Files.exists("\(directory)/\($0)") }
    }
}
