// SPDX-License-Identifier: Apache-2.0

/// Finds the commands that a ``DisasterRecovery`` must not execute: those that the group has skipped, and those at
/// which the member was halted.
struct RecoverySkips {
    /// The commands that the recovery has skipped because they kept crashing the member, without a decision of the
    /// group.
    private(set) var undecided: [CommandPosition] = []
    private var decisions: SkipDecisions = SkipDecisions()
    private let suspects: [CrashHistory.Suspect]
    private let inspector: CommandInspector
    private let location: String

    init(
        _ log: LogSalvage, after start: LogEnd, in fileSystem: any FileSystem,
        _ inspector: CommandInspector
    ) throws(RaftError) {
        suspects = CrashFile.read(in: fileSystem)?.history.suspects ?? []
        self.inspector = inspector
        location = fileSystem.location
        _ = try log.replay(after: start) { decisions.note($0) }
    }

    /// Returns which commands of an entry the disaster recovery skips: those that the group decided to skip, and those
    /// that kept crashing the member. It returns nil if the entry has no skipped command and never crashed the member.
    /// - Throws: `.undecodableEntry` if the member kept crashing in the entry, but not at a command that can be
    ///   skipped.
    mutating func precautions(for entry: LogEntry) throws(RaftError) -> Precautions? {
        var offsets: [UInt32] = decisions.offsets(in: entry.index, decidedThrough: LogIndex(.max))
        let suspects: [CrashHistory.Suspect] = suspects.filter { $0.position.index == entry.index }
        for suspect in suspects where suspect.halts && !offsets.contains(suspect.position.offset) {
            guard !suspect.isUntouchable,
                let record = CommandRecord.record(at: suspect.position.offset, in: entry),
                record.label(at: suspect.position, inspector)?.isSkippable == true
            else {
                throw RaftError(
                    .undecodableEntry,
                    "this member kept crashing at log position \(suspect.position), which cannot be "
                        + "skipped. Delete \(location)/\(CrashFile.path), and recover with a corrected program"
                )
            }
            offsets.append(suspect.position.offset)
            undecided.append(suspect.position)
        }
        return offsets.isEmpty && suspects.isEmpty ? nil : Precautions(skipping: offsets)
    }
}
