// SPDX-License-Identifier: Apache-2.0

/// The snapshot files that clients are downloading. Their checksums are verified along the way.
struct SnapshotLoans: Sendable {
    /// A snapshot file that a client is downloading in parts.
    private struct Lent {
        let index: LogIndex
        let file: FileHandle
        /// Whether a part of this file has been read since the member last finished writing a snapshot.
        var isInUse = true
        /// The number of bytes from the start of the file that have been read, and that `checksum` covers.
        var checked = 0
        var checksum: UInt32 = 0
        var isDamaged = false
    }

    private let fileSystem: any FileSystem
    private var lent: [Lent] = []

    init(in fileSystem: any FileSystem) { self.fileSystem = fileSystem }

    func contains(_ index: LogIndex) -> Bool { lent.contains { $0.index == index } }

    private static let mostLent = 4

    /// Reads a part of a snapshot for a client, whose download may take long.
    ///
    /// The file stays open, and so readable, even if it is deleted meanwhile. It is closed when a snapshot is
    /// finished and no part has been read since the previous snapshot.
    /// - Throws: `.logDamaged` instead of returning the last part, if the parts were read in order and fail the
    ///   file's checksum; `.inputOutput`.
    mutating func lend(
        _ index: LogIndex, from offset: Int, count: Int
    ) throws(RaftError) -> [UInt8] {
        let (bytes, isDamaged) = try reporting { () throws(FileError) in
            let place = try place(lending: index)
            let bytes = try lend(at: place, from: offset, count: count)
            return (bytes, lent[place].isDamaged)
        }
        guard isDamaged else { return bytes }
        throw .damage(SnapshotStore.path(index), at: 0, "its checksum does not match")
    }

    private mutating func place(lending index: LogIndex) throws(FileError) -> Int {
        if let place = lent.firstIndex(where: { $0.index == index }) { return place }
        let file = try fileSystem.open(
            RetentionFiles.path(ofSnapshot: index, in: fileSystem), .read)
        if lent.count == Self.mostLent { fileSystem.close(lent.removeFirst().file) }
        lent.append(Lent(index: index, file: file))
        return lent.count - 1
    }

    private mutating func lend(
        at place: Int, from offset: Int, count: Int
    ) throws(FileError) -> [UInt8] {
        lent[place].isInUse = true
        let file = lent[place].file
        let size = try fileSystem.size(of: file)
        var bytes: [UInt8] = []
        if 0..<size ~= offset, count > 0 {
            _ = try fileSystem.read(
                file, at: offset, count: min(count, size - offset), into: &bytes)
        }
        let body = max(0, size - 4)
        if offset == 0, lent[place].checked >= body { lent[place].checked = 0 }
        let checked = lent[place].checked
        if checked > body { lent[place].isDamaged = true }
        guard 0...checked ~= offset else { return bytes }
        let end = min(offset + bytes.count, body)
        guard checked < end || body == 0 else { return bytes }
        let checksum = CRC32C.checksum(
            bytes, in: checked - offset..<end - offset,
            continuing: checked == 0 ? 0 : lent[place].checksum)
        (lent[place].checked, lent[place].checksum) = (end, checksum)
        guard end == body else { return bytes }
        var (written, expected) = ([UInt8](), ByteWriter())
        _ = try fileSystem.read(file, at: body, count: 4, into: &written)
        expected.write(checksum)
        lent[place].isDamaged = written != expected.bytes
        return bytes
    }

    /// Closes each snapshot file that is open for a client's download, if it is damaged or has not been read since the
    /// last call.
    mutating func closeUnused() {
        // Always close a damaged file: a new snapshot may just have replaced it, and the next download must open that
        // one.
        for place in lent.indices where lent[place].isDamaged { lent[place].isInUse = false }
        for unused in lent where !unused.isInUse { fileSystem.close(unused.file) }
        lent.removeAll { !$0.isInUse }
        for place in lent.indices { lent[place].isInUse = false }
    }
}
