// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftPOSIX

/// Operations on a directory with everything in it. They follow no symbolic link below the directory.
package enum FileTree {
    /// Creates a private directory in `$TMPDIR` or `/tmp`.
    package static func makeTemporary() throws(SystemError) -> String {
        let pattern: String = (Process.environment["TMPDIR"] ?? "/tmp") + "/swift-raft-XXXXXX"
        var name: [CChar] = Array(pattern.utf8CString)
        guard mkdtemp(&name) != nil else {
            throw SystemError(call: "mkdtemp", errno: lastErrno, subject: pattern)
        }
        return String(
            decoding: name.dropLast().map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
    }

    /// Removes the contents. The directory itself stays, because it may be a mount point.
    package static func empty(_ directory: String) throws(SystemError) {
        for (name, type) in try contents(directory).reversed() {
            if type == cposix_directory_type {
                try Files.removeDirectory(directory + name)
            } else {
                try Files.unlink(directory + name)
            }
        }
    }

    /// Removes as much of a temporary directory as possible.
    package static func discard(_ directory: String) {
        try? empty(directory)
        try? Files.removeDirectory(directory)
    }

    /// Makes all contents durable. No file may be in use, because closing one releases the process's POSIX locks on it.
    package static func sync(_ directory: String) throws(SystemError) {
        for (name, type) in try contents(directory)
        where type == cposix_regular_type || type == cposix_directory_type {
            let file: FileDescriptor = try Files.open(directory + name)
            defer { file.close() }
            try Files.fsync(file)
        }
        try Files.syncDirectory(directory)
    }

    /// Copies files and directories into an existing directory.
    package static func copy(_ directory: String, to destination: String) throws(SystemError) {
        for (name, type) in try contents(directory) {
            if type == cposix_directory_type { try Files.makeDurableDirectory(destination + name) }
            guard type == cposix_regular_type else { continue }
            let file: FileDescriptor = try Files.open(destination + name, [.write, .create])
            defer { file.close() }
            let source: FileDescriptor = try Files.open(directory + name)
            defer { source.close() }
            for offset in stride(from: 0, to: try Files.size(source), by: 1 << 20) {
                try Files.pwrite(file, Files.pread(source, count: 1 << 20, at: offset), at: offset)
            }
        }
    }

    /// Each name starts with a slash, and comes after that of its parent.
    private static func contents(_ directory: String) throws(SystemError) -> [(
        name: String, type: mode_t
    )] {
        var (found, parents): ([(name: String, type: mode_t)], [String]) = ([], [""])
        while let parent = parents.popLast() {
            for child in try Files.list(directory + parent) where child != "lost+found" {
                let name: String = "\(parent)/\(child)"
                var status: stat = stat()
                try systemCall("lstat", directory + name) { lstat(directory + name, &status) }
                found.append((name, status.fileType))
                if status.fileType == cposix_directory_type { parents.append(name) }
            }
        }
        return found
    }
}
