// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import RESP
internal import Raft

/// Owns the back end's state for one client's commands in the log.
package struct ClientWrites {
    /// The number of commands whose outcome is not known yet, including reads that follow writes.
    package var count = 0
    /// The number of those that reply with values.
    var valueReplies = 0
    /// The bytes of the longest command since the count was last zero.
    var longest = 0
    /// True if one of them may make a value far longer than that.
    var isExpanding = false
    var habit = GroupCommit.Habit()
    /// The entry that holds its latest finished command; zero before the first.
    var lastIndex = LogIndex.zero
}

/// Owns the commands on their way through the log: it gathers those of one iteration into a proposal, and reports their outcomes.
package final class WriteBatcher {
    /// The resources that are reserved for a command until its outcome is known.
    struct Reservation {
        /// The expected size of its reply; 0 if the reply is always short.
        var answerBytes = 0
        /// The microseconds that its scripts may take.
        var scriptTime = 0
        /// True if ``popOutcome`` gets its outcome first.
        var isBlockingPop = false
    }

    /// Takes the outcome of a blocked client's command, and returns true if the client keeps waiting.
    var popOutcome: ((Client, Result<Applied<KVReply>, ProposalError>) -> Bool)?
    /// Gets each command of a client with the index of its log entry, or nil if it has failed, before the reply is sent.
    var observeOutcome: ((Ticket, LogIndex?) -> Void)?
    /// Delays the reply to a change of users; see ``PermissionFence/awaitMembers(_:)``.
    var awaitMembers: ((@escaping () -> Void) -> Void)?
    /// Gets the bytes of ``add(growth:)`` when their batch has finished.
    var releaseGrowth: ((Int) -> Void)?
    var scripts = ScriptLimit()
    private(set) var progress: CommitProgress = CommitProgress()
    package var stamper: BatchStamper = BatchStamper()
    /// Whether a small batch may wait for more commands; see ``GroupCommit``.
    var delaysSmallBatches = true
    /// The number of commands longer than ``GatewayOptions/assuredBytes`` that have no outcome yet.
    private(set) var longCommands = 0
    /// The number of batches that have been submitted.
    private(set) var submittedCount: UInt64 = 0

    private let member: MemberState
    private let memory: ClientMemory
    private let inFlight: InFlightLimit
    private let pubSub: PubSub
    private let lease: StateLease
    private var batch: ProposalBatch
    private var round = Round()
    private var groupCommit = GroupCommit()
    /// The sum of ``Reservation/answerBytes`` of all commands without an outcome.
    private var answerBytes = 0

    /// The memory that is reserved for one command of a batch, and how its outcome is handled.
    ///
    /// It holds no reference, so that copying it is cheap.
    private struct Command {
        var expectedBytes = 0
        var answerBytes = 0
        var kind: Kind = .plain
        /// True if it is logged without its chain, because the replica had not applied the version that has chains.
        var lacksChain: Bool = false
    }

    /// A command without an outcome.
    private struct Pending {
        /// nil for a command of the member itself.
        let ticket: Ticket?
        let command: Command
    }

    /// What a command's reply waits for.
    private enum Kind { case plain, blockingPop, changeOfUsers }

    /// The commands of one batch, and what they have reserved together.
    private final class Round {
        var commands: [Pending] = []
        /// For commands of the member itself, by their index in `commands`.
        var completions: [Int: (KVReply?) -> Void] = [:]
        var finishedCount = 0
        var submittedAt: MonotonicTime = .zero
        var byteCount = 0
        var answerBytes = 0
        var longCommands = 0
        var scriptTime = 0
        var growth: Int = 0
        var isLarge: Bool = false
    }

    init(
        _ member: MemberState, _ memory: ClientMemory, _ inFlight: InFlightLimit, _ pubSub: PubSub,
        _ lease: StateLease
    ) {
        self.lease = lease
        self.member = member
        self.memory = memory
        self.inFlight = inFlight
        self.pubSub = pubSub
        batch = ProposalBatch(chunkBytes: member.options.chunkBytes)
    }

    /// True if copying the gathered commands has taken a noticeable time.
    var hasLongBatch: Bool { round.byteCount > 1 << 20 }

    /// Whether a command would be in one entry with those before it. Half of a chunk is left for the member's own commands.
    func fitsOneEntry(_ byteCount: Int, afterBatch: Bool) -> Bool {
        byteCount + (afterBatch ? round.byteCount : 0) <= batch.chunkBytes / 2
    }

    func add(growth: Int) { round.growth += growth }

    /// When the batch is due, if it waits for more commands.
    var deadline: MonotonicTime? { groupCommit.deadline }

    /// Adds a command that has been admitted.
    /// - Parameter header: The command's id, if it differs from that in the bytes.
    @inline(__always)
    func append(
        _ command: LogCommand, _ details: LogDetails?, _ bytes: UnsafeRawBufferPointer,
        header: CommandID?,
        _ reservation: Reservation, _ ticket: Ticket
    ) {
        if let details, let large = details.large {
            return submit(large, as: header ?? command.id, details.identity, reservation, ticket)
        }
        // The log adds a header, and a session stamp or a token.
        let overhead = details == nil ? 24 : 96
        if stamper.stampsAll || command.id.spec.number == TransactionStep.number { stamp() }
        var lacksChain: Bool = false
        if ticket.route.isRouted {
            var (route, chain): (SlotRoute, UInt64) = (ticket.route, ticket.client.chain.number)
            if !member.view.supports(StoreFeature.selfHealing.version) {
                (route.definitions, chain, lacksChain) = (.none, 0, true)
            }
            unsafe encode(bytes, header: header, as: details?.identity, for: route, chain: chain)
        } else if let details {
            unsafe encode(bytes, header: header, as: details.identity)
        } else {
            batch.append { unsafe Self.write(bytes, header: header, to: &$0) }
        }
        round.byteCount += bytes.count + overhead
        inFlight.add(bytes.count + overhead)

        let client = ticket.client
        let kind: Kind =
            reservation.isBlockingPop
            ? .blockingPop : command.id.changesUsers ? .changeOfUsers : .plain
        var entry = Command(kind: kind, lacksChain: lacksChain)
        if reservation.answerBytes > 0 || bytes.count > member.options.assuredBytes {
            reserve(reservation, byteCount: bytes.count, for: &entry, of: client)
        }
        if reservation.scriptTime > 0 {
            scripts.add(reservation.scriptTime)
            round.scriptTime += reservation.scriptTime
        }
        round.commands.append(Pending(ticket: ticket, command: entry))
        groupCommit.add(&client.writes.habit, reply: ticket.reply, at: member.time)
        client.writes.count += 1
        client.writes.longest = max(client.writes.longest, bytes.count)
        if command.expands { client.writes.isExpanding = true }
    }

    /// Proposes a large command in a batch of its own, which later batches overtake.
    @inline(never)
    private func submit(
        _ large: LargeRequest, as id: CommandID, _ identity: CommandIdentity,
        _ reservation: Reservation, _ ticket: Ticket
    ) {
        if stamper.stampsAll { stamp() }
        if !batch.isEmpty { submit() }
        batch = ProposalBatch(large, as: id, identity, ticket)
        var entry: Command = Command()
        reserve(reservation, byteCount: 0, for: &entry, of: ticket.client)
        scripts.add(reservation.scriptTime)
        round.commands = [Pending(ticket: ticket, command: entry)]
        (round.scriptTime, round.isLarge) = (reservation.scriptTime, true)
        inFlight.setLargeBytes(large.count)
        ticket.client.writes.count += 1
        submit()
    }

    @inline(never)
    private func encode(
        _ bytes: UnsafeRawBufferPointer, header: CommandID?, as identity: CommandIdentity
    ) {
        func write(to writer: inout ByteWriter) {
            unsafe Self.write(bytes, header: header, to: &writer)
        }
        switch identity {
        case .none: batch.append(encoding: write)
        case .numbered(let stamp), .blocking(let stamp): batch.append(as: stamp, encoding: write)
        case .named(let token): batch.append(as: token, encoding: write)
        }
    }

    @inline(never)
    private func encode(
        _ bytes: UnsafeRawBufferPointer, header: CommandID?, as identity: CommandIdentity?,
        for route: SlotRoute, chain: UInt64
    ) {
        batch.append { writer in
            SlotEnvelope.writeHead(
                route, identity?.retryIdentity ?? .none, chain: chain, commandBytes: bytes.count,
                to: &writer)
            unsafe Self.write(bytes, header: header, to: &writer)
        }
    }

    @inline(__always)
    private static func write(
        _ bytes: UnsafeRawBufferPointer, header: CommandID?, to writer: inout ByteWriter
    ) {
        let start = writer.bytes.count
        unsafe writer.bytes.append(contentsOf: bytes)
        if let header { writer.overwrite(header.logged, at: start) }
    }

    private func reserve(
        _ reservation: Reservation, byteCount: Int, for command: inout Command, of client: Client
    ) {
        command.answerBytes = reservation.answerBytes
        command.expectedBytes = reservation.answerBytes
        if byteCount > member.options.assuredBytes {
            command.expectedBytes += ClientMemory.copiesInFlight * byteCount
            round.longCommands += 1
            longCommands += 1
        }
        if reservation.answerBytes > 0 { client.writes.valueReplies += 1 }
        round.answerBytes += reservation.answerBytes
        answerBytes += reservation.answerBytes
        client.reserved.expected += command.expectedBytes
        client.outbox.charge(client)
    }

    /// Adds a command of the member itself.
    /// - Parameter completion: Gets the reply; nil if the command failed or its outcome is unknown.
    package func append(own command: KVCommand, completion: ((KVReply?) -> Void)? = nil) {
        stamp()
        append(unstamped: command, completion: completion)
    }

    @inline(never)
    private func stamp() {
        if let stamp = stamper.next() { append(unstamped: stamp, completion: nil) }
    }

    package func append(unstamped command: KVCommand, completion: ((KVReply?) -> Void)?) {
        batch.append(command)
        round.completions[round.commands.count] = completion
        round.commands.append(Pending(ticket: nil, command: Command()))
    }

    /// Proposes an operation on a session, ahead of the current batch.
    func submit(_ operation: SessionOperation, _ ticket: Ticket) {
        ticket.client.writes.count += 1
        member.node.submit(operation) { [member] result in
            ticket.client.writes.count -= 1
            ticket.client.scheduleIfWaiting()
            switch result {
            case .success(let session):
                if case .close = operation, let groups = member.groups {
                    return groups.announceClose(of: session) { ticket.send(.output(.ok)) }
                }
                let opens = if case .open = operation { true } else { false }
                ticket.send(.output(opens ? .integer(Int64(bitPattern: session.rawValue)) : .ok))
            case .failure(let error): ticket.fail(error, on: member)
            }
        }
    }

    /// Proposes the batch, unless ``GroupCommit`` has it wait for more commands.
    @inline(__always)
    func submitIfDue() {
        guard !batch.isEmpty else { return }
        let isDue = groupCommit.isDue(
            count: round.commands.count, byteCount: round.byteCount, at: member.time)
        if isDue || !delaysSmallBatches { submit() }
    }

    private func submit() {
        let (full, commands) = (batch, round)
        if commands.answerBytes > 0 {
            // Values may grow until the batch is applied. Its replies get what is reserved and what is free.
            let room = max(0, memory.limit - memory.heldBytes) + answerBytes
            member.node.withStore { $0.answerRoom.bytes = room }
        }
        submittedCount += 1
        stamper.beginBatch()
        commands.submittedAt = member.time
        progress.submitted(at: member.time)
        member.statistics.writeRounds += 1
        groupCommit.take(commands.commands.count)
        // The next batch will be about as large.
        batch = ProposalBatch(chunkBytes: member.options.chunkBytes)
        batch.reserveCapacity(min(commands.byteCount, full.chunkBytes / 4))
        round = Round()
        round.commands.reserveCapacity(min(commands.commands.count, 1024))
        member.node.submit(full) { [self] results in finish(commands, results) }
    }

    private func finish(_ round: Round, _ results: [ProposalResult<KVReply>]) {
        groupCommit.finish(results.count)
        round.finishedCount += results.count
        // Before the outcomes, so that clients that have waited are resumed first.
        if round.finishedCount == round.commands.count {
            let hasFailed: Bool = if case .failure = results.last?.result { true } else { false }
            progress.finished(submittedAt: round.submittedAt, hasFailed: hasFailed, at: member.time)
            if !hasFailed { lease.confirm(asOf: round.submittedAt) }
            answerBytes -= round.answerBytes
            longCommands -= round.longCommands
            if round.growth > 0 { releaseGrowth?(round.growth) }
            inFlight.release(round.byteCount)
            if round.isLarge { inFlight.setLargeBytes(0) }
            if round.scriptTime > 0 { scripts.release(round.scriptTime) }
        }
        if let observeOutcome {
            for result in results {
                guard let ticket = round.commands[result.ordinal].ticket else { continue }
                observeOutcome(ticket, try? result.result.get().index)
            }
        }
        for result in results {
            let command: Command = round.commands[result.ordinal].command
            if let ticket = round.commands[result.ordinal].ticket {
                finish(command, ticket, result.result)
            } else {
                round.completions[result.ordinal]?((try? result.result.get())?.output)
            }
        }
    }

    @inline(__always)
    private func finish(
        _ command: Command, _ ticket: Ticket, _ result: Result<Applied<KVReply>, ProposalError>
    ) {
        let client = ticket.client
        guard client.isOpen else { return }
        if case .success(let applied) = result { client.writes.lastIndex = applied.index }
        client.writes.count -= 1
        if client.writes.count == 0 {
            client.writes.longest = 0
            client.writes.isExpanding = false
            groupCommit.answer(&client.writes.habit, at: member.time)
        }
        if command.expectedBytes > 0 {
            if command.answerBytes > 0 { client.writes.valueReplies -= 1 }
            client.reserved.expected -= command.expectedBytes
            client.outbox.charge(client)
        }
        client.scheduleIfWaiting()
        if command.kind == .blockingPop, popOutcome?(client, result) == true { return }
        switch result {
        case .success(let applied):
            if case .error(let error) = applied.output, member.hasLostValues, error == .skipped {
                return ticket.refuse(KVError.valueLost.text)
            }
            if command.kind == .changeOfUsers, delay(applied.output, for: ticket) { return }
            if command.lacksChain, applied.output.isLocked { return ticket.turnAwayUnchained() }
            ticket.send(
                output: pubSub.countingReceivers(in: applied), byteCount: command.answerBytes)
        case .failure(let error): ticket.fail(error, on: member)
        }
    }

    /// - Returns: False if there are no members to wait for.
    @inline(never)
    private func delay(_ output: KVReply, for ticket: Ticket) -> Bool {
        guard let awaitMembers else { return false }
        awaitMembers { ticket.send(output: output, byteCount: 0) }
        return true
    }
}
