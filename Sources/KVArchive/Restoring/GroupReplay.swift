// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import SwiftRaftPlatform

/// Rebuilds one group's state at a cut, and writes it to the file `backup` in a scratch directory.
struct GroupReplay {
    let group: ArchivedGroup
    let cut: Cut
    let memoryBytes: Int

    private var stop: CommandPosition? { cut.stops[group.folder.group] }

    /// The snapshots from which the log reaches the cut, the best first.
    var snapshots: [ArchivedSnapshot] {
        let catalog: Catalog = group.tail.catalog
        let usable: [ArchivedSnapshot] = catalog.snapshots.reversed().filter { snapshot in
            let cuts: Range<Int64> = group.tail.cuts(from: snapshot)
            guard let stop else { return cuts.contains(cut.time) }
            return snapshot.start.index < stop.index
                && (cuts.contains(cut.time)
                    || snapshot.start.time < cut.time
                        && isComplete(at: (snapshot.end ?? group.tail.end).index))
        }
        return usable.filter { !catalog.mayMissSkip($0) } + usable.filter(catalog.mayMissSkip)
    }

    /// - Returns: False if the snapshot turns out to include something that the cut does not.
    func run(from snapshot: ArchivedSnapshot, in directory: String) throws -> Bool {
        let file: BackupWriter = try BackupWriter(file: directory + "/snapshot")
        try group.folder.read(snapshot) { try file.append($0) }
        try file.commitUnverified()
        let files: POSIXFileSystem = POSIXFileSystem(directory: directory)
        var state: ShippedState<KVStore> = try ShippedState(
            snapshot: "snapshot", in: files, environment: (),
            memoryBudget: MemoryBudget(bytes: memoryBytes))
        let time: Int64 = state.inspect { $0.orderTime }
        guard snapshot.start.index == .zero || time < cut.time else { return false }
        var previous: Segment?
        let last: Int = (snapshot.end ?? group.tail.end).sequence
        for number in stride(from: snapshot.start.sequence, through: last, by: 1) {
            if isComplete(at: state.index) { break }
            let (segment, entries): (Segment, [TimedEntry]) = try group.folder.read(
                number, after: previous)
            for entry in entries where entry.index > snapshot.start.index {
                guard entry.time < cut.time, !isComplete(at: entry.index.previous) else { break }
                try state.apply(prepared(entry))
            }
            if segment.end.time >= cut.time { break }
            previous = segment
        }
        guard state.lateSkips.isEmpty else { return false }
        try state.writeBackup(in: files)
        return true
    }

    private func isComplete(at index: LogIndex) -> Bool {
        stop.map { CommandPosition(index: index.next, offset: 0) >= $0 } ?? false
    }

    private func prepared(_ entry: TimedEntry) -> ShippedEntry {
        var shipped: ShippedEntry = entry.shipped
        // The decision may have come after the entry was archived.
        for skip in group.tail.catalog.skips where skip.command.index == entry.index {
            shipped.skipped = Set(shipped.skipped + [skip.command.offset]).sorted()
        }
        guard let stop, stop.index == entry.index else { return shipped }
        return shipped.prefix(upTo: stop.offset)
    }
}
