// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

/// Takes the commands of an import in place of the cluster, and finds those that the cluster would refuse.
final class TrialRun {
    private let store: ScratchStore
    private let gaps: [String]
    private var capacity: CapacityCheck
    private var permissions: PermissionCheck

    /// - Parameter replaysAOF: Whether a command may depend on any earlier one.
    init(for target: ImportTarget, replaysAOF: Bool) throws {
        let limits: TargetLimits = try TargetLimits(of: target)
        store = ScratchStore(version: limits.version, keepsAllKeys: replaysAOF)
        if target.isSharded { try store.enableSharding() }
        gaps = limits.gaps
        capacity = CapacityCheck(limits)
        permissions = try PermissionCheck(target)
    }

    /// Throws unless the user may run commands that the import sends besides its data.
    func require(_ commands: [[String]]) throws {
        for command in commands { try permissions.require(command.map(\.word)) }
    }

    /// - Returns: The command and its error, if it would fail.
    func failure(of command: [[UInt8]], database: Int) throws -> String? {
        try permissions.require(command)
        var growth: ScratchStore.Growth = ScratchStore.Growth()
        defer { capacity.add(command, database: database, growth: growth) }
        do throws(KVError) { growth = try store.run(command, database: database) } catch {
            if ImportTransaction.harmlessErrors.contains(error.message) { return nil }
            return
                "\(command.summary) in database \(database): \(error.message.word.printable(atMost: 200))"
        }
        return nil
    }

    /// Throws if the data does not fit into the cluster.
    func finish(_ report: any ImportReport) throws {
        if let (reason, option) = capacity.shortage {
            throw Complaint("\(reason). Nothing was written. Raise kvd's \(option)", .failure)
        }
        if !gaps.isEmpty { report.warnUnchecked(gaps) }
        guard store.hasOverflowed else { return }
        report.say(
            "The trial run stopped at 1 GiB of an AOF or of one stream. Later commands have valid arguments, but"
                + " may still fail or exceed kvd's memory limits.")
    }
}
