// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Adds the command, both results and the likely cause to a determinism failure.
///
/// It runs only after a check has failed, and applies entries only to instances of its own. Each
/// method returns the failure unchanged if its experiments do not reproduce a difference.
struct Diagnostician<Machine: StateMachine & ~Copyable> {
    typealias Diagnosis = SimulationFailure.Diagnosis

    /// A member's applied index and state machine contents at the time of a failure.
    struct MemberState {
        let id: MemberID
        let index: LogIndex
        let state: Sample
    }

    let log: CommittedLog<Machine>

    /// The name of the state machine's type. A noncopyable type cannot be printed by itself.
    private var machine: String {
        String("\(ReplayInstance<Machine>.self)".drop { $0 != "<" }.dropFirst().dropLast())
    }

    /// Explains why a replay of the log gives different results from the original run.
    /// - Parameter reference: The state of the original run after the last entry.
    func explainReplay(_ failure: SimulationFailure, reference: Sample) -> SimulationFailure {
        (try? instancesDiffer(failure) ?? firstRunDiffers(failure, reference)) ?? failure
    }

    /// Explains why a state machine instance that was restored from a snapshot differs from those that were not.
    func explainRestore(_ failure: SimulationFailure, after index: LogIndex) -> SimulationFailure {
        (try? restoreDiffers(failure, after: index)) ?? failure
    }

    /// Explains why a state machine instance differs from the others after its time was also advanced between entries.
    func explainAdvance(_ failure: SimulationFailure) -> SimulationFailure {
        (try? advanceDiffers(failure) ?? advanceChangesState(failure)) ?? failure
    }

    /// Explains why a member's state machine differs from the reference instance. It replays the log with each thing
    /// that only members do, such as restoring a snapshot or pausing within an entry.
    /// - Parameters:
    ///   - members: The members whose states can be inspected.
    ///   - snapshots: The indexes of the snapshots that members were restored from.
    ///   - steps: The step budget of members.
    func explainMembers(
        _ failure: SimulationFailure, members: [MemberState], snapshots: [LogIndex], steps: Int
    ) -> SimulationFailure {
        if let explained = try? instancesDiffer(failure) { return explained }
        for index in snapshots {
            if let explained = try? restoreDiffers(failure, after: index)
                ?? captureChanges(failure, after: index)
            {
                return explained
            }
        }
        return (try? pauseDiffers(failure, steps) ?? memberDiffers(failure, members)) ?? failure
    }

    /// Explains why a snapshot that was written incrementally has different bytes from one that was written at once.
    func explainParts(
        _ failure: SimulationFailure, parts: [UInt8], whole: [UInt8]
    ) -> SimulationFailure {
        func decode(_ bytes: [UInt8]) throws -> Sample {
            var reader = ByteReader(bytes)
            var machine = try Machine(restoring: &reader, log.environment)
            return Sample(tree: ValueTree(reflecting: machine.capture()), bytes: bytes)
        }
        guard let sides = try? decode(parts).sides(decode(whole), root: machine) else {
            return failure
        }
        return failure.explained(
            found: "\(sides.left) in what writeCapture(_:to:) wrote",
            expected: "\(sides.right), as when beginCapture() was called",
            Diagnosis(
                evidence: "Commands were applied while the capture was written.",
                cause: "writeCapture(_:to:) probably reads state that those commands changed.",
                fix: "Keep the old value of whatever changes after beginCapture(), and write that.")
        )
    }

    // MARK: Experiments

    private func instancesDiffer(_ failure: SimulationFailure) throws -> SimulationFailure? {
        guard let mismatch = try Experiment(log: log, variation: .identical).firstMismatch() else {
            return nil
        }
        let diagnosis = NondeterminismCause(mismatch: mismatch, machine: machine).diagnosis
        let (found, expected) =
            mismatch.subject == .sharedState
            ? ("on an instance that has not applied the command", "as before")
            : ("on one instance", "as on another with the same log")
        return report(failure, mismatch, found: found, expected: expected, diagnosis)
    }

    private func firstRunDiffers(
        _ failure: SimulationFailure, _ reference: Sample
    ) throws -> SimulationFailure? {
        func explain(_ mismatch: Mismatch) -> SimulationFailure {
            report(
                failure, mismatch, found: "in a replay", expected: "as in the original run",
                NondeterminismCause.changedSinceFirstRun(
                    mismatch.results[0], replay: mismatch.results[1], machine: machine))
        }
        let replay = try log.makeInstance()
        for record in log.records {
            try replay.apply(record.entry)
            guard let position = Array(zip(record.outputs, replay.outputs)).firstIndex(where: !=)
            else { continue }
            var reader = ByteReader(record.outputs[position])
            let original = Sample(
                tree: ValueTree(reflecting: try Machine.readOutput(from: &reader)),
                bytes: record.outputs[position])
            return explain(
                Mismatch(
                    subject: .output(position), entry: record.entry, isExact: false,
                    results: [original, replay.output(position)]))
        }
        guard replay.state.differs(from: reference) else { return nil }
        return explain(
            Mismatch(
                subject: .state, entry: log.records.last?.entry, isExact: false,
                results: [reference, replay.state]))
    }

    private func restoreDiffers(
        _ failure: SimulationFailure, after index: LogIndex
    ) throws -> SimulationFailure? {
        let experiment = Experiment(log: log, variation: .restored(after: index))
        guard let mismatch = try experiment.firstMismatch() else { return nil }
        let original = try log.replay(through: index)
        let restored = ReplayInstance(try log.restore(&original.applier), log.docket).state
        var diagnosis =
            Diagnosis.roundTrip(
                of: original.state, decoded: restored.tree,
                initial: try log.makeInstance().state.tree, root: machine)
            ?? Diagnosis(
                evidence: "The capture has the same properties before and after the restore.",
                cause: "\(machine) probably has state that capture() leaves out, or that "
                    + "init(restoring:_:) does not rebuild.",
                fix: "Put every property that affects a result into the capture, and restore it.")
        diagnosis.evidence = "Replays without a restore agree. " + diagnosis.evidence
        return report(
            failure, mismatch, found: "after a restore from the snapshot at entry \(index)",
            expected: "as without the restore", diagnosis,
            namesCommand: mismatch.entry?.index != index)
    }

    /// Checks whether applying later entries changes the snapshot value (capture) that was taken at an index. Members
    /// serialize it while they apply further entries, so it must not change.
    private func captureChanges(
        _ failure: SimulationFailure, after index: LogIndex
    ) throws -> SimulationFailure? {
        let instance = try log.replay(through: index)
        let (capture, original) = (instance.applier.machine.capture(), instance.state)
        for entry in log.entries.drop(while: { $0.index <= index }).prefix(256) {
            try instance.apply(entry)
            let bytes = Applier<Machine>.bytes(of: capture)
            guard bytes != original.bytes else { continue }
            let changed = Sample(tree: ValueTree(reflecting: capture), bytes: bytes)
            return report(
                failure,
                Mismatch(
                    subject: .state, entry: entry, isExact: true, results: [original, changed]),
                found: "in the capture of entry \(index)", expected: "as when it was taken",
                Diagnosis(
                    evidence: "The capture changed when a later entry was applied.",
                    cause: "The capture shares a reference to a class instance with \(machine).",
                    fix: "Use value types for the state, or copy the object in capture()."))
        }
        return nil
    }

    private func advanceDiffers(_ failure: SimulationFailure) throws -> SimulationFailure? {
        try Experiment(log: log, variation: .advanced).firstMismatch().map {
            report(
                failure, $0, found: "if advance(to:) is also called between entries",
                expected: "as without those calls", missedDeadline)
        }
    }

    /// Replays the log with extra calls of `advance(to:)` between entries, and reports what the last such call changes
    /// in the state although no deadline was due.
    private func advanceChangesState(_ failure: SimulationFailure) throws -> SimulationFailure? {
        let instance = try log.makeInstance()
        guard let last = log.records.last?.entry else { return nil }
        for entry in log.entries.dropLast() {
            if let moment = instance.applier.idleMoment(before: entry) {
                instance.applier.machine.advance(to: moment)
            }
            try instance.apply(entry)
        }
        guard let moment = instance.applier.idleMoment(before: last) else { return nil }
        let before = instance.state
        let deadline = instance.applier.machine.nextDeadline?.description ?? "nil"
        instance.applier.machine.advance(to: moment)
        // Ignore a property that merely changed to the new time, because a state machine may always
        // record the current time.
        let changes = ValueDifference.perProperty(instance.state.tree, before.tree)
        guard let change = changes.first(where: { $0.left?.text != "\(moment)" }) else {
            return nil
        }
        var diagnosis = missedDeadline
        diagnosis.command = "advance(to: \(moment)), before entry \(last.index)"
        let sides = change.sides(from: machine)
        return failure.explained(
            found: "\(sides.left) after the call",
            expected: "\(sides.right), because nextDeadline was \(deadline)", diagnosis)
    }

    private var missedDeadline: Diagnosis {
        Diagnosis(
            evidence: "Replays agree unless advance(to:) is called before nextDeadline.",
            cause: "\(machine).advance(to:) does work that nextDeadline does not announce.",
            fix: "Return the earliest time at which advance(to:) has work from nextDeadline.")
    }

    private func pauseDiffers(
        _ failure: SimulationFailure, _ steps: Int
    ) throws -> SimulationFailure? {
        try Experiment(log: log, variation: .paused(steps: steps)).firstMismatch().map {
            report(
                failure, $0, found: "if context.steps is \(steps)",
                expected: "as with an unlimited budget",
                Diagnosis(
                    evidence: "Replays agree unless their step budgets differ.",
                    cause: "The result depends on context.steps, or on when proceed(_:) is called.",
                    fix: "Use the budget only to decide when to pause. Deferred work must not "
                        + "change any result."))
        }
    }

    private func memberDiffers(
        _ failure: SimulationFailure, _ members: [MemberState]
    ) throws -> SimulationFailure? {
        for member in members where member.index.rawValue <= log.records.count {
            let replay = try log.replay(through: member.index).state
            guard member.state.differs(from: replay) else { continue }
            let sides = member.state.sides(replay, root: machine)
            return failure.explained(
                found: "\(sides.left) on member \(member.id) after entry \(member.index)",
                expected: "\(sides.right), as in a replay of the log",
                Diagnosis(
                    evidence: "Replays agree, even if they pause and restore as the members did.",
                    cause: "Unknown. Something that happens only on members may have changed the "
                        + "state, such as a read, prefetch(for:) or an incremental capture.",
                    fix: "Check that only commands and advance(to:) change the state, and that "
                        + "they read no clock or static variable."))
        }
        return nil
    }

    // MARK: Text

    private func report(
        _ failure: SimulationFailure, _ mismatch: Mismatch, found: String, expected: String,
        _ diagnosis: Diagnosis, namesCommand: Bool = true
    ) -> SimulationFailure {
        let sides = mismatch.results[mismatch.other].sides(
            mismatch.results[0], root: mismatch.root(machine: machine))
        var diagnosis = diagnosis
        if namesCommand { diagnosis.command = command(of: mismatch) }
        return failure.explained(
            found: "\(sides.left) \(found)", expected: "\(sides.right), \(expected)", diagnosis)
    }

    private func command(of mismatch: Mismatch) -> String {
        guard let entry = mismatch.entry else { return "none; the states differ after init" }
        let records = entry.kind == .commands ? (try? CommandRecord.all(in: entry)) ?? [] : []
        let place = "in entry \(entry.index)"
        if case .output(let position) = mismatch.subject, position < records.count {
            return "\(Self.text(of: records[position])), \(place)"
        }
        guard mismatch.isExact else { return "unknown; \(place) or earlier" }
        guard let last = records.last else { return "advance(to: \(entry.time)), \(place)" }
        if mismatch.endsWithCause || records.count == 1 {
            return "\(Self.text(of: last)), \(place)"
        }
        let texts = records.prefix(4).map(Self.text(of:)) + (records.count > 4 ? ["…"] : [])
        return "one of \(texts.joined(separator: "; ")), \(place)"
    }

    private static func text(of record: CommandRecord) -> String {
        if let operation = record.operation { return ValueTree.summary(of: operation) }
        var reader = record.named?.command ?? record.payload
        if record.stamp != nil { _ = try? SessionStamp(from: &reader) }
        guard let command = try? Machine.readCommand(from: &reader) else {
            return "\(record.payload.remaining) bytes that do not decode"
        }
        return ValueTree.summary(of: command)
    }
}

extension SimulationFailure {
    fileprivate func explained(found: String, expected: String, _ diagnosis: Diagnosis) -> Self {
        Self(property: property, found: found, expected: expected, diagnosis: diagnosis)
    }
}
