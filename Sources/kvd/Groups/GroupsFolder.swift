// SPDX-License-Identifier: Apache-2.0

import KVControl
import KVRouting
import Raft
import SwiftRaftPlatform

/// The folder `groups` in a node's data directory.
struct GroupsFolder: ReplicaFolder, Sendable {
    let root: String

    func list() throws(RaftError) -> [String] {
        guard Files.exists(root) else { return [] }
        do throws(SystemError) { return try Files.list(root) } catch {
            throw RaftError(.directoryUnusable, "\(error)")
        }
    }

    func create() throws(RaftError) {
        try Self.reporting { () throws(SystemError) in try Files.makeDurableDirectory(root) }
    }

    func open(_ name: String) throws(RaftError) -> any FileSystem {
        try create()
        return POSIXFileSystem(directory: "\(root)/\(name)")
    }

    func rename(_ name: String, to newName: String) throws(RaftError) {
        try Self.reporting { () throws(SystemError) in
            try Files.rename("\(root)/\(name)", to: "\(root)/\(newName)")
        }
    }

    func remove(_ name: String) throws(RaftError) {
        try Self.reporting { () throws(SystemError) in try Self.removeTree("\(root)/\(name)") }
    }

    func sync() throws(RaftError) {
        try Self.reporting { () throws(SystemError) in try Files.syncDirectory(root) }
    }

    private static func removeTree(_ path: String) throws(SystemError) {
        guard Files.isDirectory(path), (try? Files.readLink(path)) == nil else {
            return try Files.unlinkGradually(path)
        }
        for entry in try Files.list(path) { try removeTree("\(path)/\(entry)") }
        try Files.removeDirectory(path)
    }

    private static func reporting(_ body: () throws(SystemError) -> Void) throws(RaftError) {
        do throws(SystemError) { try body() } catch { throw RaftError(.inputOutput, "\(error)") }
    }
}

extension ReplicaDirectories<GroupsFolder> {
    init(in dataDirectory: String) { self.init(GroupsFolder(root: dataDirectory + "/groups")) }

    func path(of name: ReplicaName) -> String { "\(folder.root)/\(name.directory)" }

    /// Creates a directory from which a member bootstraps with a group's snapshot.
    func create(_ name: ReplicaName, restoring snapshot: String) throws(RaftError) {
        try create(name) { files throws(RaftError) in
            try Backup.restore(file: snapshot, into: files)
        }
    }

    /// True until a restored replica has bootstrapped.
    func hasBackup(_ name: ReplicaName) -> Bool { Files.exists(path(of: name) + "/backup") }
}
