// SPDX-License-Identifier: Apache-2.0

/// The snapshot files that clients are downloading. Their checksums are verified along the way.
struct SnapshotLoans: Sendable {
    /// One that a client takes away, bit by bit.
    private struct Lent {
        let index: LogIndex
        let file: FileHandle
        /// Whether some was taken since the last snapshot was finished.
        var isInUse = true
        /// So many bytes from its beginning on were taken, and this is their checksum.
        var checked = 0
        var checksum: UInt32 = 0
        var isDamaged = false
    }

    private let fileSystem: any FileSystem
    private var lent: [Lent] = []

    init(in fileSystem: any FileSystem) { self.fileSystem = fileSystem }

    func contains(_ index: LogIndex) -> Bool { lent.contains { $0.index == index } }

    private static let mostLent = 4

    /// Reads a part of a snapshot for somebody who may take long over it: until a snapshot is finished and no part was
    /// read since the one before, the file stays, though it may have been thrown away.
    /// - Throws: `.logDamaged` in place of the last part, if those before it were taken in order and are not what was
    ///   written; `.inputOutput`.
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

    /// Closes the files that are damaged, or have not been read since the last call.
    mutating func closeUnused() {
        // One that is damaged may just have been written anew.
        for place in lent.indices where lent[place].isDamaged { lent[place].isInUse = false }
        for unused in lent where !unused.isInUse { fileSystem.close(unused.file) }
        lent.removeAll { !$0.isInUse }
        for place in lent.indices { lent[place].isInUse = false }
    }
}
