// SPDX-License-Identifier: Apache-2.0

public import SwiftRaftPlatform

/// A running member of a Raft group that replicates a ``StateMachine``.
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
/// The algorithm follows Ongaro, *Consensus: Bridging Theory and Practice* (2014). Section numbers
/// in this reference refer to that dissertation.
///
/// A node uses three threads. An event loop runs consensus, applies entries in slices and never
/// blocks. It is either the node's own ``RaftEventLoop`` or one shared with the transport and your
/// server. A second thread writes and syncs the log, and a third reads old entries from disk.
///
/// You can call the node from any thread. Calls made on the event loop avoid a thread hop, and can read
/// the state synchronously through ``assumeOnEventLoop()``.
public final class RaftNode<Machine: StateMachine & ~Copyable>: Sendable {
    /// A callback that receives a batch's results in one or more parts, each result exactly once.
    public typealias ProposalCompletion =
        @Sendable ([ProposalResult<Machine.Output>]) -> Void
    /// A closure that reads the state.
    ///
    /// It runs on the event loop, where it must return quickly, or on a blocking state machine's
    /// thread.
    public typealias ReadBody = @Sendable (borrowing Machine, ReadContext) -> Void

    /// The id of this member.
    public let member: MemberID
    let lane: NodeLane<Machine>
    private let loop: EventLoop
    private let ownsLoop: Bool
    /// The node's claim on its group id and on the shared threads of a ``RaftHost``; nil if it has no host.
    private let slot: HostSlot?
    private let acceptsJoinRequests: Bool
    private let hasRun = Locked(false)
    let news = NodeNews()

    /// Creates a node, which does nothing until you call ``run()``.
    /// - Parameters:
    ///   - configuration: The node's id, initial members and options.
    ///   - environment: The value passed to the state machine's initializer.
    ///   - transport: A transport for this node's exclusive use.
    ///   - fileSystem: The member's data directory.
    ///   - loop: An event loop to share, or `nil` to create one. You run a shared loop yourself,
    ///     now or later, and it keeps running after the node stops.
    ///   - observe: Called on the event loop with events to log.
    /// - Throws: `.invalidConfiguration`, or `.inputOutput` if an event loop cannot be created.
    public convenience init(
        _ configuration: NodeConfiguration, environment: Machine.Environment,
        transport: any Transport, fileSystem: any FileSystem, loop: EventLoop? = nil,
        observe: @escaping @Sendable (NodeEvent) -> Void = { _ in }
    ) throws(RaftError) {
        if let problem = configuration.problem ?? Machine.problem(with: configuration) {
            throw RaftError(.invalidConfiguration, problem)
        }
        let nodeLoop: EventLoop
        do throws(SystemError) {
            if let loop { nodeLoop = loop } else { nodeLoop = try EventLoop(name: "raft-node") }
        } catch {
            throw RaftError(.inputOutput, "\(error)")
        }
        self.init(
            valid: configuration, environment: environment, transport: transport,
            fileSystem: fileSystem, loop: nodeLoop, ownsLoop: loop == nil, slot: nil,
            observe: observe)
    }

    init(
        valid configuration: NodeConfiguration, environment: Machine.Environment,
        transport: any Transport, fileSystem: any FileSystem, loop: EventLoop, ownsLoop: Bool,
        slot: HostSlot?, observe: @escaping @Sendable (NodeEvent) -> Void
    ) {
        member = configuration.member
        acceptsJoinRequests = configuration.acceptsJoinRequests
        self.loop = loop
        self.ownsLoop = ownsLoop
        self.slot = slot
        lane = NodeLane(
            configuration, environment: environment, transport: transport,
            fileSystem: fileSystem, loop: loop, diskPools: slot?.diskPools
        ) { [news] event in
            news.tell(event)
            observe(event)
        }
    }

    /// The event loop that runs this node and its callbacks.
    ///
    /// Unless you supplied the loop, it starts with ``run()`` and stops when that method returns.
    public var eventLoop: RaftEventLoop { loop }

    /// Recovers the node's state and serves requests until ``stop()`` or task cancellation.
    ///
    /// Call this method once. It returns when in-flight work has finished, the log is closed and
    /// the transport has stopped. Requests made before this call wait for it, regardless of their
    /// timeouts. A hung disk delays the return, because the data directory stays locked while a
    /// write may still reach it. So does a call of a blocking state machine that has not returned. A busy
    /// event loop that you gave to a `TCPTransport` delays it too, because that loop closes the port.
    /// - Throws: The reason why the member failed to start or had to stop.
    public func run() async throws(RaftError) { try await run { _ in } }

    /// Runs the node like ``run()``, and lets code that shares its event loop clean up there.
    /// - Parameter onStop: Called on the event loop after the node's last callback, with the error that stopped it.
    /// - Throws: The reason why the member failed to start or had to stop.
    public func run(onStop: @escaping @Sendable (RaftError?) -> Void) async throws(RaftError) {
        guard !hasRun.withLock({ exchange(&$0, with: true) }) else {
            throw RaftError(.invalidConfiguration, "a node can be run only once")
        }
        let lane = lane
        if acceptsJoinRequests { lane.transport.acceptJoinRequests { self.admit($0, reply: $1) } }
        defer { lane.transport.acceptJoinRequests(nil) }
        let outcome = await withTaskCancellationHandler {
            await withCheckedContinuation { (done: CheckedContinuation<RaftError?, Never>) in
                loop.perform { [slot] in
                    lane.start { error in
                        slot?.release()
                        onStop(error)
                        done.resume(returning: error)
                    }
                }
                if ownsLoop { loop.start() }
            }
        } onCancel: {
            stop()
        }
        if ownsLoop { loop.stop() }
        if let closing = transport as? any LateClosingTransport {
            await withCheckedContinuation { (done: CheckedContinuation<Void, Never>) in
                closing.whenClosed { done.resume() }
            }
        }
        news.end(outcome.map { .failure($0) } ?? .success(()))
        lane.logFeed.finish()
        if let outcome { throw outcome }
    }

    /// Asks the node to stop.
    ///
    /// ``run()`` returns once the node has stopped, or immediately if you call it after this
    /// method.
    public func stop() {
        let lane = lane
        loop.perform { lane.stop() }
    }

    /// Proposes a batch of commands. This is the fastest way to propose.
    /// - Parameters:
    ///   - batch: The commands. An empty batch is ignored. The commands are decoded on the calling
    ///     thread, and if one fails, all are rejected as ``ProposalError/Rejection/malformed``.
    ///   - timeout: How long to wait, starting now, or `nil` for no limit of your own. On timeout,
    ///     commands not yet sent to a leader are withdrawn and rejected as
    ///     ``ProposalError/Rejection/deadlineExceeded``. The outcome of the others is unknown. Once
    ///     the node is ready, ``ReplicaOptions/proposalTimeout`` also applies.
    ///   - completion: Called on the event loop, once for each entry that holds part of the batch.
    /// - Complexity: O(n) in the size of the batch in bytes. The leader encodes and checksums each
    ///   entry once for all members.
    @inlinable
    public func submit(
        _ batch: ProposalBatch, timeout: Interval? = nil, completion: @escaping ProposalCompletion
    ) {
        submit(unvalidated: examined(batch), timeout: timeout, completion: completion)
    }

    /// Proposes a batch without first checking that its commands can be decoded.
    ///
    /// Use this method only if your encoder already validates each command. It saves one decoding
    /// pass over the batch.
    ///
    /// - Warning: A committed command that cannot be decoded stops every member, also after a restart.
    /// - Parameters:
    ///   - batch: The commands. An empty batch is ignored.
    ///   - timeout: How long to wait, as for any batch.
    ///   - completion: Called on the event loop, once for each entry that holds part of the batch.
    @inlinable
    public func submit(
        unvalidated batch: ProposalBatch, timeout: Interval? = nil,
        completion: @escaping ProposalCompletion
    ) {
        guard !batch.isEmpty else { return }
        submit(checked: batch, timeout: timeout) { completion($0.results) }
    }

    /// Proposes a non-empty batch whose commands were already validated when they were encoded.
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

    /// Opens, renews or closes a client session.
    /// - Parameters:
    ///   - operation: The operation to perform.
    ///   - timeout: How long to wait, as for a batch.
    ///   - completion: Called once on the event loop.
    public func submit(
        _ operation: SessionOperation, timeout: Interval? = nil,
        completion: @escaping @Sendable (Result<SessionID, ProposalError>) -> Void
    ) {
        lane.request(.operate(operation, patience(timeout), completion))
    }

    /// Reads the state in place, using callbacks instead of the async ``read(_:timeout:_:)-(_,Duration?,_)``.
    /// - Parameters:
    ///   - consistency: The consistency level of the read.
    ///   - timeout: How long to wait, starting now, before the read fails with
    ///     ``ReadError/deadlineExceeded``, or `nil` for no limit of your own. Once the node is
    ///     ready, ``ReplicaOptions/readTimeout`` also applies.
    ///   - body: Called once on the event loop when the read can be served. With a
    ///     ``DiskStateMachine``, check ``EventLoopAccess/isStateSound`` after reading.
    ///   - failure: Called instead of `body` if the read cannot be served.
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

    /// Reads a large part of the state incrementally, without blocking the event loop.
    ///
    /// Until the read finishes, this member's state does not change and other reads wait.
    /// - Parameters:
    ///   - consistency: The consistency level of the read.
    ///   - timeout: How long to wait for the read to start, as for any read.
    ///   - body: Called on the event loop when the read can be served, and again in later
    ///     iterations until it returns `true`.
    ///   - failure: Called instead of `body` if the read cannot start or continue.
    public func readInParts(
        _ consistency: ReadConsistency, timeout: Interval? = nil,
        body: @escaping @Sendable (borrowing Machine, ReadContext) -> Bool,
        failure: @escaping @Sendable (ReadError) -> Void
    ) {
        lane.request(
            .read(consistency, patience(timeout), .init(body: body, failure: failure)))
    }

    /// Reads like ``readInParts(_:timeout:body:failure:)``, but before this method returns if the
    /// read does not have to wait.
    ///
    /// Do not call this method from one of the node's callbacks. Outside the event loop, it only queues the read.
    /// - Parameters:
    ///   - consistency: The consistency level of the read.
    ///   - body: Called when the read can be served, and again in later iterations until it
    ///     returns `true`.
    ///   - failure: Called instead of `body` if the read cannot start or continue.
    public func readInline(
        _ consistency: ReadConsistency,
        body: @escaping @Sendable (borrowing Machine, ReadContext) -> Bool,
        failure: @escaping @Sendable (ReadError) -> Void
    ) {
        guard loop.isCurrent else { return readInParts(consistency, body: body, failure: failure) }
        lane.readAtOnce(consistency, .init(body: body, failure: failure))
    }

    /// Whether all disk reads by the state machine have succeeded. Use it only on the event loop or in a read.
    @usableFromInline
    package var isReadSound: Bool {
        guard loop.isCurrent else {
            precondition(
                lane.isBlocking, "isStateSound was read outside the node's event loop")
            return lane.applier.stateFailure == nil
        }
        return lane.isBlocking || !lane.lifecycle.isLoaded || lane.applier.stateFailure == nil
    }

    /// The transport that connects this member to its peers. On a ``RaftHost``, it is the transport
    /// that all groups share.
    package var transport: any Transport {
        (lane.transport as? PrimaryTransport)?.base ?? (lane.transport as? GroupTransport)?.base
            ?? lane.transport
    }

    func patience(
        _ timeout: Interval?, _ call: (any RevocableCall)? = nil
    ) -> NodeLane<Machine>.Patience {
        .init(deadline: timeout.map { lane.deadline(in: $0) }, call: call)
    }

    /// Observes this member's state as soon as it is loaded, and after every applied entry, in log order.
    ///
    /// Use this method to react to commands locally, whichever member proposed them.
    ///
    /// ```swift
    /// node.watch { counter, _ in print(counter.total) }
    /// ```
    ///
    /// The index increases by one with each call. A larger step means that the member installed a
    /// snapshot from another member, or hid an entry at which it had crashed before. The entries in
    /// between are not observed.
    ///
    /// The watch lasts until the node stops. Use ``startWatching(_:)`` for one that you can cancel,
    /// and ``appliedCommands(timeout:)`` to receive the commands and their outputs.
    /// - Parameter body: Called on the event loop, before the entry's proposers receive their
    ///   results. It must return quickly.
    public func watch(_ body: @escaping ReadBody) { lane.request(.watch(.init(body: body))) }

    /// Requests a snapshot of the current state, regardless of the size of the log (§5.1).
    ///
    /// ``NodeStatus/snapshotIndex`` advances when the snapshot is on disk.
    public func takeSnapshot() { lane.request(.snapshot) }

    /// Reads part of a snapshot file. The complete file is a backup.
    ///
    /// The file is retained while you keep reading parts of it, even if newer snapshots are taken.
    /// - Parameters:
    ///   - index: A recent value of ``NodeStatus/snapshotIndex``.
    ///   - offset: The byte offset of the part.
    ///   - count: The number of bytes to read. The result is shorter at the end of the file, and
    ///     empty beyond it.
    ///   - completion: Called once on the event loop, with `nil` if the snapshot no longer exists.
    public func readSnapshot(
        at index: LogIndex, from offset: Int, count: Int,
        completion: @escaping @Sendable ([UInt8]?) -> Void
    ) {
        lane.request(
            .readSnapshot(
                SnapshotRead(job: .lend(index, from: offset, count: count), completion: completion))
        )
    }

    /// Passes the node's current status to a callback.
    /// - Parameter body: Called once on the event loop.
    public func status(_ body: @escaping @Sendable (NodeStatus) -> Void) {
        lane.request(.status(body))
    }
}
