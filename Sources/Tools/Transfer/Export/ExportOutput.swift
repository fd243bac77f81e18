// SPDX-License-Identifier: Apache-2.0

import SwiftRaftRDB

/// One attempt to write an exported RDB file.
package final class ExportOutput {
    package private(set) var byteCount: Int = 0
    private let write: ([UInt8]) throws -> Void
    private var header: [UInt8] = []

    package init(write: @escaping ([UInt8]) throws -> Void) { self.write = write }

    /// Writes the whole file.
    /// - Returns: A sentence that says which servers can load the file, and a warning if some cannot read all of it.
    package func copy(_ next: @escaping ExportSource.Parts) throws -> (
        summary: String, warning: String?
    ) {
        let warning: ExportWarning = try ExportWarning { [self] in
            let part: [UInt8] = try next()
            header += part.prefix(9 - header.count)
            byteCount += part.count
            if !part.isEmpty { try write(part) }
            return part
        }
        let version: Int = Int(header.text.drop { !$0.isNumber }) ?? 0
        let servers: String =
            version <= RDBOutput.newestSharedVersion
            ? "Redis and Valkey" : RDBDialect(version: version) == .valkey ? "Valkey" : "Redis"
        return (
            "Exported \(byteCount) bytes in RDB version \(version), for \(servers).", warning.text
        )
    }
}
