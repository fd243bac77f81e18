// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Stores each object as a file. The file system must support hard links.
final class DirectoryStore: ObjectStore {
    let root: String

    init(root: String) { self.root = root }

    var url: String { "file://" + root }

    /// The directory of unfinished uploads.
    var staging: String { path(".uploads") }

    func path(_ key: String) -> String { "\(root)/\(key)" }

    func prepareForWriting() throws(ObjectStoreError) {
        do {
            try Files.makeDirectory(root)
            try Files.makeDurableDirectory(root)
        } catch {
            throw .configuration(
                "cannot create \(url): \(error); check that its parent directory exists and is writable (under systemd, see ReadWritePaths)"
            )
        }
        let probe: String = "\(staging)/\(SystemRandom.hexadecimal(byteCount: 16))"
        defer { for path in [probe, probe + ".link"] { try? Files.unlink(path) } }
        do {
            try Files.makeDirectory(staging)
            try Files.open(probe, [.write, .create, .exclusive]).close()
            try Files.link(probe, to: probe + ".link")
        } catch { throw failure(error) }
    }

    func beginUpload(_ key: String) throws(ObjectStoreError) -> any ObjectUpload {
        try ObjectKey.check(key)
        do { return try DirectoryUpload(key, in: self) } catch { throw failure(error) }
    }

    func get(_ key: String, range: Range<Int>) throws(ObjectStoreError) -> [UInt8] {
        precondition(range.lowerBound >= 0, "negative offset \(range.lowerBound)")
        try ObjectKey.check(key)
        do {
            let status: Files.Status = try Files.status(path(key))
            if status.isRegular {
                let file: FileDescriptor = try Files.open(path(key))
                defer { file.close() }
                let part: Range<Int> = range.clamped(to: 0..<status.size)
                return try Files.pread(file, count: part.count, at: part.lowerBound)
            }
        } catch { try ignoreMissing(error) }
        throw .notFound(key: key)
    }

    func list(prefix: String, startAfter: String?, limit: Int, delimited: Bool)
        throws(ObjectStoreError) -> [ObjectEntry]
    {
        try ObjectKey.check(prefix: prefix)
        let start: String = startAfter ?? ""
        var entries: [ObjectEntry] = []
        for child in try children(prefix: prefix, start: start) {
            guard entries.count < limit else { break }
            if child.isPrefix, !delimited {
                entries += try list(
                    prefix: child.key, startAfter: start, limit: limit - entries.count,
                    delimited: false)
            } else if ObjectKey.precedes(start, child.key), try hasObjects(child) {
                entries.append(child)
            }
        }
        return entries
    }

    func delete(_ keys: [String]) throws(ObjectStoreError) {
        for key in keys { try ObjectKey.check(key) }
        for key in keys {
            do { try Files.unlink(path(key)) } catch { try ignoreMissing(error) }
        }
        // The reverse order visits a directory before its parent. Only empty ones can be removed.
        for directory in Set(keys.flatMap(ObjectKey.parents)).sorted(by: >) + [""] {
            if !directory.isEmpty { try? Files.removeDirectory(path(directory)) }
            do { try Files.syncDirectory(path(directory)) } catch { try ignoreMissing(error) }
        }
    }

    func removeAbandonedUploads(olderThanSeconds age: Int) throws(ObjectStoreError) -> Int {
        var count: Int = 0
        for name in try names(in: staging) {
            do {
                let status: Files.Status = try Files.status("\(staging)/\(name)")
                guard status.isRegular,
                    (SystemClock.wallMilliseconds() - status.modified) / 1000 >= age
                else { continue }
                try Files.unlink("\(staging)/\(name)")
                count += 1
            } catch { try ignoreMissing(error) }
        }
        return count
    }

    func failure(_ error: SystemError) -> ObjectStoreError {
        if error.isPermissionDenied {
            let links: String = error.call == "link" ? ", and that it supports hard links" : ""
            return .configuration("\(url): \(error); check the directory's permissions\(links)")
        }
        guard error.isInputOutput || Files.isDirectory(root) else {
            return .configuration(
                "the directory \(root) does not exist; check the path and that its volume is mounted"
            )
        }
        return .temporary(
            "\(url): \(error)" + (error.isOutOfSpace ? "; \(ObjectStoreError.fullAdvice)" : ""))
    }

    /// The sorted entries of one directory that match a prefix and can lead to keys after `start`.
    private func children(prefix: String, start: String) throws(ObjectStoreError) -> [ObjectEntry] {
        let directory: String = ObjectKey.parents(of: prefix).last ?? ""
        var entries: [ObjectEntry] = []
        for name in try names(in: path(directory)) {
            let key: String = directory + name
            // "0" follows "/", so every key in a subdirectory precedes its name with a "0".
            guard key.utf8.starts(with: prefix.utf8), ObjectKey.precedes(start, key + "0"),
                ObjectKey.isValid(key), key != "lost+found"
            else { continue }
            do {
                let status: Files.Status = try Files.status(path(key))
                if status.isRegular { entries.append(ObjectEntry(key: key, size: status.size)) }
                if status.isDirectory { entries.append(ObjectEntry(key: key + "/", size: 0)) }
            } catch { try ignoreMissing(error) }
        }
        return entries.sorted { ObjectKey.precedes($0.key, $1.key) }
    }

    private func hasObjects(_ entry: ObjectEntry) throws(ObjectStoreError) -> Bool {
        guard entry.isPrefix else { return true }
        return try !list(prefix: entry.key, startAfter: nil, limit: 1, delimited: false).isEmpty
    }

    private func names(in directory: String) throws(ObjectStoreError) -> [String] {
        do { return try Files.list(directory) } catch { try ignoreMissing(error) }
        return []
    }

    /// Throws unless the error means that a path below an existing root is missing.
    private func ignoreMissing(_ error: SystemError) throws(ObjectStoreError) {
        guard error.isNotFound, Files.isDirectory(root) else { throw failure(error) }
    }
}
