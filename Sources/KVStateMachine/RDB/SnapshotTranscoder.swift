// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftRDB

/// Converts a snapshot file into the records of an RDB file, in one pass. ``KVStore/write(_:to:)`` describes the input.
///
/// The node verifies the file's checksum only at its end, so any byte before that may be damaged.
struct SnapshotTranscoder {
    /// What is taken from the snapshot.
    enum Selection {
        case keysAndFunctions
        /// For a data group, whose functions are a copy of the directory's.
        case keys
        /// No records; only ``SnapshotTranscoder/outline`` is read.
        case outline
    }

    /// What comes next in the snapshot. A count says how many items of a list remain.
    private enum Section {
        case preamble
        case header
        case database(UInt8?)
        case keys(UInt64)
        case databaseCount
        case scriptCount, userCount, libraryCount
        case scripts(UInt32), users(UInt32), libraries(UInt32)
        case outline
        case rest
        case end
    }

    /// A collection that is being converted, and the file offset of its first element.
    private struct OpenCollection {
        let encoder: any CollectionEncoder
        let layout: CollectionLayout
        let isValid: (@Sendable (Element) -> Bool)?
        let start: Int
    }

    /// Set at the end of a sharded store's snapshot, if it was selected.
    private(set) var outline: SnapshotOutline?

    private let selection: Selection
    private var window: SnapshotWindow
    private var preamble: SnapshotPreamble = SnapshotPreamble()
    private var section: Section = .preamble
    private var collection: OpenCollection?
    /// The bytes of a long string that have yet to be copied.
    private var longStringBytes: Int = 0
    /// Set at a key whose type the RDB format cannot hold.
    private var refusal: KVError?
    /// Flags for the optional sections that the snapshot has, taken from its first byte.
    private var parts: UInt8 = 0
    /// The snapshot's cluster time. Keys and fields that have expired by then are left out.
    private var now: Int64 = 0
    /// nil until the keys of database 0 have been read.
    private var databasesLeft: UInt8?
    /// True while the keys of the current database are left out.
    private var skipsKeys: Bool = false
    /// The number of keys in all databases, and the number that an incoming slot move has staged.
    private var keyCounts: (served: UInt64, staged: UInt64) = (0, 0)
    private var usedDatabases: [UInt8] = []

    private var isSharded: Bool { parts & SnapshotCodec.shardingInFormat != 0 }

    private static var damaged: KVError {
        KVError("ERR the snapshot for the export cannot be read; try another member")
    }

    init(_ selection: Selection, partBytes: Int) {
        self.selection = selection
        window = SnapshotWindow(partBytes: partBytes)
    }

    /// Converts what is in memory.
    /// - Returns: The range of the file to pass to ``receive(_:)``, or nil after the last record.
    mutating func proceed(to output: inout RDBOutput) throws(KVError) -> Range<Int>? {
        var steps: Int = 1 << 14
        while true {
            if let collection {
                switch collection.encoder.need {
                case .element(let position):
                    guard try feed(collection, at: position, to: &output) else { return try more() }
                case .steps:
                    guard steps > 0 else { return window.pause() }
                    collection.encoder.proceed(&steps, to: &output)
                case .nothing:
                    window.position = collection.start + collection.layout.byteCount
                    self.collection = nil
                }
            } else if longStringBytes > 0 {
                let part: [UInt8] = window.withBytes {
                    $0[0..<min($0.count, longStringBytes)].bytes
                }
                guard !part.isEmpty else { return try more() }
                output.write(raw: part[...])
                window.position += part.count
                longStringBytes -= part.count
            } else if case .rest = section {
                // The RDB file gets its end only after the node has verified the snapshot.
                window.skipToFurthest()
                guard window.hasSeenEnd else { return try more() }
                return nil
            } else if case .end = section {
                return nil
            } else {
                var reader: ByteReader = window.reader
                let start: Int = reader.position
                do throws(DecodingFailure) { try read(from: &reader, to: &output) } catch {
                    return try more()
                }
                if let refusal { throw refusal }
                window.position += reader.position - start
            }
        }
    }

    mutating func receive(_ bytes: [UInt8]) {
        window.receive(bytes)
    }

    private mutating func more() throws(KVError) -> Range<Int> {
        guard let range = window.nextRead() else { throw Self.damaged }
        return range
    }

    /// - Returns: False if the element is not completely in memory.
    private mutating func feed(
        _ collection: OpenCollection, at position: ElementPosition, to output: inout RDBOutput
    ) throws(KVError) -> Bool {
        window.position = collection.start + position.offset
        let layout: CollectionLayout = collection.layout
        let type: DataType = layout.isExpiring(position) ? .orderedIndex : layout.type
        let isValid: Bool? = window.withBytes { bytes in
            guard bytes.hasWholeElement(at: 0, type) else { return nil }
            let element: Element = bytes.element(at: 0, type)
            guard collection.isValid?(element) ?? true else { return false }
            collection.encoder.take(element, to: &output)
            return true
        }
        guard isValid != false else { throw Self.damaged }
        return isValid != nil
    }

    /// Reads one record. If it throws, nothing has changed and nothing has been written.
    private mutating func read(from reader: inout ByteReader, to output: inout RDBOutput)
        throws(DecodingFailure)
    {
        switch section {
        case .preamble:
            try preamble.skipRecord(in: &reader)
            if preamble.isComplete { section = .header }
        case .header: try readHeader(from: &reader, to: &output)
        case .database(let known):
            let number: UInt8 = if let known { known } else { try reader.read() }
            _ = try reader.skip(8)
            let count: UInt64 = try reader.read()
            guard let position = SnapshotCodec.position(ofNumber: number, isSharded: isSharded)
            else {
                throw DecodingFailure("a database, not \(number)", at: reader.position)
            }
            let isStaged: Bool = position == Databases.staging
            if isStaged { keyCounts.staged = count } else { keyCounts.served &+= count }
            if !isStaged, count > 0 { usedDatabases.append(position) }
            skipsKeys = selection == .outline || isStaged
            section = .keys(count)
            guard !skipsKeys else { return }
            output.write(.selectDatabase)
            output.write(count: Int(position))
            output.write(.databaseSize)
            output.write(number: count)
            output.write(count: 0)  // A hint: the keys with a TTL.
        case .keys(0): section = .databaseCount
        case .keys(let count):
            try readKey(from: &reader, to: &output)
            section = .keys(count - 1)
        case .databaseCount:
            let left: UInt8 =
                if let databasesLeft { databasesLeft } else {
                    try reader.read() & SnapshotCodec.databaseCountBits
                }
            (section, databasesLeft) = left > 0 ? (.database(nil), left - 1) : (.scriptCount, 0)
        case .scriptCount:
            section = .scripts(try count(of: SnapshotCodec.scriptsInFormat, in: &reader))
        case .scripts(0): section = .userCount
        case .scripts(let count):
            _ = try reader.skip(8)
            _ = try reader.readCountedRange()
            section = .scripts(count - 1)
        case .userCount: section = .users(try count(of: SnapshotCodec.usersInFormat, in: &reader))
        case .users(0): section = .libraryCount
        case .users(let count):
            _ = try reader.readCountedRange()
            _ = try reader.skip(8)
            for _ in 0..<(try reader.read(UInt32.self)) { _ = try reader.readCountedRange() }
            section = .users(count - 1)
        case .libraryCount:
            section = .libraries(try count(of: SnapshotCodec.librariesInFormat, in: &reader))
        case .libraries(0): section = selection == .outline ? .outline : .rest
        case .libraries(let count):
            let code: [UInt8] = try reader.readCounted()
            if selection == .keysAndFunctions { output.write(library: code) }
            section = .libraries(count - 1)
        case .outline:
            outline = try readOutline(from: &reader)
            section = .end
        case .rest, .end: break
        }
    }

    private func readOutline(from reader: inout ByteReader) throws(DecodingFailure)
        -> SnapshotOutline
    {
        if parts & SnapshotCodec.limitInFormat != 0 { _ = try reader.skip(8) }
        if parts & SnapshotCodec.memberLimitsInFormat != 0 {
            _ = try MemberLimits(restoring: &reader)
        }
        _ = try reader.skip(8)
        let (slots, map) = try ShardState.readSlotsAndMap(from: &reader)
        return SnapshotOutline(
            slots: slots, map: map, keyCount: keyCounts.served, usedDatabases: usedDatabases,
            stagedKeyCount: keyCounts.staged)
    }

    /// Reads the number of items of an optional section; 0 if the snapshot lacks the section.
    private func count(of part: UInt8, in reader: inout ByteReader) throws(DecodingFailure)
        -> UInt32
    {
        parts & part == 0 ? 0 : try reader.read()
    }

    private mutating func readHeader(from reader: inout ByteReader, to output: inout RDBOutput)
        throws(DecodingFailure)
    {
        let parts: UInt8 = try reader.read(UInt8.self) &- SnapshotCodec.format
        let (now, clock, _): (Int64, ClockSetting, MicrosecondClock) = try LogClock.read(
            from: &reader)
        output.timeOffset = clock.lead
        _ = try reader.skip(parts & SnapshotCodec.secretInFormat == 0 ? 8 : 16)
        (self.parts, self.now, section) = (parts, now, .database(0))
        if selection == .outline, !isSharded { section = .end }
        guard selection == .keysAndFunctions else { return }
        output.write(.auxiliary)
        output.write(string: Array("ctime".utf8))
        output.write(string: Array(String((now &- clock.lead) / 1000).utf8))
    }

    private mutating func readKey(from reader: inout ByteReader, to output: inout RDBOutput)
        throws(DecodingFailure)
    {
        let start: Int = reader.position
        let flags: UInt8 = try reader.read()
        let deadline: Int64? = flags & 1 == 0 ? nil : try reader.read()
        _ = try reader.skip(4)
        let key: RDBKey = RDBKey(try reader.readCounted(), expiry: deadline)
        let isSkipped: Bool = skipsKeys || deadline.map { $0 <= now } ?? false
        guard flags >= 2 else {
            let length: Int = Int(try reader.read(UInt32.self))
            guard length <= LongValues.threshold else {
                guard !isSkipped else { return window.position += length }
                output.beginValue(.string, of: key)
                output.write(count: length)
                return longStringBytes = length
            }
            let value: Range<Int> = try reader.skip(length)
            guard !isSkipped else { return }
            output.beginValue(.string, of: key)
            return unsafe reader.withBytes(in: value) { unsafe output.write(string: $0) }
        }
        let mainBytes: UInt64 = try reader.read()
        let expiringBytes: UInt64 =
            HashFlags(rawValue: flags).contains(.expiringFields) ? try reader.read() : 0
        guard let type = DataType.numbered((flags & ~HashFlags.all.rawValue) >> 1),
            type != .string, max(mainBytes, expiringBytes) < 1 << 48,
            type.layout == .fields || expiringBytes == 0
        else { throw DecodingFailure("a collection", at: start) }
        let layout: CollectionLayout = CollectionLayout(
            type: type, mainBytes: Int(mainBytes), expiringBytes: Int(expiringBytes))
        guard !isSkipped else { return window.position += layout.byteCount }
        do throws(KVError) {
            collection = OpenCollection(
                encoder: try layout.encoder(of: key, at: now), layout: layout,
                isValid: type.descriptor.isValid,
                start: window.position + reader.position - start)
        } catch {
            refusal = error
        }
    }
}
