// SPDX-License-Identifier: Apache-2.0
internal import Glibc

extension Files {
    /// The metadata of a directory entry.
    package struct Status: Sendable {
        package let isRegular: Bool
        package let isDirectory: Bool
        package let size: Int
        /// The time of the last write, in milliseconds since the Unix epoch.
        package let modified: Int64
    }

    /// Reads the metadata of a path, without following a symbolic link at its end.
    package static func status(_ path: String) throws(SystemError) -> Status {
        var information: stat = stat()
        try systemCall("lstat", path) { lstat(path, &information) }
        let time: timespec = information.st_mtim
        return Status(
            isRegular: information.st_mode & S_IFMT == S_IFREG,
            isDirectory: information.st_mode & S_IFMT == S_IFDIR, size: Int(information.st_size),
            modified: Int64(time.tv_sec) &* 1000 &+ Int64(time.tv_nsec / 1_000_000))
    }

    /// Creates a hard link. Unlike `rename`, it fails if the new name exists.
    package static func link(_ path: String, to newPath: String) throws(SystemError) {
        try systemCall("link", "\(path) to \(newPath)") { Glibc.link(path, newPath) }
    }
}
