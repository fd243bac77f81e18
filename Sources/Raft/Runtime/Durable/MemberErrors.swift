// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Recognizes the errors for which a member's disk or resources are to blame, and never a command.
///
/// Such an error can hit all members at the same command, for example when their disks fill together. If it counted as
/// a trap, the group would skip a valid command. A false match only stops the member, so the lists are generous.
enum MemberErrors {
    /// Error types of Foundation, swift-system and SwiftNIO, which this module cannot import.
    private static let typeNames: [String] = ["CocoaError", "POSIXError", "Errno", "IOError"]

    private static let phrases: [String] = [
        // The C library
        "no space left", "quota exceeded", "input/output error", "i/o error",
        "read-only file system",
        "too many open files", "cannot allocate memory", "out of memory", "file too large",
        "permission denied", "no such file or directory", "stale file handle",
        // SQLite
        "disk is full", "database is locked", "unable to open database", "readonly database",
        "disk image is malformed", "not a database",
        // LMDB, LevelDB and RocksDB
        "mdb_map_full", "mdb_corrupted", "mdb_panic", "io error: ", "corruption: ",
    ]

    static func contains(_ error: any Error) -> Bool {
        if error is RaftError || error is FileError || error is SystemError { return true }
        if typeNames.contains("\(type(of: error))") { return true }
        let text: String = "\(error)".lowercased()
        // An error of another type can wrap one of these domains, as a `DecodingError` does for a client's bad JSON.
        let domains: [String] = ["nscocoaerrordomain", "nsposixerrordomain"]
        return domains.contains { text.hasPrefix("error domain=\($0)") }
            || phrases.contains { text.contains($0) }
    }
}
