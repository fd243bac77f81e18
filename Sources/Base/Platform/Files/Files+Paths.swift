// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

extension Files {
    /// Gives a file another name; what had that name before is replaced, atomically.
    ///
    /// Durable only after `syncDirectory` of the directories.
    public static func rename(_ path: String, to newPath: String) throws(SystemError) {
        try systemCall("rename", "\(path) to \(newPath)") { CSwiftRaftPOSIX.rename(path, newPath) }
    }

    /// Removes a file's name.
    public static func unlink(_ path: String) throws(SystemError) {
        try systemCall("unlink", path) { CSwiftRaftPOSIX.unlink(path) }
    }

    /// Removes an empty directory.
    public static func removeDirectory(_ path: String) throws(SystemError) {
        try systemCall("rmdir", path) { rmdir(path) }
    }

    /// Creates a directory (mode 0750); one that is there already is fine.
    /// - Parameters:
    ///   - path: of the new directory.
    ///   - intermediates: true to create missing ones above it too, as `mkdir -p`.
    public static func makeDirectory(
        _ path: String, intermediates: Bool = false
    ) throws(SystemError) {
        guard mkdir(path, 0o750) != 0 else { return }
        let code = lastErrno
        if code == EEXIST {
            if isDirectory(path) { return }
            throw SystemError(call: "mkdir", errno: ENOTDIR, subject: path)
        }
        guard code == ENOENT, intermediates, let parent = parent(of: path), parent != path else {
            throw SystemError(call: "mkdir", errno: code, subject: path)
        }
        try makeDirectory(parent, intermediates: true)
        try makeDirectory(path, intermediates: false)
    }

    /// Creates a directory and missing ones above it, and makes the whole path durable.
    ///
    /// Directories that exist are synced too, up to the mount point: whoever created them may not have synced them.
    public static func makeDurableDirectory(_ path: String) throws(SystemError) {
        try makeDirectory(path, intermediates: true)
        var (directory, current, above) = (path, stat(), stat())
        try systemCall("stat", path) { stat(path, &current) }
        while stat(directory + "/..", &above) == 0, above.st_dev == current.st_dev,
            above.st_ino != current.st_ino
        {
            (directory, current) = (directory + "/..", above)
            do throws(SystemError) { try syncDirectory(directory) } catch {
                // A directory that this process may not read, or on a file system without syncs.
                guard error.isPermissionDenied || error.errno == EINVAL else { throw error }
            }
        }
    }

    /// Whether the path still leads to the open file.
    public static func isNamed(_ fd: FileDescriptor, _ path: String) -> Bool {
        var (open, named) = (stat(), stat())
        return fstat(fd.rawValue, &open) == 0 && stat(path, &named) == 0
            && (open.st_dev, open.st_ino) == (named.st_dev, named.st_ino)
    }

    /// The names in a directory, sorted by their bytes, without `.` and `..`.
    public static func list(_ directory: String) throws(SystemError) -> [String] {
        guard let stream = opendir(directory) else {
            throw SystemError(call: "opendir", errno: lastErrno, subject: directory)
        }
        defer { closedir(stream) }
        var names: [String] = []
        while true {
            lastErrno = 0
            guard let entry = readdir(stream) else {
                guard lastErrno == 0 else {
                    throw SystemError(call: "readdir", errno: lastErrno, subject: directory)
                }
                break
            }
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name != "." && name != ".." { names.append(name) }
        }
        return names.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }

    /// Makes the names in a directory durable: those created, renamed and removed.
    public static func syncDirectory(_ path: String) throws(SystemError) {
        let fd = try open(path, .directory)
        defer { fd.close() }
        try fsync(fd)
    }

    /// How many bytes a path's file system has, and has free for processes without privileges.
    ///
    /// Of a path that does not exist yet, that of the nearest directory above it.
    public static func space(
        at path: String
    ) throws(SystemError) -> (capacity: Int, freeBytes: Int) {
        var information = statvfs()
        do throws(SystemError) {
            try systemCall("statvfs", path) { statvfs(path, &information) }
        } catch {
            guard error.isNotFound, path != "." else { throw error }
            return try space(at: parent(of: path) ?? ".")
        }
        let blockBytes = Int(information.f_frsize)
        return (Int(information.f_blocks) * blockBytes, Int(information.f_bavail) * blockBytes)
    }

    /// Whether something of that name is there; false also where it may not be looked at.
    public static func exists(_ path: String) -> Bool {
        access(path, F_OK) == 0
    }

    /// Whether the path leads to a directory.
    public static func isDirectory(_ path: String) -> Bool {
        var information = stat()
        return stat(path, &information) == 0 && information.fileType == cposix_directory_type
    }

    /// Whether the path leads to a file, and not to a device, say.
    public static func isRegular(_ path: String) -> Bool {
        var information = stat()
        return stat(path, &information) == 0 && information.fileType == cposix_regular_type
    }

    /// How many bytes this process may still write to the file system that holds the path.
    public static func freeSpace(_ path: String) throws(SystemError) -> Int {
        var information = statvfs()
        try systemCall("statvfs", path) { statvfs(path, &information) }
        let (bytes, overflow) = UInt64(information.f_bavail)
            .multipliedReportingOverflow(by: UInt64(information.f_frsize))
        return overflow ? Int.max : Int(clamping: bytes)
    }

    /// What a file of a line holds, at most 64 KiB, but for the end of that line.
    public static func readSecret(_ path: String) throws(SystemError) -> [UInt8] {
        var bytes = try readAll(path, limit: 64 << 10)
        while let last = bytes.last, last == UInt8(ascii: "\n") || last == UInt8(ascii: "\r") {
            bytes.removeLast()
        }
        return bytes
    }

    /// The whole file, of at most `limit` bytes; a longer one throws `EFBIG`.
    public static func readAll(_ path: String, limit: Int) throws(SystemError) -> [UInt8] {
        let fd = try open(path)
        defer { fd.close() }
        var bytes: [UInt8] = []
        while true {
            // Files of /proc have no size; so read until nothing comes.
            let part = try pread(fd, count: 65536, at: bytes.count)
            bytes += part
            guard bytes.count <= limit else {
                throw SystemError(call: "read", errno: EFBIG, subject: path)
            }
            if part.isEmpty { return bytes }
        }
    }

    /// Where a symbolic link leads.
    public static func readLink(_ path: String) throws(SystemError) -> String {
        var buffer = [CChar](repeating: 0, count: 4096)
        let count = try systemCall("readlink", path) { readlink(path, &buffer, buffer.count) }
        return String(decoding: buffer.prefix(count).map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    static func parent(of path: String) -> String? {
        let trimmed = path.reversed().drop { $0 == "/" }
        guard let slash = trimmed.firstIndex(of: "/") else { return nil }
        let above = String(trimmed[slash...].reversed())
        return above.allSatisfy { $0 == "/" } ? "/" : String(above.dropLast())
    }
}
