// SPDX-License-Identifier: Apache-2.0

/// Rewrites the bytes of a command from a legacy log; see ``Migration``.
package typealias CommandMigration = @Sendable ([UInt8]) throws(DecodingFailure) -> [UInt8]

/// Converts a legacy directory (identity 2, log segment 1, no snapshots) to the current formats.
///
/// Every entry keeps its index, term and time, and is converted without regard to the others. Members therefore agree
/// on the entries they share, however their logs differ.
///
/// The whole log is checked before the first change. Then each segment is replaced atomically, oldest first, and the
/// identity last: as long as the identity is a legacy one, the next start continues with the first legacy segment.
struct Migration {
    private let identity: Identity
    private let fileSystem: any FileSystem
    private let migrateCommand: CommandMigration

    /// Converts a locked data directory from the legacy formats to the current ones.
    /// - Returns: The identity as it is now stored.
    /// - Throws: `.logDamaged` or `.undecodableEntry` before anything is changed; `.noSpace`, `.inputOutput`.
    static func run(
        _ legacy: Founding, in fileSystem: any FileSystem,
        commands migrateCommand: @escaping CommandMigration
    ) throws(RaftError) -> Founding {
        let migration = Migration(
            identity: legacy.identity, fileSystem: fileSystem, migrateCommand: migrateCommand)
        let numbers = try Storage.existingSegmentNumbers(in: fileSystem)
        if !numbers.isEmpty {
            try migration.convert(numbers, isDryRun: true)
            // If an earlier migration was killed, a segment that it replaced may be visible but not yet durable.
            try reporting { () throws(FileError) in
                try fileSystem.syncDirectory(Storage.logDirectory)
            }
            try migration.convert(numbers, isDryRun: false)
        }
        var founding = legacy
        founding.isLegacy = false
        try founding.store(in: fileSystem)
        return founding
    }

    private func convert(_ numbers: [UInt64], isDryRun: Bool) throws(RaftError) {
        var convertedEnd = LogMark.none
        // The log state at the end of the previous segment; nil if an earlier migration has converted that segment.
        var state: LogState? = LogState()
        for number in 1...(numbers.last ?? 1) {
            var reader = try open(number)
            defer { reader.close() }
            guard reader.header.life.isLegacy else {
                (convertedEnd, state) = (reader.header.sealed, nil)
                continue
            }
            guard state ?? reader.header.base == reader.header.base else {
                throw .damage(reader.path, at: 104, "it does not continue the previous segment")
            }
            let successor = number == numbers.last ? nil : try open(number + 1)
            successor?.close()
            let segment = try convert(
                &reader, upTo: successor?.header.previous, after: convertedEnd)
            (convertedEnd, state) = (segment.header.sealed, segment.state)
            guard !isDryRun else { continue }
            try reporting { () throws(FileError) in
                let file = try Segment.create(
                    in: fileSystem, header: segment.header, batches: segment.batches
                ).file
                defer { fileSystem.close(file) }
                // Truncate every segment but the last to its used length. Recovery takes a segment that is shorter than
                // its capacity as proof that another one follows.
                guard successor != nil else { return }
                try fileSystem.truncate(file, to: segment.header.sealed.position.offset)
            }
        }
    }

    private func open(_ number: UInt64) throws(RaftError) -> SegmentReader {
        try SegmentReader.open(number, in: fileSystem, identity: identity, acceptingLegacy: true)
    }

    /// Converts the batches of one legacy segment that a start of the old release would have kept.
    /// - Parameter limit: Where the next segment says that this one ends; nil for the last, whose tail may be torn.
    private func convert(
        _ reader: inout SegmentReader, upTo limit: LogMark?, after previous: LogMark
    ) throws(RaftError) -> (header: SegmentHeader, batches: [UInt8], state: LogState) {
        let old = reader.header
        try reader.requireSize(limit?.position.offset ?? old.capacity)
        let life = SegmentLife(identity: identity, number: old.life.number, salt: old.life.salt)
        var scan = SegmentScan(header: old, limit: limit, state: old.base)
        var (batches, end, state) = (ByteWriter(), life.start, old.base)
        while let batch = try scan.next(&reader) {
            var records = reader.records(of: batch)
            var converted: [UInt8] = []
            for _ in 0..<batch.header.recordCount {
                let entry: LogEntry
                do throws(DecodingFailure) {
                    entry = try LogEntry(from: &records, group: identity.group)
                } catch {
                    throw .damage(reader.path, at: batch.offset, "expected \(error.expected)")
                }
                converted += try entry.migrated(in: identity.group, migrateCommand).bytes
            }
            let checksum = batch.header.write(
                copying: ByteReader(converted), to: &batches, after: end, life: life, mark: previous
            )
            let offset = SegmentHeader.blockLength + batches.bytes.count
            end = LogMark(LogPosition(segment: life.number, offset: offset), checksum: checksum)
            state = batch.header.state
        }
        try scan.requireSound(&reader)
        let header = SegmentHeader(
            identity: identity, life: life,
            capacity: end.position.offset + SegmentHeader.blockLength, previous: previous,
            sealed: end, base: old.base)
        return (header, batches.bytes, state)
    }
}

extension LogEntry {
    /// This entry of a legacy segment in the current format.
    /// - Throws: `.undecodableEntry` if the current format cannot express it.
    func migrated(
        in group: GroupID, _ migrateCommand: CommandMigration
    ) throws(RaftError) -> LogEntry {
        var reader = ByteReader(bytes, in: Self.headerLength..<bytes.count)
        var body = ByteWriter(capacity: bytes.count)
        do throws(DecodingFailure) {
            switch kind {
            case .termStart, .tick, .configuration: return self
            // The legacy format stored only the machine version, and no version of the library.
            case .versions: Versions(machine: try MachineVersion(from: &reader)).write(to: &body)
            case .commands:
                for _ in 0..<commandCount {
                    try Self.migrateRecord(from: &reader, to: &body, migrateCommand)
                }
            }
            try reader.finish()
            guard Self.headerLength + body.bytes.count <= Self.maximumLength else {
                throw DecodingFailure("an entry of at most \(Self.maximumLength) bytes", at: 0)
            }
        } catch {
            throw RaftError(
                .undecodableEntry,
                "cannot migrate log entry \(index) to the current format: expected \(error.expected). "
                    + "The data directory is unchanged. Start the release that wrote it, and copy the data "
                    + "to a new cluster with a client")
        }
        return LogEntry(
            kind: kind, group: group, term: term, index: index, time: time,
            commandCount: commandCount, commands: [body.bytes[...]])
    }

    /// Copies one command record; only the state machine's own bytes change.
    private static func migrateRecord(
        from reader: inout ByteReader, to writer: inout ByteWriter,
        _ migrateCommand: CommandMigration
    ) throws(DecodingFailure) {
        let head = try CommandHead(from: &reader, awaiting: nil)
        var payload = reader.sub(head.payload)
        var record = ByteWriter()
        switch head.form {
        case .plain, .operation, .part, .end: break
        case .ofSession: try SessionStamp(from: &payload).write(to: &record)
        case .ofToken: try CommandToken(from: &payload).write(to: &record)
        }
        let rest = try payload.read(count: payload.remaining)
        record.write(raw: head.form.isCommand ? try migrateCommand(rest) : rest)
        writer.write(head.stream.rawValue)
        writer.write(head.sequence)
        writer.write(CommandHead.header(length: record.bytes.count, head.form))
        writer.write(raw: record.bytes)
    }
}
