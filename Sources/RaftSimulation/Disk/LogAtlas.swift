// SPDX-License-Identifier: Apache-2.0

/// A map of a member's files that shows where damage must be detected, and where it is harmless.
///
/// The map is built from the disk's own record of writes and syncs, never from the log's metadata. So a log that
/// records too little about what it has synced is still damaged in the ranges that matter.
///
/// A range is *vouched for* if the log must report damage in it, and must not treat it as a torn write. That applies
/// to:
/// - Data that was synced before a later sync wrote more, because the later write could record the sync watermark.
/// - All of a file that was synced before it was renamed to its final name.
/// - All of a segment that is followed by another segment.
///
/// Only the data of the last sync may be mistaken for a write that a power failure tore, until the log is at rest.
///
/// Damage to any number of vouched ranges, even one after another, can be distinguished from a torn write. The write
/// that vouches for the last damaged range lies after that range, so it is itself intact.
struct LogAtlas {
    /// A range of bytes in a file.
    struct Place: Hashable {
        let path: String
        let range: Range<Int>
    }

    /// The two copies of the member's identity record, or none if the identity file is not durable yet.
    private(set) var identity: [Place] = []
    /// The whole of the newest snapshot file, if there is one.
    private(set) var snapshot: Place?
    /// For each log segment, the range from its start to the last byte that the log's files can prove to be synced.
    /// Recovery must report corruption in this range as damage, and not treat it as a torn write.
    private(set) var vouched: [Place] = []
    /// The individual writes within the `vouched` ranges, in which the log must report damage.
    private(set) var writes: [Place] = []
    /// For each log segment, the byte range of the write that directly follows the segment's header block.
    private(set) var beginnings: [Place] = []
    /// The last synced write to the log, even if damage to it could still be mistaken for a torn write.
    private(set) var newest: Place?
    /// The ranges in which damage is harmless: those after a segment's last write, and files that are not segments.
    private(set) var unused: [Place] = []

    init(_ disk: SimulatedDisk) {
        if disk.settledNames(in: "").contains("identity"),
            let file = disk.durableFile("identity"), !file.durable.isEmpty
        {
            let (half, end) = (file.durable.count / 2, file.durable.count)
            identity = [0..<half, half..<end].map { Place(path: "identity", range: $0) }
        }
        if let name = disk.settledNames(in: "snapshots").last(where: { $0.hasSuffix(".state") }),
            let file = disk.durableFile("snapshots/\(name)")
        {
            snapshot = Place(path: "snapshots/\(name)", range: 0..<file.durable.count)
        }
        let names = disk.settledNames(in: "wal")
        let last = names.last { $0.hasSuffix(".log") }
        // Skip the files that are retained for log shipping (log holds). They are in use, but are not part of the log.
        for name in names where ![".kept", ".index", "holds"].contains(where: name.hasSuffix) {
            let path = "wal/\(name)"
            guard let file = disk.durableFile(path), !file.durable.isEmpty else { continue }
            // While a file has unsynced writes, a range that looks unused may be about to hold data.
            let isSettled = !disk.isWaitingForSync(path)
            guard name.hasSuffix(".log") else {
                if isSettled { unused.append(Place(path: path, range: 0..<file.durable.count)) }
                continue
            }
            note(file, path, isLast: name == last)
            let tail = file.end..<file.durable.count
            if isSettled, !tail.isEmpty { unused.append(Place(path: path, range: tail)) }
        }
    }

    private mutating func note(_ file: SimulatedFile, _ path: String, isLast: Bool) {
        let known = isLast ? file.vouched : file.vouched + file.synced
        // Skip writes beyond the file's end: recovery truncates from the previous segment what it
        // has copied to a new one.
        let present = known.filter { $0.upperBound <= file.durable.count }
        if let end = present.last?.upperBound { vouched.append(Place(path: path, range: 0..<end)) }
        writes += present.map { Place(path: path, range: $0) }
        if let second = present.dropFirst().first, second.lowerBound == present[0].upperBound {
            beginnings.append(Place(path: path, range: second))
        }
        if let range = file.synced.last ?? file.vouched.last {
            newest = Place(path: path, range: range)
        }
    }
}

extension SimulatedFile {
    /// The file offset just after the last 512-byte block that contains a nonzero durable byte.
    fileprivate var end: Int {
        let block = SimulatedDisk.sectorLength
        let last = durable.lastIndex { $0 != 0 } ?? -1
        return min(durable.count, (last + block) / block * block)
    }
}
