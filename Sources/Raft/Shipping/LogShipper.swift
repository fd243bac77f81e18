// SPDX-License-Identifier: Apache-2.0

/// Answers the log shipping requests of receivers such as standbys, and remembers which entries they still need.
struct LogShipper: Sendable {
    /// All decisions to skip a command in the log on disk, including those that have been applied.
    var decisions: SkipDecisions
    /// True while the member retains log for receivers (``LogHold``), so that compacted entries may still be on its disk.
    var isRetaining: Bool = false
    /// The lowest log indexes that log-shipping receivers have asked for, in the current two-second period and in the
    /// one before. The member postpones a snapshot that would delete the entries after them.
    private var positions: (current: LogIndex?, earlier: LogIndex?)
    private var periodEnd: MonotonicTime = .zero

    private static var maximumBytes: Int { 16 << 20 }

    init(decisions: SkipDecisions) { self.decisions = decisions }

    /// Whether compacting the log from `base` through `snapshot` would delete entries that a log-shipping receiver is
    /// still reading.
    func needsLog(before snapshot: LogIndex, base: LogIndex) -> Bool {
        func isNeeded(_ position: LogIndex?) -> Bool {
            position.map { $0 >= base && $0 < snapshot } ?? false
        }
        return isNeeded(positions.current) || isNeeded(positions.earlier)
    }

    mutating func noteRead(after index: LogIndex, at now: MonotonicTime) {
        if now >= periodEnd {
            (positions, periodEnd) = ((nil, positions.current), now + .seconds(2))
        }
        positions.current = min(index, positions.current ?? index)
    }

    func entries(after index: LogIndex, offset: Int, count: Int, of replica: borrowing Replica)
        -> ShippingWork
    {
        let applied: LogIndex = replica.applyQueue.applied
        let isCompacted: Bool = index < replica.core.log.base.index
        guard !isCompacted || isRetaining else { return .done(.failure(.compacted)) }
        guard index < applied || isCompacted else {
            return .done(.success(Shipment(index: applied, bytes: [])))
        }
        let skipped: [CommandPosition] =
            decisions.all.filter { $0.index <= applied }.map(\.command)
            + replica.containment.gate.skipped
        let range: ShipmentRange = ShipmentRange(
            offset: max(0, offset), count: max(0, min(count, Self.maximumBytes)),
            skipped: Set(skipped).sorted())
        guard !isCompacted else {
            return .read(.shipping(.retainedEntries(after: index, range))) { result in
                guard let result else { return .failure(.unavailable) }
                return result.isEmpty
                    ? .failure(.compacted)
                    : .success(Shipment(index: applied, bytes: Array(result.dropFirst())))
            }
        }
        let first: LogIndex = replica.log.window.first
        guard index.next < first else {
            let bytes: [UInt8] = range.encode(replica.log.window.entries(index.next..<applied.next))
            return .done(.success(Shipment(index: applied, bytes: bytes)))
        }
        guard
            let job = replica.log.map.readJob(
                from: index.next, through: min(applied, first.previous), maximumBytes: range.count)
        else { return .done(.failure(.compacted)) }
        return .read(.shipping(.entries(job, range))) { bytes in
            bytes.map { .success(Shipment(index: applied, bytes: $0)) } ?? .failure(.unavailable)
        }
    }

    /// Finds the newest snapshot at or before `wanted`, among those after which the member still has the log. If all of
    /// those are later, it finds the oldest of them.
    /// - Parameter initial: The snapshot at index zero, if the log may still begin there.
    static func snapshot(notAfter wanted: LogIndex, base: LogIndex, initial: [UInt8]?)
        -> ShippingWork
    {
        .read(.shipping(.listSnapshots(base: base))) { list in
            var (reader, usable): (ByteReader, [LogIndex]) = (ByteReader(list ?? []), [])
            guard let first = try? reader.read(UInt64.self) else { return .failure(.unavailable) }
            while let number = try? reader.read(UInt64.self) {
                if number >= max(1, first) { usable.append(LogIndex(number)) }
            }
            if initial != nil, first == 0 { usable.append(.zero) }
            guard let index = usable.first(where: { $0 <= wanted }) ?? usable.last else {
                return .failure(.unavailable)
            }
            return .success(Shipment(index: index, bytes: index == .zero ? initial ?? [] : []))
        }
    }
}

extension Member {
    /// Handles a log-shipping request for entries or a snapshot, from a receiver outside the cluster such as a standby.
    /// - Parameter initialState: Returns the encoded state before the first entry. See ``Applier/initialState(_:at:)``.
    package mutating func ship(
        _ request: ShippingRequest, at now: Moment, initialState: (Origin) -> [UInt8]?
    ) -> ShippingWork {
        guard isParticipating, let founding, let base = replica?.core.log.base.index,
            replica?.mayShareState == true
        else { return .done(.failure(.unavailable)) }
        switch request {
        case .entries(let index, let offset, let count):
            if index >= base { replica?.shipper.noteRead(after: index, at: now.monotonic) }
            return replica.map {
                $0.shipper.entries(after: index, offset: offset, count: count, of: $0)
            }
                ?? .done(.failure(.unavailable))
        case .snapshot(let index):
            let mayHaveStart: Bool =
                base == .zero || retention.isActive && retention.status.deletedIndex == .zero
            let state: [UInt8]? =
                mayHaveStart && founding.origin.last == .zero ? initialState(founding.origin) : nil
            let initial: [UInt8]? = state.map { state in
                var writer: ByteWriter = ByteWriter(
                    Snapshot.head(founding.origin, of: founding.identity) + state)
                writer.write(UInt64(writer.bytes.count))
                writer.write(CRC32C.checksum(writer.bytes, in: writer.bytes.indices))
                return writer.bytes
            }
            return LogShipper.snapshot(notAfter: index, base: base, initial: initial)
        }
    }
}

extension Applier where Machine: ~Copyable {
    /// True if creating a second state machine cannot affect the first, because its state is a value or is in the
    /// library's files.
    static var allowsSecondInstance: Bool {
        Machine.applyScheduling != .blocking
            && (Machine._tiering != nil || Machine.Capture.self == Machine.self)
    }

    /// Returns the session table and the state machine as they are before the first entry, encoded as in a snapshot.
    package static func initialState(_ environment: Machine.Environment, at origin: Origin)
        -> [UInt8]?
    {
        var applier: Applier = Applier(environment)
        var writer: ByteWriter = ByteWriter()
        guard (try? applier.begin(at: origin)) != nil else { return nil }
        applier.sessions.write(to: &writer)
        Machine.write(applier.machine.capture(), to: &writer)
        return writer.failure == nil ? writer.bytes : nil
    }
}
