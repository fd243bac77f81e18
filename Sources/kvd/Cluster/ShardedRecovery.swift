// SPDX-License-Identifier: Apache-2.0

import KVArchive
import KVControl
import KVRouting
import KVStateMachine
import Raft
import SwiftRaftPlatform

/// The part of `kvd recover` for a node of a sharded cluster: it recovers the replicas, and writes one backup file.
struct ShardedRecovery {
    private let dataDirectory: String
    private let budget: MemoryBudget?
    /// The data directories of the node's replicas.
    private let replicas: [(group: GroupNumber, path: String)]

    init(in dataDirectory: String, budget: MemoryBudget?) throws(RaftError) {
        guard !["groups", "identity"].allSatisfy({ Files.exists("\(dataDirectory)/../../\($0)") })
        else {
            throw RaftError(
                .directoryUnusable,
                "\(dataDirectory) is one replica of a sharded cluster; name the node's data directory, which holds groups/"
            )
        }
        let directories: ReplicaDirectories<GroupsFolder> = ReplicaDirectories(in: dataDirectory)
        self.dataDirectory = dataDirectory
        self.budget = budget
        replicas = try directories.list().sorted().map { ($0.group, directories.path(of: $0)) }
    }

    /// What the operator has to know before confirming; nil if the node has no replicas.
    var warning: String? {
        guard !replicas.isEmpty else { return nil }
        return """
            Continue only if the directory or a group has lost its majority for good, and
            all surviving nodes are stopped, or if this is a copy of a data directory.
            A new cluster will start from the recovered data:
            - This node cannot start on this data directory again.
            - Writes that only the lost nodes had are lost, even acknowledged ones.
            - Writes whose outcome no client was told may have taken effect.

            """
    }

    /// One line for each replica. It changes no existing file.
    func summary() throws(RaftError) -> String {
        var text: String = ""
        for (group, path) in replicas {
            let state: String = try recover(path) { recovery in
                let skipped: String = Recovery.describe(skipped: recovery.skippedCommands)
                let state: String =
                    "term \(recovery.term), index \(recovery.index)"
                    + (recovery.loss == nil ? "" : "; DAMAGED: later entries are lost")
                    + (recovery.lostValues.isEmpty
                        ? "" : "\n" + Recovery.describe(lostKeys: recovery.lostValues).dropLast())
                return skipped.isEmpty ? state : "\(state)\n\(skipped.dropLast())"
            }
            let name: String = "Group \(group)"
            text += name + String(repeating: " ", count: 16 - name.count) + state + "\n"
        }
        return text.isEmpty ? "" : text + "\n"
    }

    /// Recovers every replica that is readable, one at a time. It can be repeated.
    func commit() throws(RaftError) {
        for (_, path) in replicas {
            _ = try recover(path) { recovery throws(RaftError) in try recovery.commit() }
        }
    }

    /// Joins the recovered snapshots, after the directory's has been recovered too.
    /// - Returns: What the operator has to do next; nil if the cluster was not sharded.
    func writeBackup() throws(RaftError) -> String? {
        guard let directory = try GroupSnapshot(file: dataDirectory + "/backup") else { return nil }
        var snapshots: [GroupSnapshot] = [directory]
        for (_, path) in replicas
        where try DisasterRecovery<KVStore>.resume(in: POSIXFileSystem(directory: path)) != nil {
            if let snapshot = try GroupSnapshot(file: path + "/backup") {
                snapshots.append(snapshot)
            }
        }
        let path: String = dataDirectory + "/recovered.kvd"
        let file: BackupWriter = try BackupWriter(file: path)
        var writer: ShardedBackupWriter = try ShardedBackupWriter(file, file: path)
        for snapshot in snapshots.newestOfEachGroup { try writer.add(snapshot) }
        let backup: ShardedBackup = try writer.finish()
        try file.commitUnverified()
        let state: String =
            backup.problem.map { "The file is not a complete backup: \($0)." }
            ?? "The file is a complete backup, but other nodes may have later writes."
        return """

            Recovered data  \(path)

            \(state)
            Run kvd recover on every surviving node, and merge their files:
              kvcli snapshot merge OUTPUT FILE...
            Then restore the result on each node of a new cluster, into a new directory:
              kvcli snapshot restore OUTPUT --data-dir DIR

            """
    }

    /// - Returns: The result of `body`, or why it was not called.
    private func recover(
        _ path: String, _ body: (inout DisasterRecovery<KVStore>) throws(RaftError) -> String
    ) throws(RaftError) -> String {
        let files: POSIXFileSystem = POSIXFileSystem(directory: path)
        if try DisasterRecovery<KVStore>.resume(in: files) != nil { return "already recovered" }
        var recovery: DisasterRecovery<KVStore>
        do throws(RaftError) {
            recovery = try DisasterRecovery<KVStore>(
                in: files, environment: (), memoryBudget: budget)
        } catch {
            guard error.code == .logDamaged || error.code == .directoryUnusable else { throw error }
            return "NOT RECOVERABLE: \(error.message)"
        }
        return try body(&recovery)
    }
}
