// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Decides whether a command for the log is proposed now, waits or is refused. It owns no state of its own.
///
/// A command's reply is created when the log is applied, whether or not its client reads it. So the memory for the reply is
/// estimated and reserved before the command is proposed.
package final class WriteAdmission {
    /// nil unless the back end can serve slots.
    package var shard: (any ShardAdmission)?
    private let member: MemberState
    private let memory: ClientMemory
    private let inFlight: InFlightLimit
    private let dataLimit: DataLimit
    private let evictor: Evictor
    private let writes: WriteBatcher
    private let subscribers: SubscriberReporter

    /// How many writes of a connection may be in flight that reply with a string of unknown length.
    private static var unmeasuredReplies: Int { 4 }
    /// How many writes of a connection may be in flight whose replies can grow beyond their estimates.
    private static var unlimitedReplies: Int { 256 }
    /// Inserted replies up to this size need no reservation.
    private static var freeInsertedBytes: Int { 1024 }

    init(
        _ member: MemberState, _ memory: ClientMemory, _ inFlight: InFlightLimit,
        _ dataLimit: DataLimit, _ evictor: Evictor, _ writes: WriteBatcher,
        _ subscribers: SubscriberReporter
    ) {
        self.member = member
        self.memory = memory
        self.inFlight = inFlight
        self.dataLimit = dataLimit
        self.evictor = evictor
        self.writes = writes
        self.subscribers = subscribers
    }

    /// Proposes or refuses a command. If it has to wait, its client is scheduled when it is worth trying again.
    @inline(__always)
    func propose(
        _ command: LogCommand, _ details: LogDetails?, _ bytes: UnsafeRawBufferPointer,
        _ ticket: Ticket,
        isBlockingPop: Bool = false
    ) -> Step {
        let client = ticket.client
        // A write must not overtake the connection's reads, which see a state that is still to come.
        guard client.reads.count == 0 else { return .wait }
        guard !client.reserved.isWaiting, inFlight.admits(client) else { return .wait }
        if writes.longCommands > 0, mustWaitForLongCommands(bytes.count, client) { return .wait }
        // In the log, a group that has yet to follow the directory's version would misread a short cursor.
        if command.readConsistency != nil, client.writes.count > 0,
            !member.view.supports(StoreFeature.shortCursors.version), command.id.name == "scan",
            shard?.isDataGroup == true
        {
            return .wait
        }
        if member.restrictsWrites,
            let step = unsafe WriteRestrictions(member: member, inFlight: inFlight).check(
                command, bytes, ticket)
        {
            return step
        }
        var reservation = WriteBatcher.Reservation(isBlockingPop: isBlockingPop)
        if command.answerElements != nil || details != nil,
            let step = unsafe estimate(&reservation, for: command, details, bytes, ticket)
        {
            return step
        }
        if member.hasLostValues, unsafe refusesForLostValue(command, bytes, ticket) { return .done }
        if command.makesDataGrow,
            member.refusesGrowth || dataLimit.effective != nil || dataLimit.effectiveKeys != nil
        {
            return unsafe proposeWithinLimits(command, details, bytes, reservation, ticket)
        }
        guard prepare(for: command, reservation, of: client) else { return .wait }
        unsafe writes.append(command, details, bytes, header: nil, reservation, ticket)
        return .done
    }

    /// Proposes or refuses a command that makes the data grow, while that is limited.
    @inline(never)
    private func proposeWithinLimits(
        _ command: LogCommand, _ details: LogDetails?, _ bytes: UnsafeRawBufferPointer,
        _ reservation: WriteBatcher.Reservation, _ ticket: Ticket
    ) -> Step {
        let arguments = unsafe UnsafeRawBufferPointer(rebasing: bytes[LogCommand.headerBytes...])
        let mayRestrict: Bool = unsafe mayRestrict(command, details, bytes)
        var header: CommandID?
        if member.refusesGrowth || dataLimit.effective != nil,
            let step = checkDataLimits(
                command, mayRestrict: mayRestrict, byteCount: bytes.count, ticket, header: &header)
        {
            return step
        }
        if header == nil, dataLimit.effectiveKeys != nil,
            let step = unsafe checkKeyLimit(
                command, mayRestrict: mayRestrict, bytes, ticket, header: &header)
        {
            return step
        }
        let needsBan: Bool = header != nil && Self.needsBan(command, details)
        if needsBan, !writes.fitsOneEntry(bytes.count, afterBatch: true) {
            inFlight.awaitRelease(ticket.client)
            return .wait
        }
        guard prepare(for: command, reservation, of: ticket.client) else { return .wait }
        if needsBan {
            header = nil
            unsafe writes.append(own: GrowthBan.command(for: command.id, arguments))
        } else if header == nil, dataLimit.effective != nil {
            unsafe dataLimit.reserve(for: command.id, arguments)
        }
        unsafe writes.append(command, details, bytes, header: header, reservation, ticket)
        return .done
    }

    /// - Returns: False if the command has to wait for memory. Otherwise it must be proposed now.
    @inline(__always)
    private func prepare(
        for command: LogCommand, _ reservation: WriteBatcher.Reservation, of client: Client
    ) -> Bool {
        if reservation.answerBytes > 0, !memory.reserve(reservation.answerBytes, for: client) {
            return false
        }
        if command.expands { dataLimit.prepareForExpansion() }
        return true
    }

    /// False if the member may refuse the command, or is unlikely to commit it soon.
    func wouldAccept(_ command: LogCommand) -> Bool {
        !member.restrictsWrites && !member.hasLostValues
            && !writes.progress.isStalled(at: member.time)
            && !(command.makesDataGrow && dataLimit.isExceeded)
    }

    /// Refuses a command that would have to be skipped, because it needs a value that the only member has lost.
    @inline(never)
    private func refusesForLostValue(
        _ command: LogCommand, _ bytes: UnsafeRawBufferPointer, _ ticket: Ticket
    ) -> Bool {
        let arguments = unsafe UnsafeRawBufferPointer(rebasing: bytes[LogCommand.headerBytes...])
        guard member.node.inspect({ unsafe $0.needsLostValue(command.id, arguments) }) else {
            return false
        }
        let error: [UInt8] = KVError.valueLost.text
        let isTransaction: Bool = command.id.kind == .transaction
        ticket.refuse(isTransaction ? ErrorText.transactionDiscarded(because: error) : error)
        return true
    }

    /// While memory is short, long commands go through the log one at a time.
    private func mustWaitForLongCommands(_ byteCount: Int, _ client: Client) -> Bool {
        guard byteCount > member.options.assuredBytes,
            byteCount <= member.options.largeValues.commandBytes,
            !memory.hasRoom(for: ClientMemory.copiesInFlight * byteCount, client)
        else { return false }
        inFlight.awaitRelease(client)
        return true
    }

    /// Estimates the command's reply and running time.
    /// - Returns: nil if both are within the limits.
    @inline(never)
    private func estimate(
        _ reservation: inout WriteBatcher.Reservation, for command: LogCommand,
        _ details: LogDetails?, _ bytes: UnsafeRawBufferPointer, _ ticket: Ticket
    ) -> Step? {
        let client = ticket.client
        let arguments = unsafe UnsafeRawBufferPointer(rebasing: bytes[LogCommand.headerBytes...])
        if command.hasScripts {
            if let step = unsafe shard?.prepareScripts(of: command.id, bytes, for: ticket) {
                return step
            }
            reservation.scriptTime = member.node.inspect {
                unsafe $0.expectedScriptTime(of: command.id, arguments)
            }
            guard writes.scripts.admits(client) else { return .wait }
            if let reading = member.unloggedReading.take() {
                writes.append(own: ScriptClock.command(after: reading))
            }
        }
        if command.hasScripts || command.id.spec.number == TransactionStep.number {
            subscribers.prepareForScript()
        }
        var estimate = ReplyEstimate(minimumValueBytes: client.writes.longest)
        if let elements = command.answerElements {
            member.node.withStore { unsafe estimate.add(command.id, arguments, elements, in: $0) }
        } else if let reads = details?.reads, !reads.isEmpty {
            member.node.withStore { unsafe estimate.add(reads, of: arguments, in: $0) }
            // The estimate can be far too high, so the store applies the limit for short values.
            if estimate.measuredBytes > KVStore.maximumReplyBytes(in: member.view.machineVersion) {
                ticket.refuse(
                    ErrorText.transactionDiscarded(because: KVError.replyTooLarge.text))
                return .done
            }
        }
        let inserted = details?.insertedBytes ?? 0
        reservation.answerBytes =
            estimate.bytes + (inserted > Self.freeInsertedBytes ? inserted : 0)
        guard reservation.answerBytes > 0 else { return nil }
        return mayReply(with: reservation.answerBytes, to: command, of: client) ? nil : .wait
    }

    /// False if the command has to wait for the client to read, or for the outcome of one of its earlier commands.
    private func mayReply(with bytes: Int, to command: LogCommand, of client: Client) -> Bool {
        guard client.writes.valueReplies < member.options.maximumLogReads else { return false }
        // The store limits the replies of reads, and a pop returns only what it frees.
        guard
            client.writes.valueReplies < Self.unlimitedReplies || command.id.kind == .read
                || command.id.isPop
        else { return false }
        // Without an earlier write, the queued replies and invalidations may be waiting for this very command.
        let waitingBytes: Int = client.writes.count > 0 ? client.backlog.replyBytes : 0
        guard
            max(client.limitedOutputBytes, waitingBytes - client.backlog.excused.own)
                < member.options.maximumOutputBytes
        else {
            client.awaitOutput()
            return false
        }
        // A long reply is better created when it can be sent: by a read, after the writes before it.
        if command.readConsistency != nil, bytes > member.options.assuredBytes { return false }
        if command.readConsistency != nil, LoggedReads.isRandom(command.id) { return false }
        // A client may exceed the budget with one long reply, but not with a pipeline of them.
        if client.writes.valueReplies > 0,
            client.reserved.expected + bytes > member.options.maximumOutputBytes,
            memory.heldBytes + bytes > memory.limit
        {
            return false
        }
        // The length of a string is unknown until the commands that expand it have been applied.
        let isUnmeasured =
            client.writes.isExpanding && command.id.kind == .write && !command.expands
            && command.id.spec.group == .string
        return !isUnmeasured || client.writes.valueReplies < Self.unmeasuredReplies
    }

    /// - Parameter header: Set if the command is proposed with another id.
    /// - Returns: nil if the command may be proposed.
    @inline(never)
    private func checkDataLimits(
        _ command: LogCommand, mayRestrict: Bool, byteCount: Int, _ ticket: Ticket,
        header: inout CommandID?
    ) -> Step? {
        var text = ErrorText.diskFull
        if !member.refusesGrowth, let limit = dataLimit.effective {
            let growth: Int = dataLimit.readGrowthInFlight()
            let used: Int = dataLimit.usedBytes
            let size: Int = used + byteCount
            // The command's bytes have to fit, and the commands in flight must not have passed the limit before it.
            let expected: Int = max(size + inFlight.bytes, used + growth)
            let fits: Bool = expected <= limit
            let expectsRoom: Bool =
                (!fits || evictor.requests?.isBusy == true)
                && evictor.askNode(for: byteCount, at: dataLimit.shared?.data)
            if fits { return nil }
            let freed = evictor.makeRoom(for: byteCount)
            if expected - freed <= limit { return nil }
            // Whether the commands in flight need the free space is known once they have been applied. After a failed eviction
            // the command does not wait for another, so that its client gets a reply while there is no leader.
            guard !expectsRoom, size - freed > limit, freed == 0 || evictor.hasFailed else {
                inFlight.awaitRelease(ticket.client)
                return .wait
            }
            text = ErrorText.outOfMemory
        }
        return refuseGrowth(text, command, mayRestrict: mayRestrict, ticket, header: &header)
    }

    /// - Parameter header: Set if the command is proposed with another id.
    /// - Returns: nil if the command may be proposed.
    @inline(never)
    private func checkKeyLimit(
        _ command: LogCommand, mayRestrict: Bool, _ bytes: UnsafeRawBufferPointer, _ ticket: Ticket,
        header: inout CommandID?
    ) -> Step? {
        let isEvicting: Bool = dataLimit.keys.evicts && evictor.makeRoomForKeys()
        switch dataLimit.effectiveKeys?.verdict(
            inFlightBytes: inFlight.bytes - inFlight.largeBytes, isEvicting: isEvicting)
        {
        case .admit, nil: return nil
        case .wait:
            inFlight.awaitRelease(ticket.client)
            return .wait
        case .refuseNewKeys:
            let arguments = unsafe UnsafeRawBufferPointer(
                rebasing: bytes[LogCommand.headerBytes...])
            guard member.node.inspect({ unsafe command.id.mayAddKeys(arguments, to: $0) }) else {
                return nil
            }
        case .refuseGrowth: break
        }
        return refuseGrowth(
            ErrorText.keysDoNotFit, command, mayRestrict: mayRestrict, ticket, header: &header)
    }

    /// Whether the command is a script, and the store can be told that it must not add data.
    private func mayRestrict(
        _ command: LogCommand, _ details: LogDetails?, _ bytes: UnsafeRawBufferPointer
    ) -> Bool {
        guard command.hasScripts else { return false }
        guard Self.needsBan(command, details) else { return command.id.isWritingScript }
        guard member.view.supports(StoreFeature.scriptSettings.version),
            writes.fitsOneEntry(bytes.count, afterBatch: false)
        else { return false }
        return unsafe GrowthBan.covers(
            command.id, UnsafeRawBufferPointer(rebasing: bytes[LogCommand.headerBytes...]))
    }

    /// True if the command's header cannot say so, and a ``GrowthBan`` has to precede it in its entry.
    private static func needsBan(_ command: LogCommand, _ details: LogDetails?) -> Bool {
        command.id.kind == .transaction || details?.identity.retryIdentity.isToken == true
    }

    /// Refuses a command that makes the data grow.
    /// - Returns: nil for a script, which is proposed with `header` instead.
    private func refuseGrowth(
        _ text: String, _ command: LogCommand, mayRestrict: Bool, _ ticket: Ticket,
        header: inout CommandID?
    ) -> Step? {
        // A script may be about to free memory, and the store keeps it from adding any.
        if mayRestrict {
            header = command.id
            header?.lacksRoom = true
            return nil
        }
        let error = Array(text.utf8)
        let isTransaction = command.id.kind == .transaction
        ticket.refuse(isTransaction ? ErrorText.transactionDiscarded(because: error) : error)
        return .done
    }
}
