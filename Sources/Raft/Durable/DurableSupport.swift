// SPDX-License-Identifier: Apache-2.0

/// The location of a ``DurableStateMachine``'s files, and the cluster and snapshot that they must
/// match.
struct DurableLocation: Sendable {
    let dataDirectory: String
    var volume: any MachineVolume = POSIXMachineVolume()
    let cluster: ClusterID
    /// The index of the snapshot that the member starts from. It applies the log entries after that index.
    let snapshot: LogIndex
    /// The machine version of that snapshot's state. Without a snapshot, it is the cluster's first version.
    var version: MachineVersion = .first
    /// Returns true once the member is stopping, so that a restore has to end.
    let isStopping: @Sendable () -> Bool
    /// The term of the snapshot's last entry.
    var snapshotTerm: Term = .zero
    /// What the member has found out about the files since it started.
    var standing: FileStanding = .unchecked

    func checkStop() throws(RaftError) {
        if isStopping() { throw RaftError(.inputOutput, "the member is stopping") }
    }

    static var name: String { "machine" }
    /// The name of a marker file, which exists while the state machine's directory holds a complete
    /// state that can be trusted.
    static var marker: String { "machine.complete" }
    /// The name that the marker file has instead while the library may delete the state machine's files: they are an
    /// unfinished restore, or it has verified another source.
    static var replaceableMarker: String { "machine.replaceable" }
    /// The names of the directories that keep files which were replaced without proof that nothing is lost. The library
    /// never deletes them, so their number bounds the disk space of a member that restarts again and again.
    static var previousNames: [String] {
        ["machine.previous"] + (2...8).map { "machine.previous.\($0)" }
    }

    static func warning(aboutPreviousFiles paths: String) -> String {
        "earlier files of the state machine are in \(paths). The member replaced them, but could not compare them "
            + "with its log. Delete them, unless they may hold commands that the cluster lacks. With "
            + "\(previousNames.count) such sets, the member stops when it has to keep another"
    }
}

/// What a member knows about the files of a durable state machine that it has closed for a recovery.
enum FileStanding: Sendable {
    /// The files have not been compared with the log, as at a start.
    case unchecked
    /// The files reflect only committed entries of this member's log.
    case matchedLog
    /// The files were damaged before the comparison ended, and other members have the state.
    case damaged
}

extension RaftError {
    /// Returns the error if a durable state machine or a query reports damaged files with it, and otherwise nil.
    package static func damageReport(in error: any Error) -> RaftError? {
        guard let report = error as? RaftError, report.code == .logDamaged else { return nil }
        return report
    }

    /// The error of a member that stops, because its state machine's files may hold commands that exist nowhere else.
    /// - Parameter finding: How the files disagree with the rest of the data directory.
    static func keepingFiles(at path: String, because finding: String) -> RaftError {
        RaftError(
            .directoryUnusable,
            "the state machine's files in \(path) \(finding). Nothing was deleted. Restore the data directory that "
                + "belongs to those files. To give them up instead, move them away, and the member rebuilds its state"
        )
    }
}

/// The cause of a durable state machine's failure, which decides how its member goes on.
enum DurableFault: Sendable {
    /// The member cannot use its files, so it stops.
    case member
    /// A command has thrown, and neither the error nor the disk points to the member. The member stops as if it had
    /// trapped there, and containment then finds out whether the command fails on all members or only on this one.
    case command(CommandPosition)
    /// The files are marked as replaceable, so the member rebuilds them.
    case replacedFiles
    /// The state machine has reported that its files are damaged.
    case damage
}

/// What a member does with a ``Durable`` state machine besides applying entries.
protocol DurableControl: AnyObject {
    /// The first failure, if any. Once it is set, the state machine is not called again.
    var failure: RaftError? { get }
    /// The cause of ``failure``; nil if there is none.
    var fault: DurableFault? { get }
    /// Why the latest snapshot was abandoned, if the state machine threw an error. The member keeps serving.
    var snapshotFailure: RaftError? { get }
    /// While the member replays log entries whose effects the durable state machine has already stored in its own
    /// files, the index of the last such entry. Otherwise nil.
    var replayEnd: LogIndex? { get }
    /// The entries that the state machine's files record as committed. A term is zero if they do not record it.
    var knownCommitted: [LogEnd] { get }
    /// Reports the last entry that is both committed and on this member's disk. The next transaction records it.
    func noteSettled(_ entry: LogEnd)
    /// The size of the cached replies in the state machine's metadata, which the next snapshot would make obsolete.
    var replyBytes: Int { get }
    /// What the next open can assume about the files.
    var standing: FileStanding { get }
    /// The paths of the files that the member has set aside, if there were any when the state machine was opened.
    var previousFiles: String? { get }
    /// Records the machine version of a restored state, whose migrations have already run.
    func resume(in version: MachineVersion)
    /// Activates a machine version, and runs the migrations up to it that the files do not reflect yet.
    func adopt(_ version: MachineVersion)
    /// Records that an entry has been applied. Call it after every entry.
    /// - Parameter followsSkip: Whether the entry lies between a skipped command and the decision to skip it.
    func finishEntry(_ entry: LogEnd, followsSkip: Bool)
    /// Commits the state machine's open transaction, if there is one.
    func commit()
    /// Reports the newest durable snapshot. Its session table has the earlier cached replies, so
    /// the state machine's metadata no longer needs them.
    func noteSnapshot(at index: LogIndex)
    /// Allows the next open to delete the state machine's files if they have matched the log, and otherwise to set
    /// them aside if they are damaged. Call it only if other members have the right state.
    func invalidate()
    /// Fails the state machine, so that the member keeps the files and stops.
    /// - Parameter finding: How the files disagree with the log.
    func refuseFiles(_ finding: String)
    /// Fails the state machine if an error that it has thrown reports damage to its files.
    func checkForDamage(_ error: any Error)
}

extension StateMachine where Self: ~Copyable {
    /// Examines the error of a query, and starts a repair if a durable state machine reports damage with it.
    ///
    /// Call it only on the state machine's thread.
    /// - Returns: True if the member is at fault and not the caller, which should then ask another member.
    package func blamesMember(for error: any Error) -> Bool {
        guard let control = Self._durable?.control(self) else { return false }
        control.checkForDamage(error)
        return control.failure != nil
    }

    // The following members let a conformance check drive any state machine without an applier.

    /// The error with which a durable state machine has failed; nil for other state machines.
    package var durableFailure: RaftError? { Self._durable?.control(self).failure }

    /// Tells a durable state machine the version of the snapshot that it was restored from.
    package func resumeDurable(in version: MachineVersion) {
        Self._durable?.control(self).resume(in: version)
    }

    /// Applies a command. Returns nil instead of trapping if a durable state machine fails.
    package mutating func applyUnlessFailed(_ command: Command, _ context: ApplyContext) -> Output?
    {
        guard let durable = Self._durable else { return apply(command, context) }
        return durable.apply(self, command, context)
    }
}

/// The hooks through which generic state machine code calls a ``Durable`` state machine.
public struct _DurableSupport<Machine: StateMachine & ~Copyable>: Sendable {
    let open: @Sendable (DurableLocation, Machine.Environment) -> Machine
    let restore:
        @Sendable (inout ByteReader, DurableLocation, Machine.Environment) throws(DecodingFailure)
            -> Machine
    let control: @Sendable (borrowing Machine) -> any DurableControl
    let apply: @Sendable (borrowing Machine, Machine.Command, ApplyContext) -> Machine.Output?
}
