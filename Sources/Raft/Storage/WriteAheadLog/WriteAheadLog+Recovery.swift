// SPDX-License-Identifier: Apache-2.0

extension WriteAheadLog {
    /// Reads a member's log, decides where it ends, and makes all of it durable.
    ///
    /// Batches after the last sync watermark may be only in the page cache. They are copied into a new segment, which
    /// is synced before this method returns. Nothing in the directory is changed until the whole log has been
    /// verified. An interruption at any point leaves a log that recovers to the same entries.
    /// - Parameters:
    ///   - founding: The log's owner. An established member must already have a log.
    ///   - origin: The metadata of the snapshot that the member starts from; nil for the group's initial state. If
    ///     the log does not reach the snapshot's last entry or conflicts with it, a new log begins after the
    ///     snapshot.
    ///   - salt: A number that was never used before in this directory, such as a random one.
    ///   - isAroundDamage: Whether a damaged log may begin after the damage, provided that its end is certain. See
    ///     ``LogRecovery/scanAroundDamage(_:)``.
    /// - Throws: `.logDamaged` if durable bytes have changed, `.foreignCluster` if a segment is another member's,
    ///   `.invalidConfiguration` if a segment has another format version, `.inputOutput`.
    /// - Complexity: O(length of the log).
    package static func recover(
        in fileSystem: any FileSystem, founding: Founding, from origin: Origin? = nil,
        salt: UInt64, options: Options = Options(), aroundDamage isAroundDamage: Bool = false
    ) throws(RaftError) -> (WriteAheadLog, RecoveredLog) {
        let numbers = try reporting { () throws(FileError) in
            try fileSystem.createDirectory(Storage.logDirectory)
            try fileSystem.syncDirectory("")
            // A segment's name may be visible but not yet durable, so sync the directory before listing it.
            try fileSystem.syncDirectory(Storage.logDirectory)
            return try Storage.segmentNumbers(in: fileSystem)
        }
        if numbers.isEmpty, founding.isEstablished {
            throw .damage(
                Storage.logDirectory, at: 0,
                "it holds no log segment, although this member has been part of a cluster")
        }
        var recovery = LogRecovery(
            fileSystem: fileSystem, identity: founding.identity, origin: origin ?? founding.origin,
            options: options)
        let end =
            isAroundDamage ? try recovery.scanAroundDamage(numbers) : try recovery.scan(numbers)
        try recovery.requireOthers()
        let sealed = try recovery.seal(end, as: (numbers.last ?? 0) + 1, salt: salt)
        try reporting { () throws(FileError) in try sealed.removeVoid(after: end) }
        let log = WriteAheadLog(
            fileSystem: fileSystem, identity: founding.identity, salt: salt, options: options,
            segment: sealed.segment, replay: recovery.replay)
        return (log, try recovery.recovered(boot: sealed.segment.life.number))
    }
}

/// One run of log recovery: it scans and replays the segments, and then starts a new segment.
struct LogRecovery {
    /// The end of the log, and the position up to which it is known to be durable.
    struct End {
        /// The sync watermark: the last position that a completed sync is known to cover.
        var durable: Checkpoint
        /// The offset at which the log's last valid write batch ends, in the segment that holds the sync watermark
        /// `durable`.
        var offset = 0
    }

    /// A boundary between two batches, with the state of the log at that point.
    struct Checkpoint {
        let mark: LogMark
        let state: LogState
    }

    let fileSystem: any FileSystem
    let identity: Identity
    let origin: Origin
    let options: WriteAheadLog.Options
    var replay: LogReplay
    /// The first segment that belongs to the log.
    private(set) var firstSegment: UInt64 = 1
    /// The segment that is being read.
    private(set) var current: UInt64 = 0
    /// The errors for the damaged parts of the log that recovery has skipped; nil if recovery must fail at any damage.
    var damage: [RaftError]?
    /// The runs of consecutive entries that recovery could still read before a damaged part of the log that it has
    /// skipped.
    var fragments: [LogFragment] = []
    /// Whether recovery accepts segments in the old file format 1. It is set only for a scan whose entries are not
    /// used.
    var acceptsLegacy = false
    var hasHolds: Bool = false

    init(
        fileSystem: any FileSystem, identity: Identity, origin: Origin,
        options: WriteAheadLog.Options
    ) {
        self.fileSystem = fileSystem
        self.identity = identity
        self.origin = origin
        self.options = options
        replay = LogReplay(
            after: LogState(origin), origin: origin, of: identity.group, options: options
        )
    }

    /// Reads all segments that belong to the log, in order.
    mutating func scan(_ all: [UInt64]) throws(RaftError) -> End {
        let numbers = damage == nil ? Array(try segmentsThatCount(all)) : all
        firstSegment = numbers.first ?? 1
        current = firstSegment
        let isLater = origin.last != .zero || damage != nil
        var next = try open(numbers.first, expected: isLater ? firstSegment : 1)
        var end = End(durable: Checkpoint(mark: .none, state: replay.state))
        do throws(RaftError) {
            if let first = next?.header { end = try begin(with: first) }
        } catch {
            next?.close()
            throw error
        }
        for slot in numbers.indices {
            guard var reader = next else { break }
            defer { reader.close() }
            current = numbers[slot]
            next = try open(
                slot + 1 < numbers.count ? numbers[slot + 1] : nil, expected: numbers[slot] + 1)
            do throws(RaftError) {
                end = try scan(&reader, before: next?.header, after: end)
            } catch {
                next?.close()
                throw error
            }
        }
        // Damage has left a gap after the snapshot. Keep the entries after the gap, instead of starting a new log.
        if damage != nil, replay.terms.base.index > origin.last.index { return end }
        guard replay.terms.term(at: origin.last.index) == .term(origin.last.term) else {
            return beginAnew(after: numbers)
        }
        return end
    }

    /// The newest run of consecutive segments, back to the first one of the current log.
    ///
    /// A snapshot makes older segments obsolete. Some of them may still exist, with gaps between them.
    private func segmentsThatCount(_ numbers: [UInt64]) throws(RaftError) -> ArraySlice<UInt64> {
        guard origin.last != .zero else { return numbers[...] }
        var first = numbers.count
        while first > 0, first == numbers.count || numbers[first - 1] + 1 == numbers[first] {
            first -= 1
            let reader = try SegmentReader.open(
                numbers[first], in: fileSystem, identity: identity)
            reader.close()
            if reader.header.previous == .none { break }
        }
        return numbers[first...]
    }

    /// Discards a log that does not match the snapshot, and keeps only its term and vote.
    ///
    /// This happens if the snapshot came from another member, or was written before its last entries reached this
    /// member's disk.
    private mutating func beginAnew(after numbers: [UInt64]) -> End {
        var state = LogState(origin)
        state.sequence = replay.state.sequence
        if replay.state.hardState.term >= origin.last.term {
            state.hardState = replay.state.hardState
        }
        replay = LogReplay(
            after: state, origin: origin, of: identity.group, options: options)
        firstSegment = (numbers.last ?? 0) + 1
        return End(durable: Checkpoint(mark: .none, state: state))
    }

    /// Starts to replay the log at the first segment that exists. Earlier segments may be missing only if the snapshot
    /// covers their entries.
    ///
    /// The replay could not apply a truncation that reaches back before that segment. So log compaction must never make
    /// a segment the first one if a later write batch has such a truncation.
    private mutating func begin(with first: SegmentHeader) throws(RaftError) -> End {
        guard first.base.lastIndex <= origin.last.index || damage != nil else {
            throw .damage(
                Storage.segmentPath(first.life.number - 1), at: 0,
                "it is missing, and it held entries after index \(origin.last.index)")
        }
        restart(with: first.base)
        return End(durable: Checkpoint(mark: first.previous, state: first.base))
    }

    private func open(
        _ number: UInt64?, expected: UInt64
    ) throws(RaftError) -> SegmentReader? {
        guard let number else { return nil }
        guard number == expected else {
            throw .damage(
                Storage.segmentPath(expected), at: 0,
                "it is missing, although \(Storage.segmentPath(number)) exists")
        }
        return try SegmentReader.open(
            number, in: fileSystem, identity: identity, salvaging: damage != nil,
            acceptingLegacy: acceptsLegacy)
    }

    /// Reads one segment up to the end that its successor records. The last segment is read to its last valid batch.
    private mutating func scan(
        _ reader: inout SegmentReader, before next: SegmentHeader?, after previous: End
    ) throws(RaftError) -> End {
        let header = reader.header
        if header.previous != previous.durable.mark || header.base != replay.state {
            let found = RaftError.damage(
                reader.path, at: 72,
                "it does not continue the previous segment: it expects that to end at byte "
                    + "\(header.previous.position.offset) with entry \(header.base.lastIndex), not at byte "
                    + "\(previous.durable.mark.position.offset) with entry \(replay.state.lastIndex)"
            )
            guard damage != nil else { throw found }
            restart(with: header.base)
        }
        // A segment has its full size before its first batch, and shrinks only after a successor has recorded its
        // end. So a segment that is too short may have lost batches.
        try reader.requireSize(next?.previous.position.offset ?? header.capacity)
        var scan = SegmentScan(header: header, limit: next?.previous, state: header.base)
        while true {
            do throws(RaftError) {
                while let batch = try scan.next(&reader) { try apply(batch, of: reader) }
                try scan.requireSound(&reader)
                if next == nil, let place = reader.lastUnreadable,
                    place.upperBound > scan.offset
                {
                    throw .damage(
                        reader.path, at: place.lowerBound,
                        "the end of the log cannot be read")
                }
                return End(durable: scan.durable, offset: scan.offset)
            } catch {
                guard damage != nil, error.code == .logDamaged,
                    let state = try scan.skipDamage(&reader)
                else { throw error }
                begin(behind: error, with: state)
            }
        }
    }

    private mutating func apply(
        _ batch: SegmentReader.Batch, of reader: SegmentReader
    ) throws(RaftError) {
        let number = reader.header.life.number
        if damage != nil, let from = batch.header.truncateFrom, from <= replay.terms.base.index {
            // This write batch truncates the log at an entry that was lost to damage, so it cannot be replayed. Restart
            // the replay from the log state that the batch's header records.
            return restart(with: batch.header.state)
        }
        do throws(DecodingFailure) {
            try replay.apply(
                batch.header, records: reader.records(of: batch),
                at: LogPosition(segment: number, offset: batch.offset))
        } catch {
            // The batch's checksums are valid, so this is not a torn write, even at the end of the log.
            throw .damage(
                reader.path, at: batch.offset,
                "a batch has a valid checksum but invalid contents: expected \(error.expected)")
        }
    }

    /// The result of the recovery.
    func recovered(boot: UInt64) throws(RaftError) -> RecoveredLog {
        let tail = replay.window.entries
        var time = tail.last?.time ?? origin.time
        if tail.isEmpty, replay.state.lastIndex > replay.terms.base.index {
            let last = replay.state.lastIndex
            let job = replay.map.readJob(from: last, through: last, maximumBytes: 0)
            guard let job else { preconditionFailure("no place is known for entry \(last)") }
            let entries = try WriteAheadLog.read(
                job, in: fileSystem, identity: identity)
            time = entries.last?.time ?? origin.time
        }
        return RecoveredLog(
            origin: origin, hardState: replay.state.hardState, terms: replay.terms,
            configurations: replay.configurations,
            commit: replay.state.commit, boot: boot, time: time,
            byteCount: replay.byteCount, tail: tail, map: replay.map, firstSegment: firstSegment,
            damage: damage?.map(\.message) ?? [], decisions: replay.decisions, fragments: fragments,
            hasHolds: hasHolds)
    }
}
