// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import SwiftRaftRDB

/// One attempt to write an exported RDB file.
final class ExportOutput {
    /// Returns the next bytes of the file, and none at the end.
    typealias Parts = () throws -> [UInt8]

    private(set) var byteCount: Int = 0
    /// nil for standard output.
    private let file: SnapshotDestination?
    private var header: [UInt8] = []

    init(_ file: SnapshotDestination?) { self.file = file }

    /// Writes the whole file, and says which servers can load it.
    func copy(_ next: @escaping Parts) throws {
        let warning: ExportWarning = try ExportWarning { [self] in
            let part: [UInt8] = try next()
            if !part.isEmpty { try write(part) }
            return part
        }
        try file?.commitUnverified()
        let version: Int = Int(header.text.drop { !$0.isNumber }) ?? 0
        let servers: String =
            version <= RDBOutput.newestSharedVersion
            ? "Redis and Valkey" : RDBDialect(version: version) == .valkey ? "Valkey" : "Redis"
        Console.show(
            "Exported \(byteCount) bytes in RDB version \(version), for \(servers).\n",
            to: .standardError)
        for line in warning.text?.wrapped(to: 80) ?? [] {
            Console.show(line + "\n", to: .standardError)
        }
    }

    private func write(_ bytes: [UInt8]) throws(Complaint) {
        header += bytes.prefix(9 - header.count)
        byteCount += bytes.count
        if let file { return try file.append(bytes) }
        guard Console.write(bytes, to: .standardOutput) else {
            throw Complaint("cannot write to standard output", .inputOutput)
        }
    }
}
