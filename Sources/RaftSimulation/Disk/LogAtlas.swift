// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// What of a member's files must not be lost without being missed, and what may be.
///
/// Told by what the disk has seen, and by nothing that the log says of itself: a log that says too little
/// is hurt where it matters all the same. Whatever a sync had covered before another one wrote more has to
/// be vouched for, as that one could have said so; so does all of a file that was synced before it had its
/// name, and all of a segment that is followed by another one. Only what the last sync has covered may pass
/// for a write that a power cut tore, until the log is at rest.
///
/// Whatever is damaged, at however many places and one after the other, can be told from a torn write: the
/// witness of the place furthest back stands behind that place, so it has not been hit itself.
struct LogAtlas {
    /// A range of bytes in a file.
    struct Place: Hashable {
        let path: String
        let range: Range<Int>
    }

    /// The two copies of what says who the member is, if they are there.
    private(set) var identity: [Place] = []
    /// The newest snapshot, if there is one.
    private(set) var snapshot: Place?
    /// From the start of each segment to the last byte that has to be vouched for.
    private(set) var vouched: [Place] = []
    /// What was written at once, within those.
    private(set) var writes: [Place] = []
    /// What was written right behind the first block of each segment.
    private(set) var beginnings: [Place] = []
    /// The last write that a sync has covered, vouched for or not.
    private(set) var newest: Place?
    /// Where nothing counts: after the last write, and in files that are no segments.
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
        // Retained files are in use, but no part of the log.
        for name in names where ![".kept", ".index", "holds"].contains(where: name.hasSuffix) {
            let path = "wal/\(name)"
            guard let file = disk.durableFile(path), !file.durable.isEmpty else { continue }
            // Where something is on its way to the medium, nobody knows yet what will count.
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
        // Of the file before it a start cuts off what it has copied.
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
    /// After the last block that holds anything.
    fileprivate var end: Int {
        let block = SimulatedDisk.sectorLength
        let last = durable.lastIndex { $0 != 0 } ?? -1
        return min(durable.count, (last + block) / block * block)
    }
}
