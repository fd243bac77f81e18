// SPDX-License-Identifier: Apache-2.0

/// Asks the reader thread to delete the retained segments and snapshots that no ``LogHold`` needs, or that exceed the
/// disk budget.
package struct RetentionReview: Sendable {
    var changes: [LogHoldChange] = []
    /// The index just before the first entry of the member's Raft log. Earlier entries exist only in retained segments.
    let base: LogIndex
    /// The free space that the member needs for itself.
    let reserveBytes: Int
    /// True if a write has failed for lack of disk space, so that all retained files are to be deleted.
    var mustFreeSpace: Bool = false
    /// The number of the Raft log's first segment if the log has just been recovered at startup; otherwise nil.
    var firstSegment: UInt64?
}

package struct RetentionReport: Sendable {
    var status: LogRetentionStatus = LogRetentionStatus()
    /// The names of the log holds whose retained entries were deleted. `lostStates` names those that have lost only
    /// their snapshot.
    var lostEntries: [String] = []
    var lostStates: [String] = []
    /// True if the review of the retained files has to be repeated because of a disk error.
    var isIncomplete: Bool = false
}

/// Owns the segments and snapshots that a member keeps for ``LogHold``s, on the reader thread.
///
/// These files are no longer part of the Raft log. So they do not slow down a start, and damage to them harms no
/// member.
struct RetainedLog: Sendable {
    private let fileSystem: any FileSystem
    private let identity: Identity
    private let share: LogRetentionBudget.Share
    private var state: HoldsFile = HoldsFile()
    /// The log holds and the deleted index, as last read from or written to `wal/holds`.
    private var stored: HoldsFile = HoldsFile()
    /// The retained segments, oldest first. There is a gap where the member has installed a snapshot.
    private var segments: [RetainedSegment] = []
    private var snapshots: RetainedSnapshots
    private var isLoaded: Bool = false
    private var report: RetentionReport = RetentionReport()

    /// The most segments that are retained. It bounds the memory use, and the number of index files read after a start.
    private static var maximumSegments: Int { 16_384 }

    init(
        in fileSystem: any FileSystem, of identity: Identity, _ values: ValueDirectory,
        _ budget: LogRetentionBudget
    ) {
        (self.fileSystem, self.identity, share) = (fileSystem, identity, budget.makeShare())
        snapshots = RetainedSnapshots(in: fileSystem, values)
    }

    var holdsSnapshots: Bool { state.active.contains(where: \.needsState) }

    private var byteCount: Int { segments.reduce(snapshots.byteCount) { $0 + $1.byteCount } }

    // MARK: Keeping and deleting

    /// Retains the compacted segments that a ``LogHold`` still needs, before the member deletes the others.
    mutating func retain(_ compacted: [RetainedSegment]) {
        try? refreshSnapshots()
        for var segment in compacted {
            do throws(FileError) {
                guard segment.last > firstNeeded else {
                    state.deletedIndex = max(state.deletedIndex, segment.last)
                    continue
                }
                let path: String = Storage.segmentPath(segment.number)
                segment.byteCount = try RetentionFiles.size(of: path, in: fileSystem)
                try segment.writeIndex(in: fileSystem)
                try fileSystem.syncDirectory(Storage.logDirectory)
                try fileSystem.rename(path, to: RetentionFiles.segmentPath(segment.number))
                segment.placements = []
                segments.removeAll { $0.number == segment.number }
                segments.append(segment)
            } catch {
                RetainedSegment.remove(segment.number, in: fileSystem)
                giveUp(through: segment.last)
            }
        }
    }

    mutating func review(_ review: RetentionReview) -> RetentionReport {
        if review.firstSegment != nil { isLoaded = false }
        do throws(FileError) {
            if !isLoaded { try load(review) }
            if state.holds.isEmpty { state.deletedIndex = max(state.deletedIndex, review.base) }
            try refreshSnapshots()
            for change in review.changes { change.apply(to: &state.holds) }
        } catch {
            report.isIncomplete = true
        }
        if isLoaded { trim(review) }
        (report.status.holds, report.status.deletedIndex) = (state.holds, state.deletedIndex)
        report.status.byteCount = byteCount
        report.status.lossCount += report.lostEntries.count + report.lostStates.count
        return exchange(&report, with: RetentionReport(status: report.status))
    }

    /// Rereads the list of snapshots, and reports the log holds whose snapshot the member has deleted itself, because
    /// of a full disk or damage.
    private mutating func refreshSnapshots() throws(FileError) {
        let served: [LogHold] = state.active.filter { $0.needsState && hasState($0) }
        try snapshots.refresh()
        report.lostStates += served.filter { !hasState($0) }.map(\.name)
    }

    private func hasState(_ hold: LogHold) -> Bool {
        state.deletedIndex == .zero || snapshots.newest(in: state.deletedIndex...hold.index) != nil
    }

    private mutating func trim(_ review: RetentionReview) {
        removeUnneeded()
        share.set(byteCount: byteCount, reserveBytes: review.reserveBytes)
        let limit: (own: Int, all: Int) = share.limit(freeBytes: fileSystem.space()?.freeBytes)
        let allowed: Int = review.mustFreeSpace ? 0 : limit.own
        while byteCount > allowed || segments.count > Self.maximumSegments, giveUpOne() {
            removeUnneeded()
        }
        share.set(byteCount: byteCount, reserveBytes: review.reserveBytes)
        report.status.budgetBytes = state.holds.isEmpty ? 0 : limit.all
        guard
            state.deletedIndex != stored.deletedIndex
                || state.holds.map(\.name) != stored.holds.map(\.name)
        else { return }
        if (try? state.store(in: fileSystem)) != nil {
            stored = state
        } else {
            report.isIncomplete = true
        }
    }

    /// Returns the index after which the log must be kept for a log hold.
    ///
    /// If the hold needs the state too, that is the index of the newest snapshot at or before the hold. Without such a
    /// snapshot it is zero while the log is complete, because the state can be rebuilt from the initial state, which
    /// needs no snapshot file.
    private func start(of hold: LogHold) -> LogIndex {
        guard hold.needsState else { return hold.index }
        return snapshots.newest(in: state.deletedIndex...hold.index)
            ?? (state.deletedIndex == .zero ? .zero : hold.index)
    }

    /// The lowest index after which any log hold needs the entries.
    private var firstNeeded: LogIndex { state.active.map(start).min() ?? LogIndex(.max) }

    private mutating func removeUnneeded() {
        let first: LogIndex = firstNeeded
        let unneeded: [RetainedSegment] = Array(segments.prefix { $0.last <= first })
        segments.removeFirst(unneeded.count)
        for segment in unneeded {
            RetainedSegment.remove(segment.number, in: fileSystem)
            state.deletedIndex = max(state.deletedIndex, segment.last)
        }
        // Keep the snapshot that each log hold starts from, and also the first one after its index. Otherwise a hold
        // that always lags behind the member's current snapshots would never reach a newer snapshot, and the older one
        // could never be deleted.
        let wanted: [LogIndex?] = state.active.filter(\.needsState).flatMap { hold in
            [start(of: hold), snapshots.all.first { $0.index > hold.index }?.index]
        }
        snapshots.remove { !wanted.contains($0) }
    }

    /// Deletes one retained snapshot or segment to free space, even if a log hold needs it.
    ///
    /// Snapshots are deleted first, because a log-shipping receiver can continue without them but not without entries.
    /// - Returns: False if nothing is left to delete.
    private mutating func giveUpOne() -> Bool {
        let holds: [LogHold] = state.active.filter(\.needsState)
        let (starts, retained): ([LogIndex], [LogIndex]) = (
            holds.map(start), snapshots.all.map(\.index)
        )
        if let index = retained.first(where: { !starts.contains($0) }) ?? retained.first {
            report.lostStates += zip(holds, starts).filter { $1 == index }.map(\.0.name)
            snapshots.remove { $0 == index }
            return true
        }
        guard !segments.isEmpty else { return false }
        let oldest: RetainedSegment = segments.removeFirst()
        RetainedSegment.remove(oldest.number, in: fileSystem)
        giveUp(through: oldest.last)
        return true
    }

    private mutating func giveUp(through last: LogIndex) {
        for hold in state.active where start(of: hold) < last {
            report.lostStates.removeAll { $0 == hold.name }
            if hold.index < last {
                report.lostEntries.append(hold.name)
            } else {
                report.lostStates.append(hold.name)
            }
        }
        state.deletedIndex = max(state.deletedIndex, last)
    }

    private mutating func load(_ review: RetentionReview) throws(FileError) {
        if state.holds.isEmpty {
            stored = try HoldsFile.read(from: fileSystem) ?? HoldsFile()
            state = stored
        }
        let names: [String] = try fileSystem.list(Storage.logDirectory)
        let live: Set<UInt64> = Set(RetentionFiles.numbers(among: names, of: Storage.segmentPath))
        let kept: [UInt64] = RetentionFiles.numbers(among: names, of: RetentionFiles.segmentPath)
        let indexed: [UInt64] = RetentionFiles.numbers(among: names, of: RetentionFiles.indexPath)
        var found: [RetainedSegment] = []
        for number in Set(kept + indexed).sorted() {
            let path: String = RetentionFiles.segmentPath(number)
            // A segment is renamed when it is retained, but a power failure can undo that. So a file that has its
            // original name belongs to the Raft log only if it is not before the log's first segment.
            let isInUse: Bool = live.contains(number) && number >= review.firstSegment ?? 0
            guard !isInUse, var segment = try RetainedSegment.readIndex(of: number, in: fileSystem)
            else {
                RetainedSegment.remove(number, in: fileSystem)
                continue
            }
            if live.contains(number) {
                try fileSystem.rename(Storage.segmentPath(number), to: path)
            }
            do throws(FileError) {
                segment.byteCount = try RetentionFiles.size(of: path, in: fileSystem)
                segment.placements = []
                found.append(segment)
            } catch {
                guard error.reason == .notFound else { throw error }
                RetainedSegment.remove(number, in: fileSystem)
                giveUp(through: segment.last)
            }
        }
        (segments, isLoaded) = (found, true)
    }

    // MARK: Reading

    /// Returns the lowest index after which the retained segments hold every entry through `base`, the index just
    /// before the Raft log.
    func firstIndex(leadingTo base: LogIndex) -> LogIndex {
        segments.reversed().reduce(base) { $1.last >= $0 ? min($0, $1.base) : $0 }
    }

    /// A part of the stream of shipped entries; nil if the member does not have the entry after `index`.
    /// - Throws: If the disk has failed a read.
    func stream(after index: LogIndex, _ range: ShipmentRange, _ reader: inout ShipmentReader)
        throws(RaftError) -> [UInt8]?
    {
        guard let segment = segments.last(where: { $0.base <= index && index < $0.last }) else {
            return nil
        }
        var range: ShipmentRange = range
        range.skipped = Set(range.skipped + segments.flatMap(\.decisions).map(\.command)).sorted()
        do throws(RaftError) {
            return try reader.encode(range, from: index.next) { [range] () throws(RaftError) in
                try segment.entries(
                    after: index, maximumBytes: range.count, in: fileSystem, of: identity)
            }
        } catch {
            guard error.code == .logDamaged else { throw error }
            return nil
        }
    }
}
