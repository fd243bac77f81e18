// SPDX-License-Identifier: Apache-2.0

public import Platform

/// One member of a group, running: a ``StateMachine`` replicated.
///
/// ```swift
/// let addresses = ["a:7379", "b:7379", "c:7379"]
/// try await RaftNode<Counter>.with(
///     NodeConfiguration(member: 1, of: addresses), transport: TCPTransport(listen: addresses[0]),
///     fileSystem: POSIXFileSystem(directory: "data")
/// ) { node in
///     let total = try await node.propose(41).output
///     let seen = try await node.read { $0.total }
/// }
/// ```
///
/// Consensus is that of Ongaro, *Consensus: Bridging Theory and Practice* (2014); the sections that methods name are its.
///
/// Its lanes: a loop (an `EventLoop` of its own, or one shared with the transport and whatever serves
/// clients) runs consensus and applies in slices, and never blocks; a thread writes and syncs the log;
/// a third reads old entries back. All methods may be called from any thread; from the loop's own thread
/// they cost no hop.
public final class RaftNode<Machine: StateMachine & ~Copyable>: Sendable {
    /// What becomes of a batch, in parts: every command of it exactly once.
    public typealias ProposalCompletion =
        @Sendable ([ProposalResult<Machine.Output>]) -> Void
    /// Looks at the state; runs on the node's loop, so it must be short.
    public typealias ReadBody = @Sendable (borrowing Machine, ReadContext) -> Void

    /// Which member this is.
    public let member: MemberID
    let lane: NodeLane<Machine>
    private let loop: EventLoop
    private let ownsLoop: Bool
    private let hasRun = Locked(false)
    let news = NodeNews()

    /// Creates a node; nothing happens before ``run()``.
    /// - Parameters:
    ///   - configuration: Who it is, and with whom.
    ///   - environment: Handed to the state machine when it is built.
    ///   - transport: Not used by anybody else.
    ///   - fileSystem: The member's directory.
    ///   - loop: A loop to share; nil for one of its own. A shared one must be running or be started later,
    ///     and goes on when the node ends.
    ///   - observe: Told what is worth a line in a log; on the loop.
    /// - Throws: `.invalidConfiguration`, or `.inputOutput` if the system gives no loop.
    public init(
        _ configuration: NodeConfiguration, environment: Machine.Environment,
        transport: any Transport, fileSystem: any FileSystem, loop: EventLoop? = nil,
        observe: @escaping @Sendable (NodeEvent) -> Void = { _ in }
    ) throws(RaftError) {
        if let problem = configuration.problem {
            throw RaftError(.invalidConfiguration, problem)
        }
        member = configuration.member
        ownsLoop = loop == nil
        if let loop {
            self.loop = loop
        } else {
            do throws(SystemError) { self.loop = try EventLoop(name: "raft-node") } catch {
                throw RaftError(.inputOutput, "\(error)")
            }
        }
        lane = NodeLane(
            configuration, environment: environment, transport: transport,
            fileSystem: fileSystem, loop: self.loop
        ) { [news] event in
            news.tell(event)
            observe(event)
        }
    }

    /// The whole life of the node: recovers, serves, and returns after ``stop()`` or cancellation, when what
    /// was under way is finished, the log is closed and the transport is quiet. Call it once.
    ///
    /// What is asked of the node before waits for this call, whatever its timeout. A disk that hangs holds up the end: the
    /// directory is not given back while something may still be written to it.
    /// - Throws: Why the member could not start or had to stop.
    public func run() async throws(RaftError) {
        let isFirst = hasRun.withLock { hasRun in
            defer { hasRun = true }
            return !hasRun
        }
        guard isFirst else {
            throw RaftError(.invalidConfiguration, "a node can be run only once")
        }
        let lane = lane
        let outcome = await withTaskCancellationHandler {
            await withCheckedContinuation { (done: CheckedContinuation<RaftError?, Never>) in
                loop.perform { lane.start { done.resume(returning: $0) } }
                if ownsLoop { loop.start() }
            }
        } onCancel: {
            stop()
        }
        if ownsLoop { loop.stop() }
        news.end(outcome.map { .failure($0) } ?? .success(()))
        if let outcome { throw outcome }
    }

    /// Asks the node to end; ``run()`` returns when it has, or at once if it is called later.
    public func stop() {
        let lane = lane
        loop.perform { lane.stop() }
    }

    /// Proposes commands together: the hot path.
    /// - Parameters:
    ///   - batch: Nothing happens if it is empty. Its commands are read back on the caller's thread: if one can't be,
    ///     all are rejected as ``ProposalError/Rejection/malformed``.
    ///   - timeout: How long the outcomes are waited for, from now on; nil, or longer than
    ///     ``ReplicaOptions/proposalTimeout``, for as long as the member waits by itself. When it has passed, those
    ///     that no leader was given are taken back and rejected as ``ProposalError/Rejection/deadlineExceeded``; the
    ///     outcome of the others is unknown.
    ///   - completion: Called on the loop, once for every entry that carried some of the commands.
    /// - Complexity: O(n) in the bytes of the batch; the leader encodes and checksums an entry once for all members.
    @inlinable
    public func submit(
        _ batch: ProposalBatch, timeout: Interval? = nil, completion: @escaping ProposalCompletion
    ) {
        guard !batch.isEmpty else { return }
        submit(checked: examined(batch), timeout: timeout) { completion($0.results) }
    }

    /// The same for commands, at least one, that were checked when they were written.
    @usableFromInline
    package func submit(
        checked batch: ProposalBatch, timeout: Interval? = nil,
        completion: @escaping @Sendable (Outcomes<Machine.Output>) -> Void
    ) {
        lane.request(.submit(batch, patience(timeout), completion))
    }

    @usableFromInline
    func examined(_ batch: consuming ProposalBatch) -> ProposalBatch {
        batch.examine(by: Applier<Machine>.commandCheck)
        return batch
    }

    /// Opens, keeps alive or closes a client's session.
    /// - Parameters:
    ///   - operation: What is to be done with which session.
    ///   - timeout: As for a batch.
    ///   - completion: Called once on the loop.
    public func submit(
        _ operation: SessionOperation, timeout: Interval? = nil,
        completion: @escaping @Sendable (Result<SessionID, ProposalError>) -> Void
    ) {
        lane.request(.operate(operation, patience(timeout), completion))
    }

    /// Reads the state where it lives: see ``read(_:timeout:_:)``.
    /// - Parameters:
    ///   - consistency: How fresh the state has to be.
    ///   - timeout: How long an answer is waited for, from now on; nil, or longer than
    ///     ``ReplicaOptions/readTimeout``, for as long as the member waits by itself. When it has passed, the read
    ///     fails with ``ReadError/deadlineExceeded``.
    ///   - body: Called once on the loop when the read may be answered. Of a ``DiskStateMachine``, see ``isStateSound``.
    ///   - failure: Called instead when it cannot be.
    public func read(
        _ consistency: ReadConsistency, timeout: Interval? = nil, body: @escaping ReadBody,
        failure: @escaping @Sendable (ReadError) -> Void
    ) {
        readInParts(consistency, timeout: timeout) { machine, context in
            body(machine, context)
            return true
        } failure: {
            failure($0)
        }
    }

    /// Reads much of the state without holding up the node: it stays as it is on this member, and other reads wait,
    /// until enough was seen.
    /// - Parameters:
    ///   - consistency: How fresh the state has to be.
    ///   - timeout: How long the beginning is waited for, as for any read.
    ///   - body: Called on the loop once the read may be answered, and again in later turns until it returns true.
    ///   - failure: Called instead when it cannot be, or not any more.
    public func readInParts(
        _ consistency: ReadConsistency, timeout: Interval? = nil,
        body: @escaping @Sendable (borrowing Machine, ReadContext) -> Bool,
        failure: @escaping @Sendable (ReadError) -> Void
    ) {
        lane.request(
            .read(consistency, patience(timeout), .init(body: body, failure: failure)))
    }

    /// As ``readInParts(_:timeout:body:failure:)``, only for the loop's own thread, and not from a callback of the node.
    /// - Parameter atOnce: Whether a read that has to wait for nothing is answered before this returns.
    package func readInParts(
        _ consistency: ReadConsistency, atOnce: Bool,
        body: @escaping @Sendable (borrowing Machine, ReadContext) -> Bool,
        failure: @escaping @Sendable (ReadError) -> Void
    ) {
        guard atOnce else { return readInParts(consistency, body: body, failure: failure) }
        precondition(loop.isCurrent, "a read at once on another thread than the loop's")
        lane.readAtOnce(consistency, .init(body: body, failure: failure))
    }

    /// Whether a ``DiskStateMachine`` could read all that it wanted to; only on the loop.
    ///
    /// Who is shown the machine in a callback asks this after he has looked. If it is false, the machine may have taken
    /// what it could not read for something that is not there, and what was seen must not be passed on.
    public var isStateSound: Bool {
        precondition(loop.isCurrent, "the state was asked about on another thread than the loop's")
        return lane.applier.stateFailure == nil
    }

    func patience(
        _ timeout: Interval?, _ call: (any RevocableCall)? = nil
    ) -> NodeLane<Machine>.Patience {
        .init(deadline: timeout.map { lane.deadline(in: $0) }, call: call)
    }

    /// What cluster time it is, as far as the member can tell; zero if it serves nobody. Only for the loop's own
    /// thread, to which it costs no hop.
    public var clusterTime: ClusterTime {
        precondition(loop.isCurrent, "cluster time was asked for on another thread than the loop's")
        return lane.clusterTime
    }

    /// Whether the disks of the leader, or of too many others, are full: nothing that makes the data grow is to be
    /// proposed now, on no member, so that there is room for what removes some. Only for the loop's own thread, to which
    /// it costs no hop.
    public var refusesGrowth: Bool {
        precondition(loop.isCurrent, "room was asked for on another thread than the loop's")
        return lane.refusesGrowth
    }

    /// Looks at this member's state as it is, however old, without waiting for anything. Only for the loop's own
    /// thread, to which it costs no hop.
    /// - Parameter body: Must not call the node.
    public func glance<Result>(_ body: (borrowing Machine) -> Result) -> Result {
        precondition(loop.isCurrent, "a glance from another thread than the loop's")
        return body(lane.applier.machine)
    }

    /// Looks at this member's state as it is now, and again after every entry, in the order of the log: for what is to
    /// follow from commands here, whoever has proposed them.
    ///
    /// ```swift
    /// node.watch { counter, _ in print(counter.total) }
    /// ```
    ///
    /// The index rises by one from call to call. Where it does not, the member went on from a state that another one
    /// has sent, and what happened meanwhile was not seen.
    /// - Parameter body: Called on the loop, before those hear who have proposed commands of the entry; must be short.
    public func watch(_ body: @escaping ReadBody) { lane.request(.watch(body)) }

    /// Has a snapshot taken of the state as it is, however short the log is (§5.1).
    ///
    /// ``NodeStatus/snapshotIndex`` tells when it is on disk.
    public func takeSnapshot() { lane.request(.snapshot) }

    /// Reads a part of a snapshot's file, which as a whole is a backup.
    ///
    /// While one part after the other is read, the file stays, whatever snapshots are taken meanwhile.
    /// - Parameters:
    ///   - index: ``NodeStatus/snapshotIndex`` as it was some time ago.
    ///   - offset: Where the part begins, in bytes.
    ///   - count: How many bytes are wanted; there are fewer at the end of the file, and none behind it.
    ///   - completion: Called once on the loop; with nil if the snapshot is not there any more.
    public func readSnapshot(
        at index: LogIndex, from offset: Int, count: Int,
        completion: @escaping @Sendable ([UInt8]?) -> Void
    ) {
        lane.request(
            .readSnapshot(
                SnapshotRead(index: index, offset: offset, count: count, completion: completion)))
    }

    /// Has another member lead (§3.10): asked of any member. Commands wait meanwhile, as in an election.
    /// - Parameters:
    ///   - successor: Who is to lead; nil for whoever can soonest.
    ///   - completion: Called once on the loop with who leads then, after two election timeouts at most.
    public func transferLeadership(
        to successor: MemberID? = nil,
        completion: @escaping @Sendable (Result<MemberID, TransferError>) -> Void
    ) {
        lane.request(.transfer(successor, completion))
    }

    /// Changes who is a member, by joint consensus (§4.3): asked of any member.
    ///
    /// Once it is begun the rest comes by itself, whoever leads: newcomers catch up, then get their votes, then those go
    /// who are to; ``NodeStatus/configuration`` tells how far it is. Members that are removed end by themselves.
    /// - Parameters:
    ///   - changes: Carried out as one, at least one.
    ///   - index: ``NodeStatus/configuredAt`` as the caller knows it: nothing is done if somebody else has changed the
    ///     members since. Nil to do it all the same.
    ///   - completion: Called once on the loop when the change is certain to be carried out, or why it is not.
    public func changeMembers(
        _ changes: [MembershipChange], after index: LogIndex? = nil,
        completion: @escaping @Sendable (Result<MembershipOutcome, MembershipError>) -> Void
    ) {
        lane.request(.changeMembers(changes, after: index, completion))
    }

    /// The members as far as this one knows; nil if it does not take part. Only for the loop's own thread, to which it
    /// costs no hop.
    public var configuration: Configuration? {
        precondition(loop.isCurrent, "the members were asked for on another thread than the loop's")
        return lane.member.replica?.core.configuration
    }

    /// Tells how the node is doing.
    /// - Parameter body: Called once on the loop.
    public func status(_ body: @escaping @Sendable (NodeStatus) -> Void) {
        lane.request(.status(body))
    }
}
