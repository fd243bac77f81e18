// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftJSON
import SwiftRaftPlatform

/// `kvcli snapshot …`: backups.
enum SnapshotCommand: Equatable {
    /// To a file, or to a folder that keeps so many.
    case save(String, keeping: Int? = nil)
    case status(String)
    case restore(String, directory: String)
    case merge([String], into: String)

    /// Reads and verifies a backup.
    static func look(at file: String) throws(Complaint) -> BackupFile {
        do throws(RaftError) { return try BackupFile(file) } catch { throw Complaint(error) }
    }

    /// Copies a backup into the data directory of a new member.
    static func restore(_ file: String, into directory: String) throws(Complaint) -> BackupFile {
        do throws(RaftError) {
            return try BackupFile.restore(file, into: directory)
        } catch {
            throw Complaint(error)
        }
    }
}

extension Complaint {
    /// The complaint for a `RaftError`, or the error itself if it is a complaint; nil for any other error.
    static func known(_ error: any Error) -> Complaint? {
        error as? Complaint ?? (error as? RaftError).map { Complaint($0) }
    }

    /// What is wrong with a backup, or where it was to go.
    init(_ error: RaftError) {
        let code: ExitCode =
            switch error.code {
            case .logDamaged, .invalidConfiguration, .undecodableEntry, .unsupportedMachineVersion:
                .invalidInput
            case .inputOutput, .noSpace: .inputOutput
            case .directoryLocked, .directoryUnusable, .foreignCluster, .transport, .removed:
                .failure
            }
        self.init(error.message, code)
    }
}

extension Backup {
    /// What it says of itself, for people or programs.
    func render(_ format: Arguments.Format) -> String {
        let list = members.map { "\($0.id)=\($0.address)" }.joined(separator: ",")
        let hash = Self.hexadecimal(checksum)
        let rows = [
            ["cluster", "\(cluster)"], ["index", "\(index)"],
            ["term", "\(term)"],
            ["time", time.milliseconds.timeText],
            ["members", list], ["machine version", "\(machineVersion)"],
            ["bytes", "\(byteCount)"], ["hash", hash],
        ]
        switch format {
        case .simple: return Table(header: rows[0], rows: Array(rows[1...])).text(isBoxed: false)
        case .table: return Table(header: ["BACKUP", ""], rows: rows).text(isBoxed: true)
        case .json:
            let fields: [(String, JSON)] = [
                ("clusterId", .string("\(cluster)")),
                ("index", .integer(index.rawValue)),
                ("term", .integer(term.rawValue)),
                ("time", .string(time.milliseconds.timeText)),
                (
                    "members",
                    .array(
                        members.map { member in
                            .object([
                                ("id", .integer(member.id.rawValue)),
                                ("address", .string(member.address)),
                            ])
                        })
                ),
                ("machineVersion", .integer(machineVersion.rawValue)),
                ("bytes", .integer(byteCount)), ("hash", .string(hash)),
            ]
            return JSON.object(fields).outputLine
        }
    }

    static func hexadecimal(_ value: UInt32) -> String {
        let digits = String(value, radix: 16)
        return String(repeating: "0", count: 8 - digits.count) + digits
    }
}
