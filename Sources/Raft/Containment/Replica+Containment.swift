// SPDX-License-Identifier: Apache-2.0

// Carries out what the parts of `ContainmentState` decide.
extension Replica {
    package var halt: Halt? { gating.isHalted ? containment.resolver?.halt : nil }

    /// How to apply the next entry; nil if it is an ordinary one. Call it once, just before applying.
    @inline(never)
    package mutating func precautions(for entry: LogIndex) -> Precautions? {
        guard gating.isActive else { return nil }
        let precautions: Precautions? = containment.gate.precautions(
            for: entry, commit: core.commitIndex)
        for offset in precautions?.skipped ?? [] {
            report(.skipped(CommandPosition(index: entry, offset: offset)))
        }
        return precautions
    }

    /// Asks the leader to skip a command. The result is a ``ContainmentOutput/skipEnded(_:)``.
    package mutating func skipCommand(at position: CommandPosition, at now: Moment)
        throws(SkipError)
    {
        guard let halt, halt.position == position else { throw .notHalted }
        guard case .needsOperator = halt.resolution else { throw .refused(halt.resolution) }
        guard containment.resolver?.skipDeadline == nil else { return }
        containment.resolver?.skipDeadline = now.monotonic + options.proposalTimeout
        containment.nextReport = now.monotonic
    }

    @inline(__always)
    mutating func contain(at now: Moment) {
        if let horizon, horizon.index == nil || core.role == .leader { trackHorizon(at: now) }
        guard gating.isActive else { return }
        updateGate(at: now)
        if gating.isHalted { resolveHalt(at: now) }
    }

    @inline(never)
    mutating func updateGate(at now: Moment) {
        defer { gating = containment.summary }
        containment.gate.update(applied: applyQueue.applied, settled: core.settledIndex)
        let gate: ApplyGate = containment.gate
        if let decision = gate.violation(applied: applyQueue.applied),
            decision.index <= core.commitIndex
        {
            containment.violation = decision.command
        }
        if let halt, halt.position != gate.blocker?.position {
            let isSkipped: Bool = gate.decisions.all.contains { $0.command == halt.position }
            if isSkipped, let command = containment.resolver?.command {
                containment.filter.ban(command, at: now.monotonic)
            }
            endSkipCalls(isSkipped ? nil : .outcomeUnknown)
            containment.resolver = nil
        }
        guard let suspect = gate.blocker, let entry = gate.heldEntry,
            entry.index == suspect.position.index, entry.index == applyQueue.applied.next,
            scanHeldLog(from: suspect.position), containment.resolver == nil
        else { return }
        let bytes: ByteReader? = CommandRecord.command(at: suspect.position.offset, in: entry)
        if let bytes { output.readerJobs.append(.saveCommand(bytes, at: suspect.position)) }
        let label: CommandLabel? = bytes.flatMap {
            suspect.isUntouchable ? nil : containment.inspector.label($0, suspect.position)
        }
        containment.resolver = HaltResolver(
            suspect, command: bytes, label: label, at: now.monotonic)
        containment.nextReport = .zero
    }

    /// Reports the entries that a halt holds back, and returns whether all of them have been reported.
    private mutating func scanHeldLog(from culprit: CommandPosition) -> Bool {
        if containment.scan?.culprit.index != culprit.index {
            containment.scan = HeldLogScan(culprit: culprit, next: culprit.index)
        }
        guard let scan = containment.scan, !scan.isReading else { return false }
        guard scan.next >= log.window.first else {
            containment.scan?.isReading = true
            readLog(from: scan.next, through: log.window.first.previous, for: .halt)
            return false
        }
        if scan.next <= log.window.last {
            reportHeld(Array(log.window.entries(scan.next..<log.window.last.next)))
        }
        return true
    }

    mutating func reportHeld(_ entries: [LogEntry]) {
        containment.scan?.isReading = false
        guard let scan = containment.scan, scan.culprit.index == containment.gate.barrier,
            entries.first?.index == scan.next
        else { return }
        output.containment.append(.held(entries, culprit: scan.culprit))
        containment.scan?.next = scan.next + entries.count
    }

    mutating func endSkipCalls(_ error: SkipError?) {
        guard containment.resolver?.skipDeadline.take() != nil else { return }
        output.containment.append(.skipEnded(error))
    }

    mutating func report(_ kind: ContainmentEvent.Kind) {
        output.containment.append(.event(ContainmentEvent(kind: kind)))
    }

    mutating func reportRejection(_ kind: ContainmentEvent.Kind, at now: Moment) {
        guard now.monotonic >= containment.nextRejectionEvent else { return }
        containment.nextRejectionEvent = now.monotonic + .seconds(1)
        report(kind)
    }

    /// Notes a heartbeat, or a reply to one, while the member is halted.
    @inline(never)
    mutating func noteContact(
        _ message: Message, _ header: FrameHeader, from peer: MemberID, at now: Moment
    ) {
        var term: Term?
        if case .heartbeat(let heartbeat) = message { term = heartbeat.term }
        if case .heartbeatReply(let reply) = message { term = reply.term }
        guard term == core.term else { return }
        renewSurvey()
        containment.survey.heard(peer, takesReports: header.takesHaltReports, at: now.monotonic)
    }

    @inline(never)
    mutating func receive(_ report: HaltReport, from peer: MemberID, at now: Moment) {
        guard report.term == core.term, core.role == .leader || peer == core.leader else { return }
        renewSurvey()
        containment.survey.take(report, from: peer, at: now.monotonic)
        if report.evidence != nil, halt == nil { sendReport(to: peer, at: now) }
    }

    private mutating func renewSurvey() {
        guard containment.survey.term != core.term else { return }
        containment.survey = HaltSurvey(
            term: core.term, timeout: options.core.electionTimeoutMaximum * 2)
    }

    @inline(never)
    private mutating func trackHorizon(at now: Moment) {
        guard core.departedCount == 0 else {
            if horizon?.invalidate() == true {
                output.containment.append(.horizon(nil))
            }
            return
        }
        guard horizon?.index == nil, let leader = core.leader,
            var tracker = horizon
        else { return }
        let id: UInt64? = tracker.nextRequest(
            at: now.monotonic, retry: options.core.heartbeatInterval * 2
        ) { reads.reserveID() }
        horizon = tracker
        if let id { requestReadIndex(id, from: leader, at: now) }
    }

    @inline(never)
    private mutating func resolveHalt(at now: Moment) {
        renewSurvey()
        guard var resolver = containment.resolver else { return }
        let step: HaltResolver.Step? = resolver.resolve(
            core, containment.gate, containment.survey, as: stream,
            isInstalling: snapshots.receiver.hasAllParts, at: now.monotonic)
        let isNews: Bool = resolver.halt != halt || containment.nextReport == .zero
        containment.resolver = resolver
        if isNews { report(.halted(resolver.halt)) }
        if let deadline = resolver.skipDeadline, now.monotonic >= deadline {
            endSkipCalls(.outcomeUnknown)
        }
        if let step { perform(step, for: resolver.halt.position, at: now) }
        guard isNews || now.monotonic >= containment.nextReport else { return }
        // Out of step with heartbeats, or a control queue with space for one frame would drop every report.
        let interval: UInt64 = options.core.heartbeatInterval.nanoseconds / 4 * 3
        containment.nextReport = now.monotonic + Interval(nanoseconds: max(1, interval))
        for contact in containment.survey.contacts where contact.takesReports {
            sendReport(to: contact.member, at: now)
        }
    }

    private mutating func perform(
        _ step: HaltResolver.Step, for position: CommandPosition, at now: Moment
    ) {
        switch step {
        case .retry:
            containment.gate.retry(position)
            report(.retrying(position))
            updateGate(at: now)
        case .requestSnapshot(let source):
            guard now.monotonic >= containment.nextSnapshotRequest else { return }
            containment.nextSnapshotRequest = now.monotonic + options.core.electionTimeoutMaximum
            guard !snapshots.receiver.hasAllParts else { return }
            let request: SnapshotRequest = SnapshotRequest(term: core.term, needed: position.index)
            send(.snapshotRequest(request), to: source, at: now)
            // The source can serve clients while this member waits for the snapshot.
            if core.role == .leader, core.configuration.hasVote(source), transfers.isEmpty {
                wantLeader(source, for: nil, at: now)
            }
        case .appendSkip(let command): appendSkip(command, at: now)
        }
    }

    mutating func appendSkip(_ command: CommandPosition, at now: Moment) {
        let entry: LogEntry = LogEntry(
            skipping: command, group: group, term: core.term, index: core.log.lastIndex.next,
            time: timekeeper.stamp(at: now))
        appendToWindow(entry)
        announcer.expedite(entry.index)
        step(.append([entry.stub]), at: now)
    }

    private mutating func sendReport(to peer: MemberID, at now: Moment) {
        // A later run must not follow a leader older than any that has this member's evidence.
        guard core.durability.isTermDurable, mayShareState else { return }
        var report: HaltReport = HaltReport(
            term: core.term, stream: stream, applied: applyQueue.applied, commit: core.commitIndex,
            lastIndex: core.log.lastIndex,
            evidence: containment.resolver?.evidence(isInstalling: snapshots.receiver.hasAllParts))
        if let known = containment.survey[peer]?.report { report.acknowledged = known.stream }
        if let halt { report.resolution = halt.resolution }
        send(.haltReport(report), to: peer, at: now)
    }

    /// False if the state has executed a command that the log says to skip.
    var mayShareState: Bool { containment.gate.violation(applied: applyQueue.applied) == nil }
}
