// SPDX-License-Identifier: Apache-2.0

import KVServer
import KVStateMachine
import Raft
import SwiftRaftPlatform

/// The data directories of a node's replicas: `groups/GROUP-MEMBER` in its data directory.
///
/// A directory has that name only while it is complete. Before and after, its name ends with `.tmp`.
struct ReplicaDirectories: Sendable {
    private let root: String

    init(in dataDirectory: String) { root = dataDirectory + "/groups" }

    func path(of name: ReplicaName) -> String { "\(root)/\(name.group)-\(name.member)" }

    func list() throws(SystemError) -> [ReplicaName] {
        guard Files.exists(root) else { return [] }
        return try Files.list(root).compactMap { entry in
            let parts: [Substring] = entry.split(separator: "-")
            guard parts.count == 2, let group = GroupNumber(parts[0]),
                let member = UInt64(parts[1]).flatMap({ MemberID($0) })
            else { return nil }
            return ReplicaName(group: group, member: member)
        }
    }

    /// Removes what an interrupted creation or deletion has left.
    func removeIncomplete() {
        for entry in (try? Files.list(root)) ?? [] where entry.hasSuffix(".tmp") {
            try? Self.removeTree("\(root)/\(entry)")
        }
    }

    func create(_ name: ReplicaName, from origin: ReplicaOrigin) throws(RaftError) {
        let invitation: Invitation =
            switch origin {
            case .invited(let invitation): invitation
            case .initial(let cluster, let members, let time):
                try Invitation(
                    initialMember: name.member, of: members, group: GroupID(UInt64(name.group)),
                    cluster: cluster,
                    machineVersion: KVStore.shardingVersion, time: time)
            }
        try create(name, filledBy: invitation.accept)
    }

    /// Creates a directory from which a member bootstraps with a group's snapshot.
    func create(_ name: ReplicaName, restoring snapshot: String) throws(RaftError) {
        try create(name) { files throws(RaftError) in
            try Backup.restore(file: snapshot, into: files)
        }
    }

    /// True until a restored replica has bootstrapped.
    func hasBackup(_ name: ReplicaName) -> Bool { Files.exists(path(of: name) + "/backup") }

    private func create(
        _ name: ReplicaName, filledBy fill: (any FileSystem) throws(RaftError) -> Void
    ) throws(RaftError) {
        let temporary: String = path(of: name) + ".tmp"
        try Self.reporting { () throws(SystemError) in
            try Files.makeDurableDirectory(root)
            if Files.exists(temporary) { try Self.removeTree(temporary) }
        }
        try fill(POSIXFileSystem(directory: temporary))
        try rename(temporary, to: path(of: name))
    }

    func delete(_ name: ReplicaName) throws(RaftError) {
        let temporary: String = path(of: name) + ".tmp"
        try rename(path(of: name), to: temporary)
        try Self.reporting { () throws(SystemError) in try Self.removeTree(temporary) }
    }

    private func rename(_ path: String, to newPath: String) throws(RaftError) {
        try Self.reporting { () throws(SystemError) in
            try Files.rename(path, to: newPath)
            try Files.syncDirectory(root)
        }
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
