// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Runs a ``DurableStateMachine`` wherever a ``StateMachine`` is expected, as in `RaftNode<Durable<Database>>`.
///
/// Use only ``machine``. The library calls everything else. Outside a node with a ``POSIXFileSystem``, each
/// instance keeps its files in a temporary directory under `$TMPDIR`.
public final class Durable<Machine: DurableStateMachine>: StateMachine {
    /// The command type of the wrapped state machine.
    @_documentation(visibility: internal)
    public typealias Command = Machine.Command
    /// The output type of the wrapped state machine.
    @_documentation(visibility: internal)
    public typealias Output = Machine.Output
    /// The external values that the wrapped state machine is opened with.
    @_documentation(visibility: internal)
    public typealias Environment = Machine.Environment

    private let store: DurableStore<Machine>
    /// The snapshot in progress: the closure that returns its next part, and its header, which is nil once written.
    private var snapshot: (nextPart: SnapshotParts, header: ExecutionCount?)?
    /// The pool that may have read views of the state machine. They are closed before it is released.
    var views: ViewPool<Durable>?
    /// The damage that a query has found in a read view. The query's thread sets it. It belongs to this instance, so a
    /// late report cannot fail the instance that replaces this one.
    let viewDamage: Locked<RaftError?> = Locked(nil)

    /// The wrapped state machine, for reading.
    /// - Throws: If the state machine has failed.
    public var machine: Machine {
        get throws(RaftError) {
            if store.failure == nil, let machine = store.machine { return machine }
            throw store.failure ?? RaftError(.inputOutput, "the state machine is not open")
        }
    }

    init(store: DurableStore<Machine>) { self.store = store }

    deinit {
        views?.close()
        snapshot = nil
    }

    /// Fails the state machine if a query has found damage in a read view. Call it on the state machine's thread.
    func checkViewDamage() {
        if let report = viewDamage.withLock({ $0 }) { store.checkForDamage(report) }
    }

    /// Creates the initial state in a temporary directory.
    public convenience init(_ environment: Environment) {
        self.init(store: DurableStore(at: nil, environment))
    }

    /// Restores a snapshot into a temporary directory.
    public convenience init(restoring reader: inout ByteReader, _ environment: Environment)
        throws(DecodingFailure)
    {
        try self.init(restoring: &reader, at: nil, environment)
    }

    /// Restores a snapshot, which is an ``ExecutionCount`` followed by optional byte strings up to
    /// the first that is nil.
    private convenience init(
        restoring reader: inout ByteReader, at location: DurableLocation?,
        _ environment: Environment
    ) throws(DecodingFailure) {
        let start: Int = reader.position
        guard let executed = try? ExecutionCount(from: &reader) else {
            throw .notDurable(at: start)
        }
        // Only a restore checks the parts, so that a restart with current files does not read them again.
        let parts: ByteReader = reader
        let store: DurableStore<Machine> = DurableStore(
            at: location, environment, snapshot: executed
        ) {
            if !parts.holdsSnapshotParts { throw DecodingFailure.notDurable(at: start) }
        } restore: { directory in
            try Machine.restore(
                {
                    try location?.checkStop()
                    return try reader.remaining > 0 && Bool(from: &reader)
                        ? reader.readCounted() : nil
                }, into: directory, environment)
            // The state machine may have ignored the error, and left incomplete files.
            try location?.checkStop()
        }
        if let error = store.openingError as? DecodingFailure, error == .notDurable(at: start) {
            throw error
        }
        _ = try reader.skip(reader.remaining)
        self.init(store: store)
    }

    /// Always ``ApplyScheduling/blocking``, because a durable state machine waits for its disk.
    public static var applyScheduling: ApplyScheduling { .blocking }

    /// The machine versions that the wrapped state machine supports.
    public static var machineVersions: ClosedRange<MachineVersion> { Machine.machineVersions }

    /// Returns the version that the state machine needs for a command.
    public static func requiredVersion(of command: Command) -> MachineVersion {
        Machine.requiredVersion(of: command)
    }

    /// The state machine's hash, or `nil` while its files are ahead of the applied index, as after a restart.
    public var stateHash: UInt64? {
        guard store.replayEnd == nil else { return nil }
        return store.attempt(to: "read its hash") { try $0.readStateHash() } ?? nil
    }

    /// Returns the state machine's label for a command.
    public static func label(of command: Command) -> CommandLabel { Machine.label(of: command) }

    /// Returns the state machine's output for a skipped command.
    public func skip(_ command: Command, _ context: ApplyContext) -> Output? {
        Machine.skip(command, context)
    }

    /// The state machine's next timer.
    public var nextDeadline: ClusterTime? { store.deadline }

    /// Fires the state machine's timers that are due.
    public func advance(to now: ClusterTime) {
        store.advance(to: now)
        store.commitIfTemporary()
    }

    /// Runs the state machine's migrations up to a version.
    public func adopt(_ version: MachineVersion) {
        store.adopt(version)
        store.commitIfTemporary()
    }

    /// The hooks through which the library opens and commits the state.
    public static var _durable: _DurableSupport<Durable>? {
        _DurableSupport(
            open: { Durable(store: DurableStore(at: $0, $1)) },
            restore: { reader, location, environment throws(DecodingFailure) in
                try Durable(restoring: &reader, at: location, environment)
            },
            control: { $0.store }, apply: { $0.applyAndCommit($1, $2) })
    }

    // MARK: Commands

    /// Applies and commits one command in a test, and traps if that fails. A node never calls it.
    public func apply(_ command: Command, _ context: ApplyContext) -> Output {
        guard let output = applyAndCommit(command, context) else {
            preconditionFailure(store.failure?.message ?? "")
        }
        return output
    }

    private func applyAndCommit(_ command: Command, _ context: ApplyContext) -> Output? {
        let output: Output? = store.apply(command, context)
        store.commitIfTemporary()
        return store.failure == nil ? output : nil
    }

    /// Applies those commands of an entry that the state does not reflect yet.
    @_documentation(visibility: internal)
    public func applyBatch(_ batch: inout ApplyBatch<Durable>) {
        if !batch.isContinued { store.advance(to: batch.context.now) }
        while let head = batch.next() {
            do throws(DecodingFailure) { try apply(head, of: &batch) } catch {
                batch.stop(at: head, error)
            }
            // This error only stops the batch. The applier reports the state machine's own failure instead.
            if store.failure != nil {
                batch.stop(at: head, DecodingFailure("a working state machine", at: 0))
            }
        }
        store.commitIfTemporary()
    }

    private func apply(_ head: CommandHead, of batch: inout ApplyBatch<Durable>)
        throws(DecodingFailure)
    {
        // A replayed command is decoded too, because a rebuild would have to apply it.
        var reader: ByteReader = batch.payload(of: head)
        let command: Command = try Self.readCommand(from: &reader)
        try reader.finish()
        guard store.replayEnd == nil else {
            let reply: [UInt8]? = store.replay(head, batch.context)
            if head.keepsOutput { batch.cache(reply, of: head) }
            return
        }
        guard let output = store.apply(command, batch.context) else { return }
        if head.keepsOutput {
            var writer: ByteWriter = ByteWriter()
            Self.write(output: output, to: &writer)
            store.keep(
                writer.failure == nil && writer.bytes.count <= batch.maximumReplyBytes
                    ? writer.bytes : nil)
        }
        if head.isAwaited { batch.finish(head, with: output) }
    }

    // MARK: Snapshots

    /// Whether a snapshot may begin. It may not while the state machine's files are ahead of the applied index.
    public var canBeginCapture: Bool { store.replayEnd == nil }

    /// Starts the state machine's snapshot.
    public func beginCapture() -> Bool {
        snapshot = store.beginSnapshot().map { ($0, store.executed) }
        return true
    }

    /// Writes the next part of the state machine's snapshot in progress.
    public func writeCapture(_ steps: Int, to writer: inout ByteWriter) -> CaptureProgress {
        guard let nextPart = snapshot?.nextPart else { return .overrun }
        guard steps > 0 else { return .more }
        snapshot?.header.take()?.write(to: &writer)
        guard let part = store.attemptForSnapshot({ _ in try nextPart() }) else {
            return .overrun
        }
        (part != nil).write(to: &writer)
        guard let part else {
            snapshot = nil
            return .done
        }
        writer.write(counted: part)
        return .more
    }

    /// Releases the state machine's snapshot in progress.
    public func endCapture() { snapshot = nil }

    /// Returns a whole snapshot for the simulator. A node never calls it.
    public func capture() -> ByteWriter {
        var writer: ByteWriter = ByteWriter()
        // The state machine allows one snapshot at a time, so first read the rest of an incremental
        // snapshot into memory.
        var rest: Queue<[UInt8]> = Queue()
        store.attempt(to: "read its snapshot") { _ in
            while let part = try snapshot?.nextPart() { rest.append(part) }
        }
        let paused: (SnapshotParts, ExecutionCount?)? = snapshot.take().map {
            ({ rest.popFirst() }, $0.header)
        }
        _ = beginCapture()
        while writeCapture(1, to: &writer) == .more {}
        // The caller cannot tell that this snapshot is incomplete, so the state machine has to fail.
        if let failure = store.snapshotFailure {
            store.attempt(to: "take a snapshot") { _ in throw failure }
        }
        snapshot = paused
        return writer
    }

    /// Writes the whole snapshot that ``capture()`` has returned.
    public static func write(_ capture: ByteWriter, to writer: inout ByteWriter) {
        writer.write(raw: capture.bytes)
    }
}

extension RaftNode {
    /// Reads a value from a ``DurableStateMachine``, between two of its transactions.
    /// - Parameters:
    ///   - consistency: The consistency level of the read.
    ///   - timeout: How long to wait for the value. The call then throws, even if `body` is still running.
    ///   - body: Computes the value on the state machine's thread. It may block, but commands wait meanwhile.
    /// - Throws: ``ReadError``, or the error of `body`, which does not affect the member unless it reports damage.
    public func query<Store, Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil,
        _ body: @escaping @Sendable (Store) throws -> Value
    ) async throws -> Value where Machine == Durable<Store> {
        try await read(consistency, timeout: timeout) { durable -> Result<Value, any Error> in
            do { return .success(try body(durable.machine)) } catch {
                // If the member is at fault, the read fails as unavailable instead.
                _ = durable.blamesMember(for: error)
                return .failure(error)
            }
        }.get()
    }
}
