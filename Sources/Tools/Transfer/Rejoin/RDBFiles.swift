// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import SwiftRaftAdmin
internal import SwiftRaftRDB

/// Saves keys of a replayed cluster as RDB files.
enum RDBFiles {
    /// A payload is a type, a value, a version in 2 bytes and a checksum in 8.
    private static var trailerBytes: Int { 10 }

    /// Leaves out the keys that do not exist, or are too large for `DUMP`.
    static func save(_ keys: [StoredKey], of cluster: ReplayedCluster, to path: String) throws {
        let file: OutputFile = try OutputFile(path)
        var checksum: CRC64 = CRC64()
        var output: RDBOutput = RDBOutput(.redis)
        func flush(adding raw: ArraySlice<UInt8>) throws {
            let bytes: [UInt8] = output.take(atMost: .max) + raw
            checksum.update(bytes[...])
            try file.append(bytes)
        }
        output.beginFile(
            version: try keys.reduce(9) { version, key in
                max(
                    version,
                    Int(try cluster.value(of: key)?.payload?.suffix(trailerBytes).first ?? 0))
            })
        var database: UInt8?
        for key in keys {
            guard let value = try cluster.value(of: key), let payload = value.payload else {
                continue
            }
            guard let type = payload.first.flatMap(RDBType.init) else {
                throw Complaint("cannot encode \(key)", .failure)
            }
            if exchange(&database, with: key.database) != key.database {
                output.write(.selectDatabase)
                output.write(count: Int(key.database))
            }
            output.beginValue(type, of: RDBKey(key.name, expiry: value.deadline))
            try flush(adding: payload.dropFirst().dropLast(trailerBytes))
        }
        try flush(adding: [RDBOpcode.end.rawValue])
        try file.append(withUnsafeBytes(of: checksum.value.littleEndian) { Array($0) })
        try file.commit()
    }

    /// Converts the file `backup` of each folder, with all keys and functions.
    static func convert(_ backups: [Folder], to path: String) throws {
        let file: OutputFile = try OutputFile(path)
        let next: ExportSource.Parts = ExportSource.convert(
            snapshotCount: backups.count, to: .redis
        ) {
            try backups[$0].read("backup", $1)
        }
        while case let part = try next(), !part.isEmpty { try file.append(part) }
        try file.commit()
    }
}
