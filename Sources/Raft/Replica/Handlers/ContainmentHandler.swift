// SPDX-License-Identifier: Apache-2.0

/// Holds back a command that crashes members, and agrees with the other members on what to do about it.
///
/// `docs/internals/containment.md` has the protocol.
struct ContainmentHandler: Sendable {
    private let state: ContainmentState
    /// Whether the member is halted and how far it may apply, cached because every event-loop iteration checks that.
    private(set) var summary: ContainmentSummary = ContainmentSummary()
    /// Tracks an upper bound for the entries that this member's earlier incarnations, or removed members, have applied.
    /// It shows that they cannot have completed a crashing command. It is nil if the member records no crashes.
    private var horizon: HorizonTracker?

    init(
        _ recovered: RecoveredLog, crashes: CrashHistory?, inspector: CommandInspector,
        _ options: ReplicaOptions
    ) {
        horizon = crashes.map { HorizonTracker($0.horizon) }
        state = ContainmentState(
            gate: ApplyGate(
                decisions: recovered.decisions, suspects: crashes?.suspects ?? [],
                skipped: recovered.state?.restored.skipped ?? []),
            survey: HaltSurvey(term: .zero, timeout: options.core.electionTimeoutMaximum * 2),
            inspector: inspector)
    }

    var gate: ApplyGate { state.gate }
    var halt: Halt? { summary.isHalted ? state.resolver?.halt : nil }
    /// Decides how to get past the command that keeps crashing this member; nil unless the member is halted at one.
    var resolver: HaltResolver? { state.resolver }
    var hasBan: Bool { state.filter.hasBan }
    var comparesReplies: Bool { state.inspector.comparesReplies }

    @inline(__always)
    var deadline: MonotonicTime? { summary.isHalted ? state.deadline : nil }

    /// Whether this member may pass its state on to others, for example as a snapshot. It may not if it has executed a
    /// command that the log says to skip.
    func mayShareState(applied: LogIndex) -> Bool { state.gate.violation(applied: applied) == nil }

    /// Takes the position of a command that this member has executed although the log says to skip it.
    @inline(__always)
    func takeViolation() -> CommandPosition? { summary.isActive ? state.violation.take() : nil }

    // MARK: Proposals

    /// Replaces proposed commands by rejections if they are banned for crashing members, or too new for the active
    /// machine version. Returns the number replaced.
    func filter(
        _ chunks: inout [OutboxChunk], active: MachineVersion, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) -> Int {
        let (rejected, reason): (Int, ContainmentEvent.Kind?) = state.filter.apply(
            to: &chunks, active: active, state.inspector, at: now)
        if let reason { reportRejection(reason, at: now, into: &output) }
        return rejected
    }

    /// Returns the label of a proposed large command; nil if it cannot be decoded, is too new for the active machine
    /// version, or is banned for crashing members.
    func label(
        of command: LargeCommand, active: MachineVersion, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) -> CommandLabel? {
        guard let (label, required) = state.inspector.describe(command.bytes) else { return nil }
        if required > active {
            reportRejection(
                .versionTooLow(required: required, active: active), at: now, into: &output)
        } else if state.filter.bans(command, label, at: now) {
            reportRejection(.repeatRejected, at: now, into: &output)
        } else {
            return label
        }
        return nil
    }

    func reportRejection(
        _ kind: ContainmentEvent.Kind, at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        guard now >= state.nextRejectionEvent else { return }
        state.nextRejectionEvent = now + .seconds(1)
        output.report(kind)
    }

    // MARK: Holding entries back from the state machine

    mutating func appended(_ tick: LogEntry) {
        state.gate.decisions.note(tick)
        summary = state.summary
    }

    func truncate(from index: LogIndex) {
        state.gate.decisions.truncate(from: index)
        if let next = state.scan?.next { state.scan?.next = min(next, index) }
    }

    mutating func hold(_ entry: LogEntry) {
        state.gate.heldEntry = entry
        summary = state.summary
    }

    func noteSkipped(_ command: CommandPosition) { state.gate.noteSkipped(command) }

    func precautions(for entry: LogIndex, commit: LogIndex, into output: inout ReplicaOutput)
        -> Precautions?
    {
        guard summary.isActive else { return nil }
        let precautions: Precautions? = state.gate.precautions(for: entry, commit: commit)
        for offset in precautions?.skipped ?? [] {
            output.report(.skipped(CommandPosition(index: entry, offset: offset)))
        }
        return precautions
    }

    /// Updates how far the log may be applied, and begins or ends a halt at a command that keeps crashing this member.
    @inline(never)
    mutating func updateGate(
        _ core: RaftCore, applied: LogIndex, _ window: LogWindow, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) {
        defer { summary = state.summary }
        state.gate.update(applied: applied, settled: core.settledIndex)
        let gate: ApplyGate = state.gate
        if let decision = gate.violation(applied: applied), decision.index <= core.commitIndex {
            state.violation = decision.command
        }
        if let halt, halt.position != gate.blocker?.position {
            let isSkipped: Bool = gate.decisions.all.contains { $0.command == halt.position }
            if isSkipped, let command = state.resolver?.command {
                state.filter.ban(command, at: now)
            } else if isSkipped, let name = halt.command {
                state.filter.ban(largeCommandsNamed: name, at: now)
            }
            endSkipCalls(isSkipped ? nil : .outcomeUnknown, into: &output)
            state.resolver = nil
        }
        guard let suspect = gate.blocker, let entry = gate.heldEntry,
            entry.index == suspect.position.index, entry.index == applied.next,
            scanHeldLog(from: suspect.position, window, into: &output), state.resolver == nil
        else { return }
        let record: CommandRecord? = CommandRecord.record(at: suspect.position.offset, in: entry)
        let bytes: ByteReader? = record?.command
        if let bytes { output.readerJobs.append(.saveCommand(bytes, at: suspect.position)) }
        let label: CommandLabel? =
            suspect.isUntouchable ? nil : record?.label(at: suspect.position, state.inspector)
        state.resolver = HaltResolver(suspect, command: bytes, label: label, at: now)
        state.nextReport = .zero
    }

    /// Outputs the entries from the crashing command `culprit` on, which this halted member cannot apply, so that
    /// observers can see them. Entries that are no longer in memory are read from disk first.
    /// - Returns: Whether all of them have been output.
    private func scanHeldLog(
        from culprit: CommandPosition, _ window: LogWindow, into output: inout ReplicaOutput
    ) -> Bool {
        if state.scan?.culprit.index != culprit.index {
            state.scan = HeldLogScan(culprit: culprit, next: culprit.index)
        }
        guard let scan = state.scan, !scan.isReading else { return false }
        guard scan.next >= window.first else {
            state.scan?.isReading = true
            output.request(.readLog(from: scan.next, through: window.first.previous, .halt))
            return false
        }
        if scan.next <= window.last {
            reportHeld(Array(window.entries(scan.next..<window.last.next)), into: &output)
        }
        return true
    }

    func reportHeld(_ entries: [LogEntry], into output: inout ReplicaOutput) {
        state.scan?.isReading = false
        guard let scan = state.scan, scan.culprit.index == state.gate.barrier,
            entries.first?.index == scan.next
        else { return }
        output.containment.append(.held(entries, culprit: scan.culprit))
        state.scan?.next = scan.next + entries.count
    }

    // MARK: Bounding what earlier runs have applied

    @inline(__always)
    func needsHorizon(leadsDeparted: Bool) -> Bool {
        guard let horizon else { return false }
        return horizon.index == nil || leadsDeparted
    }

    @inline(never)
    mutating func trackHorizon(
        _ core: RaftCore, _ reads: inout PendingReads, _ options: ReplicaOptions,
        at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        guard core.removedFollowerCount == 0 else {
            if horizon?.invalidate() == true { output.containment.append(.horizon(nil)) }
            return
        }
        guard horizon?.index == nil, let leader = core.leader else { return }
        let id: UInt64? = horizon?.nextRequest(at: now, retry: options.core.heartbeatInterval * 2) {
            reads.reserveID()
        }
        if let id { output.request(ReadHandler.indexRequest(id, to: leader, core)) }
    }

    @inline(__always)
    mutating func readConfirmed(_ id: UInt64, at index: LogIndex, into output: inout ReplicaOutput)
    {
        if horizon?.confirmed(id, at: index) == true { output.containment.append(.horizon(index)) }
    }

    // MARK: Resolving a halt

    /// Asks the leader to skip the command at which this member is halted.
    /// The result is reported as a ``ContainmentOutput/skipEnded(_:)``.
    func requestSkip(at position: CommandPosition, timeout: Interval, at now: MonotonicTime)
        throws(SkipError)
    {
        guard let halt, halt.position == position else { throw .notHalted }
        guard case .needsOperator = halt.resolution else { throw .refused(halt.resolution) }
        guard state.resolver?.skipDeadline == nil else { return }
        state.resolver?.skipDeadline = now + timeout
        state.nextReport = now
    }

    func endSkipCalls(_ error: SkipError?, into output: inout ReplicaOutput) {
        guard state.resolver?.skipDeadline.take() != nil else { return }
        if error == .outcomeUnknown { cover(.skipInDoubt) }
        output.containment.append(.skipEnded(error))
    }

    /// Records, from a heartbeat or its reply, that a peer is reachable while this member is halted
    /// at a crashing command.
    @inline(never)
    func noteContact(
        _ message: Message, _ header: FrameHeader, from peer: MemberID, in term: Term,
        _ options: ReplicaOptions, at now: MonotonicTime
    ) {
        var sent: Term?
        if case .heartbeat(let heartbeat) = message { sent = heartbeat.term }
        if case .heartbeatReply(let reply) = message { sent = reply.term }
        guard sent == term else { return }
        renewSurvey(in: term, options)
        state.survey.heard(peer, takesReports: header.takesHaltReports, at: now)
    }

    /// Records a peer's status report about a command that crashes members.
    /// - Returns: Whether the sender needs this member's status report in return.
    @inline(never)
    func receive(
        _ report: HaltReport, from peer: MemberID, _ core: RaftCore, _ options: ReplicaOptions,
        at now: MonotonicTime
    ) -> Bool {
        guard report.term == core.term, core.role == .leader || peer == core.leader else {
            return false
        }
        renewSurvey(in: core.term, options)
        state.survey.take(report, from: peer, at: now)
        return report.evidence != nil && halt == nil
    }

    /// Takes the next step to get past the command at which this member is halted: retry it, skip it or fetch a snapshot.
    /// - Parameter isInstalling: True if the member has all parts of a snapshot.
    /// - Returns: The members that need a halt report after the requested actions have been performed.
    @inline(never)
    mutating func resolveHalt(
        _ core: RaftCore, applied: LogIndex, _ window: LogWindow, as stream: StreamID,
        isInstalling: Bool, _ options: ReplicaOptions, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) -> [MemberID] {
        renewSurvey(in: core.term, options)
        guard var resolver = state.resolver else { return [] }
        let step: HaltResolver.Step? = resolver.resolve(
            core, state.gate, state.survey, as: stream, isInstalling: isInstalling, at: now)
        let isNews: Bool = resolver.halt != halt || state.nextReport == .zero
        state.resolver = resolver
        if isNews { output.report(.halted(resolver.halt)) }
        if let deadline = resolver.skipDeadline, now >= deadline {
            endSkipCalls(.outcomeUnknown, into: &output)
        }
        let position: CommandPosition = resolver.halt.position
        switch step {
        case .retry:
            state.gate.retry(position)
            output.report(.retrying(position))
            updateGate(core, applied: applied, window, at: now, into: &output)
        case .requestSnapshot(let source):
            guard now >= state.nextSnapshotRequest else { break }
            state.nextSnapshotRequest = now + options.core.electionTimeoutMaximum
            guard !isInstalling else { break }
            let request: SnapshotRequest = SnapshotRequest(term: core.term, needed: position.index)
            output.send(.snapshotRequest(request), to: source)
            // Transfer leadership to the snapshot's sender, which can serve clients while this
            // member waits for the snapshot.
            if core.role == .leader, core.configuration.hasVote(source) {
                output.request(.yieldLeadership(to: source))
            }
        case .appendSkip(let command): output.request(.appendSkip(command))
        case nil: break
        }
        guard isNews || now >= state.nextReport else { return [] }
        // Send halt reports at a different interval than heartbeats. Otherwise, if the transport's queue for control
        // messages has space for only one frame, a heartbeat would fill it each time and every report would be dropped.
        let interval: UInt64 = options.core.heartbeatInterval.nanoseconds / 4 * 3
        state.nextReport = now + Interval(nanoseconds: max(1, interval))
        return state.survey.contacts.filter(\.takesReports).map(\.member)
    }

    func sendReport(
        to peer: MemberID, _ core: RaftCore, applied: LogIndex, as stream: StreamID,
        isInstalling: Bool, into output: inout ReplicaOutput
    ) {
        // Send no report about crashing commands until the current term is durable. Otherwise this member could give
        // its evidence of a crash to this term's leader, restart, and then follow the leader of an earlier term.
        guard core.durability.isTermDurable, mayShareState(applied: applied) else { return }
        var report: HaltReport = HaltReport(
            term: core.term, stream: stream, applied: applied, commit: core.commitIndex,
            lastIndex: core.log.lastIndex,
            evidence: state.resolver?.evidence(isInstalling: isInstalling))
        if let known = state.survey[peer]?.report { report.acknowledged = known.stream }
        if let halt { report.resolution = halt.resolution }
        output.send(.haltReport(report), to: peer)
    }

    private func renewSurvey(in term: Term, _ options: ReplicaOptions) {
        guard state.survey.term != term else { return }
        state.survey = HaltSurvey(term: term, timeout: options.core.electionTimeoutMaximum * 2)
    }
}

extension ReplicaOutput {
    mutating func report(_ kind: ContainmentEvent.Kind) {
        containment.append(.event(ContainmentEvent(kind: kind)))
    }
}
