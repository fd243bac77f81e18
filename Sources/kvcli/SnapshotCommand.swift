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

    /// Reads a backup, all of it.
    static func look(at place: FilePlace) throws(Complaint) -> Backup {
        do throws(RaftError) { return try Backup(place.name, in: place.fileSystem) } catch {
            throw Complaint(error)
        }
    }

    /// Has a member begin with a backup when it is started for the first time.
    static func restore(
        _ place: FilePlace, into directory: String
    ) throws(Complaint) -> Backup {
        do throws(RaftError) {
            return try Backup.copy(
                place.name, of: place.fileSystem, into: POSIXFileSystem(directory: directory))
        } catch {
            throw Complaint(error)
        }
    }
}

/// A file as a directory and a name in it.
struct FilePlace {
    let name: String
    let fileSystem: POSIXFileSystem

    init(_ path: String) throws(Complaint) {
        let slash = path.lastIndex(of: "/")
        name = slash.map { String(path[path.index(after: $0)...]) } ?? path
        guard !name.isEmpty else { throw Arguments.usage("\"\(path)\" is not a file name") }
        let directory = slash.map { String(path[..<$0]) } ?? "."
        fileSystem = POSIXFileSystem(directory: directory.isEmpty ? "/" : directory)
    }

    private init(_ name: String, in fileSystem: POSIXFileSystem) {
        self.name = name
        self.fileSystem = fileSystem
    }

    var path: String { fileSystem.location == "/" ? "/\(name)" : "\(fileSystem.location)/\(name)" }

    /// The file beside it whose name has more at its end.
    func sibling(_ ending: String) -> FilePlace { FilePlace(name + ending, in: fileSystem) }
}

extension Complaint {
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
        let members = origin.members.map { "\($0.id)=\($0.address)" }.joined(separator: ",")
        let hash = Self.hexadecimal(snapshot.checksum)
        let rows = [
            ["cluster", "\(cluster)"], ["index", "\(origin.last.index)"],
            ["term", "\(origin.last.term)"],
            ["time", "\(Timestamp(milliseconds: origin.time.milliseconds))"],
            ["members", members], ["machine version", "\(origin.versions.machine)"],
            ["bytes", "\(snapshot.byteCount)"], ["hash", hash],
        ]
        switch format {
        case .simple: return Table(header: rows[0], rows: Array(rows[1...])).text(isBoxed: false)
        case .table: return Table(header: ["BACKUP", ""], rows: rows).text(isBoxed: true)
        case .json:
            let fields: [(String, JSON)] = [
                ("clusterId", .string("\(cluster)")),
                ("index", .integer(origin.last.index.rawValue)),
                ("term", .integer(origin.last.term.rawValue)),
                ("time", .string("\(Timestamp(milliseconds: origin.time.milliseconds))")),
                (
                    "members",
                    .array(
                        origin.members.map { member in
                            .object([
                                ("id", .integer(member.id.rawValue)),
                                ("address", .string(member.address)),
                            ])
                        })
                ),
                ("machineVersion", .integer(origin.versions.machine.rawValue)),
                ("bytes", .integer(snapshot.byteCount)), ("hash", .string(hash)),
            ]
            return JSON.object(fields).outputLine
        }
    }

    private static func hexadecimal(_ value: UInt32) -> String {
        let digits = String(value, radix: 16)
        return String(repeating: "0", count: 8 - digits.count) + digits
    }
}
