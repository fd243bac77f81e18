// SPDX-License-Identifier: Apache-2.0

/// Runs the transactions of a ``DurableStateMachine``, and records its first failure.
///
/// During a replay, it does not pass on the commands, timers and migrations that the state machine has already committed.
final class DurableStore<Machine: DurableStateMachine>: DurableControl {
    private(set) var failure: RaftError?
    private(set) var fault: DurableFault?
    private(set) var snapshotFailure: RaftError?
    private(set) var replayEnd: LogIndex?
    private(set) var replyBytes: Int = 0
    private(set) var executed: ExecutionCount
    private(set) var machine: Machine?
    private var directory: MachineDirectory?
    /// Stores the log position and the cached replies in the state machine's metadata. It is nil in
    /// a temporary directory, which is never opened again.
    private var journal: ReplyJournal?
    /// The last entry that has been applied or replayed. Its term is zero until there is one after the snapshot.
    private var last: LogEnd
    /// The machine version of the state as of ``last``. It is 0 in new files, until the first version is adopted.
    private var version: MachineVersion = .first
    /// The state machine's next timer, once it has been read after the latest change.
    private var knownDeadline: ClusterTime??
    private let isTemporary: Bool
    private var isInTransaction: Bool = false
    /// True if the state machine's metadata lacks cached replies that the replay needs for the session table.
    private var lacksReplies: Bool = false
    /// True once the member has decided to rebuild files that were damaged before they had matched the log.
    private var isGivenUp: Bool = false
    private(set) var previousFiles: String?
    /// The error of the disk, the snapshot or the state machine that has kept the state from being opened.
    private(set) var openingError: (any Error)?

    /// Opens the state machine; see ``DurableOpening/open(verify:restore:)``.
    /// - Parameter location: nil for a temporary directory.
    init(
        at location: DurableLocation?, _ environment: Machine.Environment,
        snapshot: ExecutionCount = ExecutionCount(), verify: () throws -> Void = {},
        restore: (String) throws -> Void = { _ in }
    ) {
        isTemporary = location == nil
        (executed, last) = (snapshot, LogEnd(term: .zero, index: location?.snapshot ?? .zero))
        do {
            let directory: MachineDirectory = try MachineDirectory(at: location)
            self.directory = directory
            let opened: DurableOpening<Machine>.Opened = try DurableOpening<Machine>(
                directory: directory, location: location, environment: environment,
                snapshot: snapshot
            ).open(verify: verify, restore: restore)
            (machine, journal, version) = (opened.machine, opened.journal, opened.version)
            (replayEnd, lacksReplies) = (opened.replayEnd, opened.lacksReplies)
            previousFiles = directory.previousFiles
        } catch let failure as OpeningFailure {
            fail(failure.error, failure.fault)
        } catch {
            openingError = error
            fail("open its state", error)
        }
    }

    // The state machine closes its files before their directory is removed.
    deinit { machine = nil }

    /// Calls the state machine and records any error that it throws. Returns nil if it fails now or has failed before.
    func attempt<Value>(to action: @autoclosure () -> String, _ body: (Machine) throws -> Value)
        -> Value?
    {
        guard failure == nil, let machine else { return nil }
        do { return try body(machine) } catch { fail(action(), error) }
        return nil
    }

    /// Records a failure, unless there is an earlier one.
    private func fail(_ error: RaftError, _ cause: DurableFault) {
        if failure == nil { (failure, fault) = (error, cause) }
    }

    func checkForDamage(_ error: any Error) {
        guard let report = RaftError.damageReport(in: error) else { return }
        // These files have just been restored, so another restore would not help.
        guard machine != nil else { return refuseFiles("are damaged (\(report))") }
        fail(report, .damage)
    }

    private func fail(_ action: String, _ error: any Error) {
        checkForDamage(error)
        let rebuild: String? = (isTemporary ? nil : directory).map {
            ". If its files are damaged, move \($0.path) away, and the member rebuilds them"
        }
        let message: String =
            "the state machine cannot \(action): \(error). The fault is this member's: check its disk, then restart it"
        fail(RaftError(.inputOutput, message + (rebuild ?? "")), .member)
    }

    /// Records the error of a command. It counts against the command only if nothing points to this member.
    private func fail(in command: ApplyContext, _ error: any Error) {
        let action: String = "apply command \(command.position)"
        if error is RaftError || error is FileError { return fail(action, error) }
        do { try directory?.checkDisk() } catch let problem {
            return fail(action, RaftError(.inputOutput, "\(error) (\(problem))"))
        }
        let message: String =
            "the state machine cannot \(action): \(error). Restart the member. If the "
            + "command fails again on every member, the fault is the command's, and the group skips it. If another "
            + "member applies it, the fault is this member's, and it installs a snapshot"
        // On a standby, the context has the index of the source cluster, and containment needs that of this log.
        let position: CommandPosition = CommandPosition(
            index: last.index.next, offset: command.position.offset)
        fail(RaftError(.inputOutput, message), .command(position))
    }

    func refuseFiles(_ finding: String) {
        fail(.keepingFiles(at: directory?.path ?? "", because: finding), .member)
    }

    /// Gives up the files, and fails with an error that makes the member rebuild its state.
    private func replaceFiles(_ finding: String) {
        attempt(to: "replace its files") { _ in try directory?.markReplaceable() }
        fail(
            RaftError(.logDamaged, "the state machine's files \(finding), so they are rebuilt"),
            .replacedFiles)
    }

    // MARK: Commands

    var knownCommitted: [LogEnd] {
        guard let header = journal?.header else { return [] }
        return [LogEnd(term: header.term, index: header.index), header.settled].compactMap { $0 }
    }

    func noteSettled(_ entry: LogEnd) { journal?.noteSettled(entry) }

    /// Applies a command in the open transaction, and begins a transaction if there is none.
    /// - Returns: nil if the state machine has failed.
    func apply(_ command: Machine.Command, _ context: ApplyContext) -> Machine.Output? {
        executed.add(context)
        guard let machine = beginChange() else { return nil }
        do {
            let output: Machine.Output = try machine.apply(command, context)
            // A command can leave a state whose deadline cannot be read, for example by dropping a table. That must
            // count against the command, or no member could ever start again.
            knownDeadline = .some(try machine.asTimerMachine?.nextDeadline)
            return output
        } catch {
            fail(in: context, error)
            return nil
        }
    }

    /// Begins a transaction if there is none, and returns the state machine unless it has failed.
    private func beginChange() -> Machine? {
        knownDeadline = .none
        if !exchange(&isInTransaction, with: true) {
            attempt(to: "begin a transaction") { try $0.beginTransaction() }
        }
        return failure == nil ? machine : nil
    }

    /// Stores the reply of the command that was just applied in the open transaction, so that
    /// retries get it after a restart.
    func keep(_ reply: [UInt8]?) {
        journal?.add(reply, of: executed)
        replyBytes += reply?.count ?? 0
    }

    /// Replays a command that the state machine committed before a restart: counts it as executed without applying it
    /// again, and returns its stored reply.
    func replay(_ command: CommandHead, _ context: ApplyContext) -> [UInt8]? {
        executed.add(context)
        guard command.keepsOutput else { return nil }
        let found: [UInt8]??? = attempt(to: "read its metadata") { machine -> [UInt8]?? in
            guard var journal else { return .none }
            defer { self.journal = journal }
            return try journal.reply(of: executed, load: machine.metadata)
        }
        if case .some(.some(let reply)) = found {
            replyBytes += reply?.count ?? 0
            return reply
        }
        lacksReplies = true
        return nil
    }

    func finishEntry(_ entry: LogEnd, followsSkip: Bool) {
        last = entry
        guard entry.index == replayEnd else { return }
        replayEnd = nil
        if let header = journal?.header, header.executed == executed,
            !Machine.hasMigrations || header.version ?? version == version
        {
            // The replay has shown that the snapshot and the log contain every command that the files reflect.
            if lacksReplies { replaceFiles("lack cached replies") }
        } else if followsSkip {
            replaceFiles("reflect a command that the group has skipped")
        } else {
            refuseFiles("reflect other commands than the log has up to entry \(entry.index)")
        }
    }

    func commit() {
        guard exchange(&isInTransaction, with: false) else { return }
        attempt(to: "commit") {
            try $0.commit(metadata: journal?.commit(executed, in: version, through: last) ?? [])
        }
    }

    /// Commits the open transaction if the files are in a temporary directory. Such a state machine
    /// runs outside a member, so nothing else calls ``commit()``.
    func commitIfTemporary() { if isTemporary { commit() } }

    // MARK: Timers and migrations

    var deadline: ClusterTime? {
        if case .none = knownDeadline, failure == nil, let machine {
            do { knownDeadline = .some(try machine.asTimerMachine?.nextDeadline) } catch {
                fail(inHook: "read its next deadline", error)
            }
        }
        return knownDeadline ?? nil
    }

    /// Fires the timers that are due, unless the files already reflect this entry.
    func advance(to now: ClusterTime) {
        guard replayEnd == nil else {
            // The files cannot tell which earlier entries fired a timer. But the log must have the last such entry.
            if let stored = journal?.header.executed.timers, stored.last == now {
                executed.timers = stored
            }
            return
        }
        guard let deadline, deadline <= now, let machine = beginChange() else { return }
        executed.timers = ExecutionCount.Timers(count: executed.timers.count &+ 1, last: now)
        do { try machine.asTimerMachine?.advance(to: now) } catch {
            fail(inHook: "fire its timers", error)
        }
    }

    func resume(in version: MachineVersion) { self.version = version }

    func adopt(_ active: MachineVersion) {
        guard Machine.hasMigrations, replayEnd == nil else { return version = active }
        while version < active, let machine = beginChange() {
            version = MachineVersion(version.rawValue + 1)
            do { try (machine as? any MigratingStateMachine)?.migrate(to: version) } catch {
                fail(inHook: "migrate to version \(version)", error)
            }
        }
    }

    /// Records the error of a timer or a migration. Neither can be skipped, because later commands rely on them.
    private func fail(inHook action: String, _ error: any Error) {
        checkForDamage(error)
        let message: String =
            "the state machine cannot \(action): \(error). Nothing was committed, and the next start tries again. "
            + "If other members go on, check this member's disk. Otherwise correct the program"
        fail(RaftError(.inputOutput, message), .member)
    }

    // MARK: Snapshots

    func beginSnapshot() -> SnapshotParts? {
        journal?.beginSnapshot(at: last.index)
        (replyBytes, snapshotFailure) = (0, nil)
        return attemptForSnapshot { try $0.snapshot() }
    }

    /// Calls the state machine for a snapshot. An error changes no state, so it ends only that snapshot.
    func attemptForSnapshot<Value>(_ body: (Machine) throws -> Value) -> Value? {
        guard failure == nil, let machine else { return nil }
        do { return try body(machine) } catch {
            checkForDamage(error)
            snapshotFailure = RaftError(.inputOutput, NodeEvent.machineSnapshotFailed + "\(error)")
            return nil
        }
    }

    func noteSnapshot(at index: LogIndex) { journal?.noteSnapshot(at: index) }

    // MARK: Rebuilds

    var standing: FileStanding {
        if isGivenUp { return .damaged }
        return machine != nil && replayEnd == nil && failure?.code != .directoryUnusable
            ? .matchedLog : .unchecked
    }

    func invalidate() {
        // Files that the replay has not confirmed, or has refused, may hold more than the other members do. The next
        // open compares them with the log again. If they are damaged, it sets them aside.
        if standing == .matchedLog {
            try? directory?.markReplaceable()
        } else if case .damage = fault {
            isGivenUp = true
        }
    }
}
