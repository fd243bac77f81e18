// SPDX-License-Identifier: Apache-2.0

/// The layout and the lock of a member's data directory.
///
/// ```
/// LOCK                        held by the process that uses the directory
/// identity                    the member's identity and its group's initial state, see ``Founding``
/// members                     the peers to ask when the log is damaged, see ``KnownMembers``
/// wal/0000000000000001.log    the log's segments, see ``WriteAheadLog``
/// wal/holds, wal/….kept       see ``RetentionFiles``
/// snapshots/…                 see ``SnapshotStore``
/// values/…                    see ``ValueDirectory``
/// crashes                     the commands at which the member has crashed, see ``CrashFile``
/// crashed-commands/…          see ``SavedCommands``
/// backup                      the state from which the group will be bootstrapped, see ``Backup``
/// ```
package enum Storage {
    static let lockPath = "LOCK"
    static let logDirectory = "wal"
    /// A segment that is prepared in advance, see ``WriteAheadLog/prepareSegment(_:in:options:reserve:)``.
    static let sparePath = "wal/spare"
    /// A segment that is being created.
    static let nextPath = "wal/next"
    /// The number of bytes of a large file that are written between syncs.
    ///
    /// A log sync waits for all writes that are queued on the disk. Behind a whole segment, that takes half a second.
    static let bytesPerSync = 512 << 10

    /// The buffer with which files are zero-filled.
    ///
    /// It is small, because Linux caches a file in units as large as the writes that created them, and each later
    /// write and sync processes a whole unit.
    static let zeros: [UInt8] = [UInt8](repeating: 0, count: 64 << 10)

    /// Locks the directory until it is unlocked or the process exits.
    /// - Throws: `.directoryLocked` if another process has it, `.directoryUnusable` or `.inputOutput`
    ///   if the lock cannot be taken at all.
    package static func lock(_ fileSystem: any FileSystem) throws(RaftError) {
        do throws(FileError) {
            try fileSystem.lock(lockPath)
        } catch {
            guard error.reason == .locked else { throw RaftError(error) }
            throw RaftError(
                .directoryLocked,
                "the data directory \(fileSystem.location) is in use by another process. Stop that "
                    + "process, or choose another directory")
        }
    }

    /// Unlocks the directory.
    package static func unlock(_ fileSystem: any FileSystem) { fileSystem.unlock(lockPath) }

    /// Writes the identity file, with the member's identity and its group's initial state.
    ///
    /// If the bootstrap is complete, the log is created first. So an established member without a log must have lost
    /// it, and ``WriteAheadLog/recover(in:founding:salt:options:)`` rejects it. If the group is bootstrapped from a
    /// backup, its first snapshot is also written before the identity file.
    package static func store(
        _ founding: Founding, salt: UInt64, options: WriteAheadLog.Options,
        in fileSystem: any FileSystem
    ) throws(RaftError) {
        if founding.isEstablished {
            if founding.origin.last != .zero {
                guard let backup = try Backup.load(from: fileSystem) else {
                    throw .damage(
                        Backup.path, at: 0, "it is missing, and the cluster is bootstrapped from it"
                    )
                }
                try backup.become(snapshotOf: founding, in: fileSystem)
            }
            try makeLog(of: founding, salt: salt, options: options, in: fileSystem)
        }
        try founding.store(in: fileSystem)
    }

    /// Creates the empty log of a new member.
    static func makeLog(
        of founding: Founding, salt: UInt64 = 1,
        options: WriteAheadLog.Options = WriteAheadLog.Options(), in fileSystem: any FileSystem
    ) throws(RaftError) {
        var unfinished = founding
        unfinished.isEstablished = false
        var (log, _) = try WriteAheadLog.recover(
            in: fileSystem, founding: unfinished, salt: salt, options: options)
        log.close()
    }

    /// The file of a segment; names sort as numbers do.
    static func segmentPath(_ number: UInt64) -> String {
        path(number, in: logDirectory, ending: ".log")
    }

    /// The path of a numbered file. The number is padded with zeros to sixteen digits.
    static func path(_ number: UInt64, in directory: String, ending: String) -> String {
        let digits = String(number).utf8
        var bytes: [UInt8] = []
        bytes.reserveCapacity(48)
        bytes += directory.utf8
        bytes.append(UInt8(ascii: "/"))
        bytes += repeatElement(UInt8(ascii: "0"), count: max(0, 16 - digits.count))
        bytes += digits
        bytes += ending.utf8
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The numbers of the segments in the directory, in ascending order. Other files are ignored.
    static func segmentNumbers(in fileSystem: any FileSystem) throws(FileError) -> [UInt64] {
        var numbers: [UInt64] = []
        for name in try fileSystem.list(logDirectory) where name.hasSuffix(".log") {
            guard let number = UInt64(name.dropLast(4)) else { continue }
            guard segmentPath(number) == "\(logDirectory)/\(name)" else { continue }
            numbers.append(number)
        }
        return numbers.sorted()
    }

    /// The numbers of the log's segments in ascending order; empty if there is no log directory.
    static func existingSegmentNumbers(in fileSystem: any FileSystem) throws(RaftError) -> [UInt64]
    {
        do throws(FileError) { return try segmentNumbers(in: fileSystem) } catch {
            guard error.reason == .notFound else { throw RaftError(error) }
            return []
        }
    }
}

extension RaftError {
    /// Converts a file error that prevents a member from starting or continuing.
    init(_ error: FileError) {
        let remedy: String
        switch error.reason {
        case .notADirectory: remedy = "Choose a path that is a directory or does not exist yet"
        case .permissionDenied: remedy = "Give the user of this process read and write access to it"
        case .readOnly: remedy = "Mount its file system read-write, or choose another directory"
        case .noSpace:
            self.init(
                .noSpace,
                "the file system of the data directory is full (\(error)). Free some space, or choose "
                    + "another directory")
            return
        case .notFound, .alreadyExists, .inputOutput, .locked, .other:
            self.init(.inputOutput, error.description)
            return
        }
        self.init(.directoryUnusable, "cannot use the data directory (\(error)). \(remedy)")
    }

    /// An error for stored bytes that have changed since they were made durable.
    static func damage(_ path: String, at offset: Int, _ what: String) -> RaftError {
        RaftError(.logDamaged, "\(path) is damaged at byte \(offset): \(what)")
    }

    /// This error, with advice for the operator added if it reports damage that prevents the start.
    var keepingFromStart: RaftError {
        guard code == .logDamaged else { return self }
        return RaftError(
            code,
            "\(message). This member cannot repair the damage, so it does not start. No data was "
                + "changed. If the other members have a majority, replace this one: start with an empty "
                + "data directory and TCPTransport.join. Otherwise use DisasterRecovery, or restore a backup"
        )
    }

    /// An error for a file whose format version this release cannot read.
    static func unknownFormat(_ path: String, _ found: UInt32, known: UInt32) -> RaftError {
        RaftError(
            .invalidConfiguration,
            "\(path) has format version \(found), which this release cannot read (it writes version "
                + "\(known)). Use the release that wrote the file")
    }
}

/// Runs file operations, and converts a `FileError` into a `RaftError`.
func reporting<Result>(
    _ body: () throws(FileError) -> Result
) throws(RaftError) -> Result {
    do throws(FileError) { return try body() } catch { throw RaftError(error) }
}

extension FileSystem {
    /// Creates an empty file, and first removes any file that an earlier incarnation has left at that path.
    package func replace(_ path: String) throws(FileError) -> FileHandle {
        do throws(FileError) {
            return try open(path, .create)
        } catch {
            guard error.reason == .alreadyExists else { throw error }
        }
        try remove(path)
        return try open(path, .create)
    }

    /// Zero-fills a range of a file, so that later writes to it change no file metadata and their sync costs one flush.
    /// - Parameter isBesideLog: Whether the log is being written meanwhile. If so, periodic syncs keep the disk's queue
    ///   short, so that the log's syncs are not delayed.
    func fill(_ file: FileHandle, _ part: Range<Int>, isBesideLog: Bool = false) throws(FileError) {
        let zeros: [UInt8] = Storage.zeros
        var done = 0
        while done < part.count {
            if isBesideLog, done > 0, done % Storage.bytesPerSync == 0 { try sync(file) }
            let count = min(zeros.count, part.count - done)
            let bytes = count == zeros.count ? zeros : Array(zeros[..<count])
            try write(file, at: part.lowerBound + done, bytes)
            done += count
        }
    }
}
