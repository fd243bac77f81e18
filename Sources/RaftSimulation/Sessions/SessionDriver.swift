// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns the clients that use sessions and idempotency tokens, and the checkers of their commands.
final class SessionDriver: GroupPart {
    private var sessionClients: [SessionClient]
    private(set) var sessionChecker: SessionChecker
    private var tokenChecker: TokenChecker
    /// If the run has a second cluster: copies of the session and token checkers from before each committed entry. When
    /// that standby cluster is promoted, its checkers continue from the copies that match the last entry that it
    /// received.
    private var history: [(SessionChecker, TokenChecker)] = []
    /// For each call that has an idempotency token, the number of the workload's command that it proposes. The key is
    /// the call's number. Never iterated.
    private var namedCalls: [Int: Int] = [:]
    /// For each log index that executed a command with a session or an idempotency token, the command stream, and so
    /// the member incarnation, that proposed it. Never iterated.
    private var firstStreams: [LogIndex: StreamID] = [:]

    override init(_ group: SimulatedGroup) {
        let profile: SessionProfile = group.profile.sessions
        sessionClients = (0..<profile.count).map {
            SessionClient(profile, number: $0, random: group.random.split("session", UInt64($0)))
        }
        sessionChecker = SessionChecker(profile, docket: group.docket)
        tokenChecker = TokenChecker(profile, docket: group.docket)
        super.init(group)
    }

    /// A session client's number in the workload. Session clients are numbered after the other clients.
    private func number(_ client: Int) -> Int { group.clients.all.count + client }

    func startSessions() {
        guard machines.hasSessions else { return }
        for client in sessionClients.indices { planSession(client) }
    }

    private func planSession(_ client: Int, after idle: Interval = Interval(nanoseconds: 0)) {
        let pause = profile.sessions.pause.draw(&sessionClients[client].random)
        group.schedule(.session(client), at: now + idle + pause)
    }

    func continueSession(_ client: Int) {
        guard !world.isSettling else { return }
        scheduler.events += 1
        let member = members[sessionClients[client].random.below(members.count)]
        guard member.isServing else { return planSession(client) }
        switch sessionClients[client].next() {
        case .operate(let operation):
            sessionClients[client].operation = operate(
                operation, on: member, for: .session(client))
        case .propose(let stamp): propose(stamp, client, on: member)
        case .name(let token, let which): propose(token, which, client, on: member)
        case .idle(let time):
            mark(.sessionIdle)
            return planSession(client, after: time)
        case .nothing: break
        }
        planSession(client)
    }

    private func propose(_ stamp: SessionStamp, _ client: Int, on member: SimulatedMember) {
        let batch = machines.sessionBatch(number(client), stamp)
        // Register the call before making it, because it may end at once.
        sessionClients[client].proposed(stamp, as: group.requests.calls.calls.count)
        _ = group.requests.propose(batch, on: member) { _ in .session(client) }
    }

    /// Proposes one of a session client's two commands for idempotency tokens; `which` is 0 or 1. The workload
    /// identifies commands by client number, so these two get numbers beyond those of all real clients.
    private func propose(
        _ token: CommandToken, _ which: Int, _ client: Int, on member: SimulatedMember
    ) {
        let command = number(sessionClients.count + 2 * client + which)
        let batch = machines.tokenBatch(command, token)
        namedCalls[group.requests.calls.calls.count] = command
        _ = group.requests.propose(batch, on: member) { _ in .session(client) }
    }

    /// Proposes a session operation, and returns the number of its call.
    func operate(
        _ operation: SessionOperation, on member: SimulatedMember, for origin: CallChecker.Origin
    ) -> Int {
        group.requests.propose(ProposalBatch(operation), on: member) { _ in origin }.lowerBound
    }

    /// Passes the outcome of a call to a session client, and checks that a retry has got the same reply as before.
    func tellSession(_ client: Int, _ call: Int, _ outcome: RecordOutcome?, digest: UInt32) {
        guard
            let wrong = sessionClients[client].ended(call, outcome, digest: digest)
        else { return }
        fail("every reply to a repeat equals the first", found: wrong, expected: "the same reply")
    }

    /// Checks the session operations, session commands and token commands of a committed entry.
    func checkSessions(_ entry: LogEntry, _ reference: ReferenceEntry) {
        if world.peer != nil { history.append((sessionChecker, tokenChecker)) }
        // The entries of a standby cluster's own log do not affect its sessions, except for its promotion.
        guard !reference.wasStandby else {
            if entry.standbyAction == .promote { promote(entry, after: reference.sourceIndex) }
            return
        }
        sessionChecker.begin(entry)
        guard entry.kind == .commands, reference.hasSessions,
            let records = try? CommandRecord.all(in: entry)
        else { return }
        for (ordinal, record) in records.enumerated() {
            let outcome = reference.outcomes[ordinal]
            if let operation = record.operation {
                if operation != RejectedRecord.operation {
                    sessionChecker.committed(operation, outcome)
                }
            } else if let (token, command) = record.named {
                judge(token, command, record, reference, ordinal, entry)
            } else if let stamp = record.stamp {
                note(outcome)
                noteStream(of: record, outcome, entry)
                sessionChecker.committed(
                    SessionChecker.Record(
                        stamp: stamp, client: client(of: record), outcome: outcome,
                        digest: reference.outputs[ordinal], size: reference.sizes[ordinal])
                ) { machines.sessionDigest(number($0), times: $1) }
            }
        }
        for mark in sessionChecker.takeReached() + tokenChecker.takeReached() { self.mark(mark) }
    }

    private func promote(_ entry: LogEntry, after sourceIndex: LogIndex?) {
        let source: SimulatedGroup? = world.peer?.groups.first {
            $0.isHosted == group.isHosted && $0.profile.options.group == profile.options.group
        }
        if let sourceIndex, let source = source?.sessions {
            (sessionChecker, tokenChecker) =
                source.history.dropFirst(Int(sourceIndex.rawValue)).first ?? (
                    source.sessionChecker, source.tokenChecker
                )
            (sessionChecker.docket, tokenChecker.docket) = (docket, docket)
        }
        sessionChecker.promote(entry)
    }

    private func judge(
        _ token: CommandToken, _ command: ByteReader, _ record: CommandRecord,
        _ reference: ReferenceEntry, _ ordinal: Int, _ entry: LogEntry
    ) {
        let outcome = reference.outcomes[ordinal]
        note(token, outcome)
        noteStream(of: record, outcome, entry)
        var reader = command
        let bytes = (try? reader.read(count: reader.remaining)) ?? []
        let number = group.requests.calls.call(record.sequence, in: record.stream).flatMap {
            namedCalls[$0]
        }
        tokenChecker.committed(
            TokenChecker.Record(
                token: token, command: CRC32C.checksum(bytes, in: 0..<bytes.count),
                outcome: outcome, digest: reference.outputs[ordinal],
                size: reference.sizes[ordinal]),
            number: number, in: entry
        ) { machines.sessionDigest($0, times: $1) }
    }

    private func note(_ token: CommandToken, _ outcome: RecordOutcome) {
        switch outcome {
        case .executed: mark(tokenChecker.isKnown(token) ? .tokenForgotten : .tokenCommand)
        case .repeated: mark(.tokenRepeatAnswered)
        case .refused(.rejected(.tokenMismatch)): mark(.tokenMismatchRefused)
        case .refused(.rejected(.tooManyTokens)): mark(.tokenRefused)
        case .refused, .session: break
        }
    }

    /// Records which incarnation proposed a command's first execution, and counts a coverage point for a retry that is
    /// deduplicated after that incarnation has ended.
    private func noteStream(
        of record: CommandRecord, _ outcome: RecordOutcome, _ entry: LogEntry
    ) {
        switch outcome {
        case .executed: firstStreams[entry.index] = record.stream
        case .repeated(let first):
            guard let stream = firstStreams[first], stream != record.stream,
                !members.contains(where: { $0.isUp && $0.stream == stream })
            else { return }
            mark(.repeatAfterDeath)
        case .refused, .session: break
        }
    }

    private func client(of record: CommandRecord) -> Int? {
        guard let call = group.requests.calls.call(record.sequence, in: record.stream),
            case .session(let client) = group.requests.calls.calls[call].origin
        else { return nil }
        return client
    }

    private func note(_ outcome: RecordOutcome) {
        switch outcome {
        case .executed: mark(.sessionCommand)
        case .repeated: mark(.repeatAnswered)
        case .refused(.sessionEnded): mark(.repeatRefused)
        case .refused(.rejected(.sessionEnded)): mark(.firstUseRefused)
        case .refused(.acknowledged): mark(.acknowledgedRefused)
        case .refused, .session: break
        }
    }
}
