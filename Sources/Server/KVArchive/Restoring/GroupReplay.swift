// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import SwiftRaftObjectStore
import SwiftRaftPlatform

/// Rebuilds one group's state at a cut. It saves checkpoints on the way, from which a later attempt resumes.
struct GroupReplay {
    private enum Outcome {
        /// The path of the state at the cut.
        case done(String)
        case paused(SavedProgress.Checkpoint)
        /// The state includes something that the cut does not.
        case unusable
    }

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

    /// - Returns: The path of the state, which the next call may replace; nil if the snapshot turns out to include
    ///   something that the cut does not.
    func run(from snapshot: ArchivedSnapshot, in scratch: ScratchDirectory) throws -> String? {
        let saved: SavedProgress = SavedProgress(of: snapshot, from: group.folder, in: scratch)
        func finish(from checkpoint: SavedProgress.Checkpoint) throws -> String? {
            var outcome: Outcome = .paused(checkpoint)
            while case .paused(let next) = outcome {
                outcome = try advance(from: next, after: snapshot, saved)
            }
            guard case .done(let path) = outcome else { return nil }
            return path
        }
        if let checkpoint = saved.checkpoint {
            // It may be damaged, or be from a restore to a later point.
            do { if let path = try finish(from: checkpoint) { return path } } catch is RaftError {}
            saved.discard()
        }
        return try finish(from: saved.download())
    }

    /// Replays the log until the cut, or until it is time for a checkpoint. A failure of the store also saves one.
    private func advance(
        from checkpoint: SavedProgress.Checkpoint, after snapshot: ArchivedSnapshot,
        _ saved: SavedProgress
    )
        throws -> Outcome
    {
        let work: ScratchDirectory = try ScratchDirectory(saved.path("replay"))
        defer { work.remove() }
        let began: Int64 = SystemClock.monotonicMilliseconds
        let state: StoreReplay = try StoreReplay(
            snapshot: checkpoint.name, beside: work.path, memoryBytes: memoryBytes)
        let first: LogIndex = state.index
        var time: Int64 = max(checkpoint.time, state.inspect { $0.orderTime })
        guard first == .zero || time < cut.time, stop.map({ first < $0.index }) ?? true else {
            return .unusable
        }
        // Writing and loading checkpoints then takes about a tenth of the time.
        let pause: Int64 = began + max(2000, 20 * (SystemClock.monotonicMilliseconds - began))
        var (number, previous): (Int, Segment?) = (checkpoint.sequence, nil)
        var (isPaused, failure): (Bool, ObjectStoreError?) = (false, nil)
        while number <= (snapshot.end ?? group.tail.end).sequence, !isComplete(at: state.index) {
            isPaused = state.index > first && SystemClock.monotonicMilliseconds > pause
            if isPaused { break }
            let read: (segment: Segment, entries: [TimedEntry])
            do { read = try group.folder.read(number, after: previous) } catch let error
                as ObjectStoreError
            {
                failure = error
                break
            }
            for entry in read.entries where entry.index > first {
                guard entry.time < cut.time, !isComplete(at: entry.index.previous) else { break }
                try state.apply(prepared(entry))
                time = entry.time
            }
            if read.segment.end.time >= cut.time || isComplete(at: state.index) { break }
            (number, previous) = (number + 1, read.segment)
        }
        guard !state.hasLateSkips else { return .unusable }
        if let failure, state.index == first { throw failure }
        let backup: String = try state.writeBackup()
        // A state with a part of an entry is of no use for another point.
        guard state.index != stop?.index else {
            try Files.rename(backup, to: saved.path("group"))
            return .done(saved.path("group"))
        }
        let next: SavedProgress.Checkpoint = try saved.save(
            backup, sequence: number, time: time)
        if let failure { throw failure }
        return isPaused ? .paused(next) : .done(saved.path(next.name))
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
