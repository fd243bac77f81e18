// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// A read that is held until there is free space for its reply, or until its values have been loaded.
struct HeldRead {
    let command: CommandID
    let arguments: [UInt8]
    let reply: UInt32
    let version: ProtocolVersion
    let route: SlotRoute
    /// Set for a long read that has to start again.
    var history: ReadHistory?

    /// The approximate memory of one.
    static var typicalBytes: Int { 96 }
}

/// Turns reads into replies within the memory limits, or hands them to ``LongReads``.
final class ReadAnswerer {
    let longReads: LongReads
    private let member: MemberState
    private let memory: ClientMemory
    private let assuredBytes: Int
    private let maximumOutputBytes: Int
    private let spooler: ReplySpooler?
    /// That of the held read which is being answered.
    private var restarted: ReadHistory?

    init(_ member: MemberState, _ memory: ClientMemory, _ longReads: LongReads) {
        self.longReads = longReads
        self.member = member
        self.memory = memory
        assuredBytes = member.options.assuredBytes
        maximumOutputBytes = member.options.maximumOutputBytes
        spooler = member.options.process.residentMemory?.spooler
        longReads.answerHeldReads = { [self] in answerHeldReads(of: $0, from: $1) }
    }

    /// Answers a read that is counted in ``ClientReads/count``, or holds it behind the client's other held reads.
    @inline(__always)
    func answerOrHold(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, _ ticket: Ticket,
        from store: borrowing KVStore
    ) {
        let client = ticket.client
        guard client.isOpen else { return }
        if client.reads.held.isEmpty, unsafe answer(command, arguments, ticket, from: store) {
            return
        }
        if store.isTiered, client.reads.lease != nil, !client.reads.held.isEmpty {
            unsafe ColdReads.preload(command, arguments, in: store)
        }
        client.reads.heldAt = member.appliedIndex
        client.reads.held.append(
            HeldRead(
                command: command, arguments: unsafe Array(arguments), reply: ticket.reply,
                version: ticket.version, route: ticket.route))
        client.schedule()
    }

    /// Answers the held reads for which there is free space, in order.
    func answerHeldReads(of client: Client, from store: borrowing KVStore) {
        client.reads.isRetrying = false
        // A member that has rebuilt its state may be behind the state that the reads were confirmed for.
        if client.reads.lease != nil, member.appliedIndex < client.reads.heldAt {
            client.reads.lease = nil
            return client.schedule()
        }
        let first = client.reads.held.firstIndex { read in
            let ticket = Ticket(
                client: client, reply: read.reply, version: read.version, route: read.route)
            if let count = read.history?.fenceCount, count != store.fenceCount {
                ticket.redirect()
                finish(ticket)
                return false
            }
            restarted = read.history
            defer { restarted = nil }
            return unsafe !read.arguments.withUnsafeBytes {
                unsafe answer(read.command, $0, ticket, from: store)
            }
        }
        client.reads.held.removeFirst(first ?? client.reads.held.count)
        client.schedule()
    }

    func failHeldReads(of client: Client, _ error: ReadError) {
        client.reads.isRetrying = false
        for read in client.reads.held {
            fail(Ticket(client: client, reply: read.reply, version: read.version), error)
        }
        client.reads.held = []
        client.reads.lease = nil
    }

    func fail(_ ticket: Ticket, _ error: ReadError) { refuse(ticket, error.replyText) }

    func refuse(_ ticket: Ticket, _ text: String) {
        ticket.refuse(text)
        finish(ticket)
    }

    /// Whether a read may be answered while an earlier one of its client is running.
    ///
    /// Only the `KV.FENCE` that follows a read of all groups may. It tells the router in which state that read runs.
    @inline(never)
    private func mayOvertake(_ command: CommandID, _ client: Client, in store: borrowing KVStore)
        -> Bool
    {
        guard command.spec.number == CrossGroupCommands.fenceNumber,
            let running = client.reads.running
        else { return false }
        running.fenceCount = running.fenceCount ?? store.fenceCount
        return true
    }

    /// Answers a read or begins to.
    /// - Returns: False if there is no free space for the reply, or if values have to be loaded first.
    private func answer(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, _ ticket: Ticket,
        from store: borrowing KVStore
    ) -> Bool {
        if ticket.client.reads.running != nil, !mayOvertake(command, ticket.client, in: store) {
            return false
        }
        // Only a read that waits for values keeps its lease.
        var lease: ValueLease? = store.isTiered ? ticket.client.reads.lease.take() : nil
        if !store.serves(ticket.route),
            unsafe ticket.route.isRouted || KVStore.usesKeys(command, arguments)
        {
            ticket.redirect()
            finish(ticket)
            return true
        }
        if let reason = ticket.obstacle(in: store, { unsafe CommandKeys(of: command, arguments) }) {
            ticket.turnAway(reason)
            finish(ticket)
            return true
        }
        let output = ticket.client.outputBytes
        guard output < maximumOutputBytes || ticket.client.limitedOutputBytes < maximumOutputBytes
        else { return false }
        if lease?.hasFailed == true {
            send(.reply(.error(store.unreadableError)), byteCount: 0, ticket)
            return true
        }
        let hasLoadedEnough: Bool = lease != nil && store.hasLoadedEnough(lease)
        // The size of a long read's reply is known only when it has been computed.
        let expectedBytes: Int =
            hasLoadedEnough ? spooler?.thresholdBytes ?? assuredBytes : assuredBytes
        if command.isLong(arguments.count, steps: hasLoadedEnough ? 0 : LongRead.keysPerSlice) {
            // Other reads wait while a long one runs, so it waits for the disk before it begins.
            let isLoaded: Bool =
                unsafe hasLoadedEnough || arguments.count > LongRead.preloadedArgumentBytes
                || ColdReads.isLoaded(command, arguments, in: store, lease: &lease)
            guard isLoaded else { return wait(for: lease, ticket.client) }
            return unsafe begin(
                command, arguments, with: nil, reserving: expectedBytes, ticket, in: store)
        }
        let lookups = store.lookups.count
        let found: KVAnswer? =
            unsafe store.isTiered
            ? ColdReads.answer(command, arguments, in: store, at: member.clusterTime, lease: &lease)
            : store.answer(command, arguments, at: member.clusterTime)
        guard let answer = found else { return wait(for: lease, ticket.client) }
        let byteCount = answer.byteCount
        let lacksValues: Bool = store.isTiered && store.isAnswerPartlyLoaded
        if !lacksValues, byteCount + output - ticket.client.lentBytes <= assuredBytes {
            send(answer, byteCount: byteCount, ticket)
            return true
        }
        if case .value(let value) = answer, 8 * value.count > assuredBytes,
            !ticket.client.outbox.isRemote,
            let value = unsafe store.lend(command, arguments, count: value.count)
        {
            ticket.send(.lent(memory.loans.lend(value, to: ticket.client)))
            finish(ticket)
            return true
        }
        if store.isTooLong(answer) {
            send(.reply(.error(.replyTooLarge)), byteCount: 0, ticket)
            return true
        }
        let isFound: Bool = if case .later = answer { false } else { true }
        if !isFound || lacksValues || byteCount >= spooler?.thresholdBytes ?? .max
            || byteCount > member.options.largeValues.valueBytes || AnswerWriting.isLong(answer)
        {
            guard ticket.client.reads.running == nil else { return false }
            let needed: Int = isFound ? byteCount : expectedBytes
            if unsafe begin(command, arguments, with: answer, reserving: needed, ticket, in: store)
            {
                return true
            }
        } else if memory.reserveReply(byteCount, for: ticket.client) {
            send(answer, byteCount: byteCount, ticket)
            return true
        }
        // The read will be repeated.
        store.lookups.forget(since: lookups)
        return false
    }

    /// Has the client resumed when the values of its first held read have arrived.
    @inline(never)
    private func wait(for lease: ValueLease?, _ client: Client) -> Bool {
        // A weak reference would slow all reference counting of the client. Closing it ends the cycle.
        lease?.onReady = { client.schedule() }
        client.reads.lease = lease
        return false
    }

    @inline(__always)
    private func send(_ answer: KVAnswer, byteCount: Int, _ ticket: Ticket) {
        if case .reply(.error(let error)) = answer {
            // The front end counts the error.
            ticket.send(.refused(error.text), byteCount: error.text.count)
        } else {
            ticket.answer(byteCount: byteCount) { $0.append(answer, to: &$1) }
        }
        finish(ticket)
    }

    /// Begins a long read, unless there is no free space, or it has to wait for another.
    /// - Parameter answer: nil for a read that is answered a few arguments at a time.
    @inline(never)
    private func begin(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, with answer: KVAnswer?,
        reserving byteCount: Int, _ ticket: Ticket, in store: borrowing KVStore
    ) -> Bool {
        guard answer != nil || !longReads.holdsStore,
            memory.reserveReply(byteCount, for: ticket.client)
        else { return false }
        let kept: [UInt8] = unsafe Array(arguments)
        let history: ReadHistory =
            restarted ?? ReadHistory(startedAt: member.now, isQuery: command.isQuery(with: kept))
        let work: LongRead = LongRead(
            .keys(command, kept), ticket, spooler,
            in: member.view.machineVersion)
        if let error = answer.flatMap(work.accept) {
            send(.reply(.error(error)), byteCount: 0, ticket)
            return true
        }
        let request: HeldRead = HeldRead(
            command: command, arguments: kept, reply: ticket.reply, version: ticket.version,
            route: ticket.route, history: history)
        let read: RunningRead = RunningRead(request, history, work, member, memory)
        if work.isComputed {
            work.hasMemory = true
            read.reserve(byteCount)
        }
        return longReads.begin(read, in: store)
    }

    @inline(__always)
    private func finish(_ ticket: Ticket) {
        ticket.client.reads.count -= 1
        ticket.client.scheduleIfWaiting()
    }
}

extension GatewayStatistics {
    /// Adds the keyspace hits and misses that the store has counted since an earlier reading.
    mutating func addLookups(
        in store: borrowing KVStore, since before: (hits: UInt64, misses: UInt64)
    ) {
        keyspaceHits += store.lookups.count.hits - before.hits
        keyspaceMisses += store.lookups.count.misses - before.misses
    }
}
