// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Inspects the snapshot files on a simulated disk, without the member's code and without side effects.
struct SnapshotFiles {
    let disk: SimulatedDisk

    /// The indexes of the snapshots that the process sees, oldest first.
    var indexes: [LogIndex] {
        let names = disk.state.directories["snapshots"]?.visible.keys.sorted() ?? []
        return names.filter { $0.hasSuffix(".state") }
            .compactMap { UInt64($0.dropLast(6)).map { LogIndex($0) } }
    }

    /// The contents of a snapshot as the process sees them; nil if there is no such file.
    func bytes(at index: LogIndex) -> [UInt8]? { disk.visibleImage(Self.path(index)) }

    /// Whether a snapshot would survive a power failure.
    func isDurable(_ snapshot: Snapshot) -> Bool {
        let path = Self.path(snapshot.last.index)
        return disk.durableFile(path)?.durable.count == snapshot.manifestBytes ?? snapshot.byteCount
            && !disk.isWaitingForSync(path)
    }

    /// Whether the contents of a snapshot file match the checksum at its end.
    static func isIntact(_ bytes: [UInt8]) -> Bool {
        guard bytes.count >= 4 else { return false }
        var writer = ByteWriter()
        writer.write(CRC32C.checksum(bytes, in: 0..<bytes.count - 4))
        return writer.bytes.elementsEqual(bytes.suffix(4))
    }

    private static func path(_ index: LogIndex) -> String {
        let digits = String(index.rawValue)
        return
            "snapshots/\(String(repeating: "0", count: max(0, 16 - digits.count)))\(digits).state"
    }
}
