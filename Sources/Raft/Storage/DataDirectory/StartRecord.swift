// SPDX-License-Identifier: Apache-2.0

/// The id of a member's latest start, stored in the name of an empty file, which cannot be torn or corrupted.
///
/// ```
/// start-7-3fa0c1d2         the latest start
/// next-start-8-91be04aa    exists only while the file above is being replaced
/// ```
/// A power failure can leave a renamed file under both names or under neither. The second file distinguishes those
/// cases from a directory that an old copy was written over.
struct StartRecord {
    private static let pendingPrefix = "next-"

    private let fileSystem: any FileSystem
    /// The names of all files that record a start, sorted.
    private let names: [String]

    init(in fileSystem: any FileSystem) throws(FileError) {
        self.fileSystem = fileSystem
        names = try fileSystem.list("").filter(Self.owns).sorted()
    }

    /// Whether a file name in a data directory is that of a start record, which holds the id of a member's start.
    static func owns(_ name: String) -> Bool { start(named: name) != nil }

    private static func start(named name: String) -> StartID? {
        StartID(name.hasPrefix(pendingPrefix) ? String(name.dropFirst(pendingPrefix.count)) : name)
    }

    /// The id of the latest start that the data directory records; nil if the directory is new.
    var latest: StartID? { names.compactMap(Self.start).max { $0.count < $1.count } }

    /// The names of the start record files if there are several, which shows that copies of a data directory were
    /// mixed. Nil if there is at most one, or if an interrupted update explains them.
    var conflict: [String]? {
        let isInterrupted = names.contains { $0.hasPrefix(Self.pendingPrefix) }
        return names.count > 1 && !isInterrupted ? names : nil
    }

    /// Records one more start of the member in its data directory, if the disk allows it.
    /// - Returns: The latest start that is certain to be durable. Peers must not be told of a later one.
    consuming func advance(tag: UInt32) -> StartID? {
        let next = StartID(after: latest, tag: tag)
        let pending = Self.pendingPrefix + next.description
        do throws(FileError) { try create(pending) } catch { return latest }
        // The pending `next-start-…` file is already durable. If replacing the old files fails, it remains as the
        // record of this start until the member starts again.
        try? replaceFiles(by: next, removing: pending)
        return next
    }

    /// Recreates the file that records the member's current start, if it has been deleted.
    /// - Returns: Whether the file had been deleted.
    func restore(_ start: StartID) throws(FileError) -> Bool {
        guard names.isEmpty else { return false }
        try create(start.description)
        return true
    }

    private func replaceFiles(by next: StartID, removing pending: String) throws(FileError) {
        for name in names { try fileSystem.remove(name) }
        try create(next.description)
        try fileSystem.remove(pending)
        try fileSystem.syncDirectory("")
    }

    private func create(_ name: String) throws(FileError) {
        fileSystem.close(try fileSystem.open(name, .create))
        try fileSystem.syncDirectory("")
    }
}
