// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The trace that one change leaves in a ``SimulatedDatabase``.
struct DatabaseRow: Equatable {
    enum Kind: UInt8 {
        /// The value is the command, and the stamp is its log index.
        case command
        /// The value is the timer's deadline.
        case timerSet
        /// The value is the timer's deadline, and the stamp is the time at which it has fired.
        case timerFired
        /// The value is the new machine version.
        case migration
    }

    let kind: Kind
    let value: UInt64
    var stamp: UInt64 = 0
}

/// One transaction of a ``SimulatedDatabase``, or one part of its snapshot.
struct DatabaseRecord {
    var rows: [DatabaseRow]
    var metadata: [(key: Int64, value: [UInt8]?)]

    var encoded: [UInt8] {
        var writer: ByteWriter = ByteWriter()
        writer.write(UInt32(rows.count))
        for row in rows {
            writer.write(row.kind.rawValue)
            writer.write(row.value)
            writer.write(row.stamp)
        }
        for (key, value) in metadata {
            writer.write(key)
            (value != nil).write(to: &writer)
            writer.write(counted: value ?? [])
        }
        return writer.bytes
    }
}

extension DatabaseRecord {
    init(_ bytes: [UInt8]) throws(DecodingFailure) {
        self.init(rows: [], metadata: [])
        var reader: ByteReader = ByteReader(bytes)
        for _ in 0..<(try reader.read(UInt32.self)) {
            guard let kind = DatabaseRow.Kind(rawValue: try reader.read()) else {
                throw DecodingFailure("a kind of row", at: reader.position - 1)
            }
            rows.append(DatabaseRow(kind: kind, value: try reader.read(), stamp: try reader.read()))
        }
        while reader.remaining > 0 {
            let (key, hasValue): (Int64, Bool) = (try reader.read(), try Bool(from: &reader))
            let value: [UInt8] = try reader.readCounted()
            metadata.append((key, hasValue ? value : nil))
        }
    }
}

/// The file of a ``SimulatedDatabase``: a sequence of records, each with its length and CRC32C, and padded to a sector.
///
/// A commit appends a record and does not sync. The first record that is not intact ends the file. So a commit is
/// atomic, and a power cut can undo the latest ones. Each checksum also covers the previous one, as in SQLite's WAL. Otherwise a
/// power cut could bring back a discarded record behind newer ones.
enum DatabaseFile {
    /// The position after a record.
    struct End {
        var offset: Int = 0
        var checksum: UInt32 = 0

        fileprivate func following(_ payload: [UInt8]) -> End {
            var writer: ByteWriter = ByteWriter(payload)
            writer.write(checksum)
            return End(
                offset: offset + paddedLength(of: payload),
                checksum: CRC32C.checksum(writer.bytes, in: writer.bytes.indices))
        }
    }

    struct Contents {
        var records: [DatabaseRecord] = []
        /// The end of the last intact record.
        var end: End = End()
    }

    static let directory: String = "machine"
    static let name: String = "rows"
    static let path: String = "\(directory)/\(name)"

    static func contents(of bytes: [UInt8]) -> Contents {
        var contents: Contents = Contents()
        while contents.end.offset < bytes.count {
            var reader: ByteReader = ByteReader(bytes, in: contents.end.offset..<bytes.count)
            guard let count = try? reader.read(UInt32.self), count > 0,
                let checksum = try? reader.read(UInt32.self),
                let payload = try? reader.read(count: Int(count)),
                case let end = contents.end.following(payload), end.checksum == checksum,
                let record = try? DatabaseRecord(payload)
            else { break }
            contents.records.append(record)
            contents.end = end
        }
        return contents
    }

    /// Reads the file or creates it, and removes what follows the last intact record.
    static func open(on disk: SimulatedDisk) throws -> Contents {
        let exists: Bool = disk.visibleImage(path) != nil
        let file: FileHandle = try disk.open(path, exists ? .update : .create)
        defer { disk.close(file) }
        var bytes: [UInt8] = []
        _ = try disk.read(file, at: 0, count: disk.size(of: file), into: &bytes)
        let contents: Contents = contents(of: bytes)
        if contents.end.offset < bytes.count {
            try disk.truncate(file, to: contents.end.offset)
            try disk.sync(file)
        }
        return contents
    }

    /// Writes a record, and returns its end.
    static func write(_ payload: [UInt8], at start: End, on disk: SimulatedDisk) throws -> End {
        let end: End = start.following(payload)
        var writer: ByteWriter = ByteWriter()
        writer.write(UInt32(payload.count))
        writer.write(end.checksum)
        writer.bytes += payload
        writer.bytes += [UInt8](repeating: 0, count: paddedLength(of: payload) - writer.bytes.count)
        let file: FileHandle = try disk.open(path, .update)
        defer { disk.close(file) }
        try disk.write(file, at: start.offset, writer.bytes)
        return end
    }

    static func sync(on disk: SimulatedDisk) throws {
        let file: FileHandle = try disk.open(path, .update)
        defer { disk.close(file) }
        try disk.sync(file)
    }

    private static func paddedLength(of payload: [UInt8]) -> Int {
        let sector: Int = SimulatedDisk.sectorLength
        return (8 + payload.count + sector - 1) / sector * sector
    }
}
