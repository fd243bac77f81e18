// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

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
        let time: timespec = cposix_modified(&information)
        return Status(
            isRegular: information.fileType == cposix_regular_type,
            isDirectory: information.fileType == cposix_directory_type,
            size: Int(information.st_size),
            modified: Int64(time.tv_sec) &* 1000 &+ Int64(time.tv_nsec / 1_000_000))
    }

    /// Creates a hard link. Unlike `rename`, it fails if the new name exists.
    package static func link(_ path: String, to newPath: String) throws(SystemError) {
        try systemCall("link", "\(path) to \(newPath)") { CSwiftRaftPOSIX.link(path, newPath) }
    }
}

extension stat {
    /// One of the constants `cposix_…_type`.
    var fileType: mode_t { st_mode & cposix_type_mask }
}
