// SPDX-License-Identifier: Apache-2.0

package import KVRouting
internal import KVStateMachine
package import Raft

/// The folder that holds the data directories of a node's replicas: `groups` in kvd, or a simulated one.
package protocol ReplicaFolder {
    /// The names in the folder; none if the folder does not exist.
    func list() throws(RaftError) -> [String]
    /// Opens a directory, and creates it and the folder if they are missing.
    func open(_ name: String) throws(RaftError) -> any FileSystem
    func rename(_ name: String, to newName: String) throws(RaftError)
    /// Removes a directory with everything in it.
    func remove(_ name: String) throws(RaftError)
    /// Makes the names in the folder durable.
    func sync() throws(RaftError)
}

/// Creates and deletes the data directories of a node's replicas, which are named `GROUP-MEMBER`.
///
/// A directory has that name only while it is complete. Before and after, its name ends with `.tmp`.
package struct ReplicaDirectories<Folder: ReplicaFolder> {
    package let folder: Folder

    package init(_ folder: Folder) { self.folder = folder }

    /// Lists the replicas for a node that starts, and makes them durable: a killed process may have left a name unsynced.
    package func recover() throws(RaftError) -> [ReplicaName] {
        let names: [ReplicaName] = try list()
        if !names.isEmpty { try folder.sync() }
        return names
    }

    package func list() throws(RaftError) -> [ReplicaName] {
        try folder.list().compactMap { entry in
            let parts: [Substring] = entry.split(separator: "-")
            guard parts.count == 2, let group = GroupNumber(parts[0]),
                let member = UInt64(parts[1]).flatMap({ MemberID($0) })
            else { return nil }
            return ReplicaName(group: group, member: member)
        }
    }

    /// Removes what an interrupted creation or deletion has left.
    package func removeIncomplete() {
        for entry in (try? folder.list()) ?? [] where entry.hasSuffix(".tmp") {
            try? folder.remove(entry)
        }
    }

    package func create(_ name: ReplicaName, from origin: ReplicaOrigin) throws(RaftError) {
        let invitation: Invitation =
            switch origin {
            case .invited(let invitation): invitation
            case .initial(let cluster, let members, let time, let version):
                try Invitation(
                    initialMember: name.member, of: members, group: GroupID(UInt64(name.group)),
                    cluster: cluster, machineVersion: version, time: time)
            }
        try create(name, filledBy: invitation.accept)
    }

    package func create(
        _ name: ReplicaName, filledBy fill: (any FileSystem) throws(RaftError) -> Void
    ) throws(RaftError) {
        let temporary: String = name.directory + ".tmp"
        if try folder.list().contains(temporary) { try folder.remove(temporary) }
        try fill(folder.open(temporary))
        try folder.rename(temporary, to: name.directory)
        try folder.sync()
    }

    /// Adds an empty file whose name holds the tag.
    package func tag(_ name: ReplicaName, with tag: UInt64) throws(RaftError) {
        guard try folder.list().contains(name.directory) else {
            throw RaftError(.directoryUnusable, "the directory \(name.directory) is missing")
        }
        let files: any FileSystem = try folder.open(name.directory)
        do throws(FileError) {
            files.close(try files.open(ReplicaName.fileName(ofTag: tag), .create))
            try files.syncDirectory("")
        } catch {
            throw RaftError(.inputOutput, error.description)
        }
    }

    package func delete(_ name: ReplicaName) throws(RaftError) {
        let temporary: String = name.directory + ".tmp"
        try folder.rename(name.directory, to: temporary)
        try folder.sync()
        try folder.remove(temporary)
    }
}

extension ReplicaDirectories: Sendable where Folder: Sendable {}

extension ReplicaName {
    /// The name of the replica's data directory.
    package var directory: String { "\(group)-\(member)" }

    /// The path of a tag's file within the folder of the replicas.
    package func path(ofTag tag: UInt64) -> String { "\(directory)/\(Self.fileName(ofTag: tag))" }

    package static func fileName(ofTag tag: UInt64) -> String { "tag-" + String(tag, radix: 16) }
}
