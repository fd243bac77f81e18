// SPDX-License-Identifier: Apache-2.0

/// A deterministic state machine to which every member applies the same commands in the same order.
///
/// ```swift
/// struct Counter: StateMachine, Codable {
///     var total = 0
///     init(_: Void) {}
///     mutating func apply(_ command: Int, _: ApplyContext) -> Int { total &+= command; return total }
/// }
/// ```
///
/// Commands, outputs and the state are written to disk and sent to other members. `Codable` types
/// need no extra code for this. See ``ByteWriter/encode(_:)`` for how such types can evolve.
///
/// Only ``init(_:)`` and ``apply(_:_:)`` are required. The other requirements have defaults, and are grouped by purpose.
///
/// The library stores the state, and rebuilds it at every start. If your state is in a database or in
/// files of its own, adopt ``DurableStateMachine`` instead.
///
/// An instance is used by one thread at a time. It needs no locks, does not have to be `Sendable`, and
/// may be `~Copyable`. <doc:LifeCycle> says when instances are created, and on which threads.
///
/// The state must depend only on the commands. Do not use random numbers, the iteration order of a
/// `Set` or `Dictionary`, or any clock other than ``ApplyContext/now``.
public protocol StateMachine: ~Copyable, SendableMetatype {
    /// A client request. It is `Codable`, or ``WireCodable`` where microseconds matter.
    associatedtype Command: Sendable
    /// The result of a command, including any failure. It is `Codable` or ``WireCodable``.
    associatedtype Output: Sendable
    /// An immutable view of the state that can be serialized for a snapshot while further commands are applied.
    associatedtype Capture: Sendable = Self
    /// The external values that the state machine is created with, such as limits or directories.
    associatedtype Environment: Sendable = Void

    // MARK: Required

    /// Creates the state machine in its initial state, before any command.
    ///
    /// A node calls it after it has locked its data directory, if there is no snapshot.
    init(_ environment: Environment)

    /// Applies one committed command. Every command must produce an output.
    /// - Parameters:
    ///   - command: The command, decoded from the log.
    ///   - context: The entry's cluster time and position in the log.
    /// - Returns: The output for the client.
    mutating func apply(_ command: consuming Command, _ context: ApplyContext) -> Output

    // MARK: Snapshots, unless the state is Codable

    /// Returns an immutable view of the state, for a snapshot. It runs between commands, so it should be fast.
    mutating func capture() -> Capture

    /// Serializes a captured state for a snapshot. Equal states must produce equal bytes.
    ///
    /// A `Codable` capture has a default implementation.
    /// - Parameters:
    ///   - capture: A capture taken earlier.
    ///   - writer: The destination.
    static func write(_ capture: Capture, to writer: inout ByteWriter)

    /// Restores the state machine from a snapshot, which holds a serialized capture.
    ///
    /// This is an initializer so that a snapshot always replaces the whole state. A `Codable` state
    /// machine without an environment has a default implementation.
    ///
    /// The reader streams the snapshot file, whose checksum has already been verified. The file is
    /// therefore never in memory beside the state. Decode everything before you return: if the
    /// state machine keeps the reader, the member restores it again from a copy in memory.
    /// - Parameters:
    ///   - reader: The bytes to read. On return, it is positioned after the capture.
    ///   - environment: The external values that the state machine needs.
    /// - Throws: If the bytes are not a valid capture.
    init(restoring reader: inout ByteReader, _ environment: Environment) throws(DecodingFailure)

    // MARK: Encoding, unless commands and outputs are Codable

    /// Serializes a command.
    ///
    /// `Codable` and ``WireCodable`` commands and outputs have default implementations of the
    /// methods that write and read them.
    /// - Parameters:
    ///   - command: The command that a client proposes.
    ///   - writer: The destination.
    static func write(command: Command, to writer: inout ByteWriter)

    /// Deserializes a command.
    /// - Throws: If the bytes are not a valid command.
    static func readCommand(from reader: inout ByteReader) throws(DecodingFailure) -> Command

    /// Serializes an output.
    /// - Parameters:
    ///   - output: An output of the state machine.
    ///   - writer: The destination.
    static func write(output: Output, to writer: inout ByteWriter)

    /// Deserializes an output.
    /// - Throws: If the bytes are not a valid output.
    static func readOutput(from reader: inout ByteReader) throws(DecodingFailure) -> Output

    // MARK: Timers

    /// Advances time before the commands of each entry. For a tick, an entry without commands, this is the only call.
    /// - Parameter now: The entry's cluster time, which never decreases between calls.
    mutating func advance(to now: ClusterTime)

    /// The time by which ``advance(to:)`` should next be called, or `nil` if there is no deadline.
    ///
    /// If the deadline passes and no other entry was appended, the leader appends a tick. To spread
    /// the work that is due at `now` over several entries, return `now` itself.
    var nextDeadline: ClusterTime? { get }

    // MARK: Upgrades

    /// The range of ``MachineVersion`` values that this program supports. The default is 1 only.
    ///
    /// Members are upgraded one at a time. When you change what commands do, add a version, and
    /// keep the old behavior until ``adopt(_:)`` or ``ApplyContext/version`` reports that the new
    /// version is active. You can drop the lowest version once no log or snapshot written under it
    /// will be read again.
    static var machineVersions: ClosedRange<MachineVersion> { get }

    /// Returns the lowest machine version that can run a command. The default is the first.
    ///
    /// Until all members support that version, the command is rejected as
    /// ``ProposalError/Rejection/malformed``. The other commands of its batch still run.
    static func requiredVersion(of command: borrowing Command) -> MachineVersion

    /// Activates a machine version.
    ///
    /// The version is in ``machineVersions`` and is never lower than in the previous call. The
    /// member calls this method before the first entry, and between entries when the version
    /// increases. Migrate the state here. It is not called on a restored state machine, whose
    /// capture already reflects the version.
    mutating func adopt(_ version: MachineVersion)

    // MARK: Hashing

    /// A hash of the whole state, if one is readily available. Members compare it at equal indexes.
    var stateHash: UInt64? { get }

    /// Provides a secret number that is the same on all members and unknown outside the group.
    ///
    /// Use it to seed hash tables whose keys come from untrusted clients. The group's first leader
    /// generates it. The member calls this method at most once, before the first command. The
    /// default implementation does nothing.
    ///
    /// A group has no secret if it was bootstrapped by a release that predates secrets, or from a
    /// backup, whose state has its own.
    /// - Parameters:
    ///   - secret: A number from the system's random source.
    ///   - version: The active machine version. Members that run an older one cannot use the
    ///     secret.
    mutating func take(secret: UInt64, in version: MachineVersion)

    // MARK: Slow commands

    /// How the node keeps slow commands from delaying its heartbeats. The default is ``ApplyScheduling/timed``.
    static var applyScheduling: ApplyScheduling { get }

    /// Starts applying a committed command, and may pause before it is complete.
    ///
    /// Implement this method to split a long command, so that the event loop goes on
    /// replicating between its parts. The default implementation
    /// applies the whole command with ``apply(_:_:)``.
    /// - Parameters:
    ///   - command: The command, decoded from the log.
    ///   - context: The entry's cluster time and the step budget.
    /// - Returns: The output, or `nil` if work remains after about ``ApplyContext/steps`` steps.
    ///   The member then calls ``proceed(_:)`` until it returns the output. Until then, no reads
    ///   are served and no other command is applied.
    mutating func begin(_ command: consuming Command, _ context: ApplyContext) -> Output?

    /// Continues the paused command or, if there is none, performs deferred work.
    /// - Parameter steps: The approximate step budget. See ``ApplyContext/steps``.
    /// - Returns: The command's output once it is complete, and otherwise `nil`.
    mutating func proceed(_ steps: Int) -> Output?

    /// Whether there is deferred work that no client waits for or observes, such as freeing memory.
    ///
    /// While this is `true`, the member calls ``proceed(_:)`` in every event-loop iteration.
    var hasLeftovers: Bool { get }

    /// Previews commands just before they are applied. The default implementation does nothing.
    ///
    /// A state machine that is larger than the CPU caches can use this method to prefetch the data
    /// for several commands in parallel.
    /// - Parameter commands: The upcoming commands. They differ between members and may include
    ///   duplicates, so the state must not depend on them.
    func prefetch(for commands: UpcomingCommands)

    // MARK: Incremental snapshots

    /// Starts an incremental snapshot (capture), which ``writeCapture(_:to:)`` writes while commands continue.
    ///
    /// Implement this method if the state is too large to copy at once. Only one incremental
    /// capture is active at a time, and one starts only if ``canBeginCapture`` is `true`.
    /// ``capture()`` may be called while one is active.
    /// - Returns: Whether incremental capture is supported. The default is `false`, in which case
    ///   the member calls ``capture()`` instead.
    mutating func beginCapture() -> Bool

    /// Writes the next part of the state as it was at ``beginCapture()``.
    ///
    /// Together, the parts must equal the bytes that ``write(_:to:)`` would have written at that
    /// time.
    /// - Parameters:
    ///   - steps: The approximate step budget; see ``ApplyContext/steps``. If it is 0, write
    ///     nothing and only report whether too much has changed to finish the snapshot (an overrun).
    ///   - writer: The destination.
    mutating func writeCapture(_ steps: Int, to writer: inout ByteWriter) -> CaptureProgress

    /// Ends the incremental snapshot, either early or after its last part.
    mutating func endCapture()

    /// Whether ``beginCapture()`` may be called now to start an incremental snapshot.
    ///
    /// By default, a capture waits until ``hasLeftovers`` is `false`. Implement this property if
    /// deferred work need not delay a snapshot, because a steady load could otherwise prevent
    /// snapshots indefinitely.
    var canBeginCapture: Bool { get }

    /// Whether the incremental snapshot in progress retains so much old data that it will soon have to be abandoned
    /// (``CaptureProgress/overrun``).
    ///
    /// If so, the member spends more time on the capture. The default is `false`. This property is
    /// read in every event-loop iteration during a capture, so it must be O(1).
    var isCaptureUrgent: Bool { get }

    // MARK: Retries

    /// Returns whether a command may carry a session stamp or an idempotency token. The default is `true`.
    ///
    /// The output of such a command is cached for retries as part of the replicated state. Return
    /// `false` for a command whose output can differ between members, as a read's can.
    static func mayBeRepeated(_ command: borrowing Command) -> Bool

    /// Whether the state machine wants a copy of the outputs that are cached for retries. The default is `false`.
    ///
    /// If so, the member calls ``take(_:)`` after the current entry's commands.
    @_documentation(visibility: internal)
    var wantsCachedOutputs: Bool { get }

    /// Provides a copy of the outputs that the group keeps for retries.
    ///
    /// Afterwards ``wantsCachedOutputs`` must be `false`.
    /// - Parameter outputs: The outputs, which are the same on all members.
    @_documentation(visibility: internal)
    mutating func take(_ outputs: CachedOutputs)

    // MARK: Crashing commands

    /// Names a command at which members crash, and says whether it may be skipped.
    ///
    /// See <doc:CrashingCommands>.
    static func label(of command: borrowing Command) -> CommandLabel

    /// Fails a command that the group has decided to skip, because it crashes members. It is called
    /// instead of ``apply(_:_:)``.
    /// - Parameters:
    ///   - command: The command that crashed the members. Do not execute it.
    ///   - context: The entry's cluster time and position in the log.
    /// - Returns: An output that reports the failure, also to retries. With `nil`, the default,
    ///   callers get ``ProposalError/Rejection/malformed``.
    mutating func skip(_ command: consuming Command, _ context: ApplyContext) -> Output?

    // MARK: Library hooks

    /// Applies the commands of one entry. Do not implement this method; see ``ApplyBatch``.
    @_documentation(visibility: internal)
    mutating func applyBatch(_ batch: inout ApplyBatch<Self>)

    /// Support for ``DiskStateMachine``, or `nil` for other types. Do not implement this property.
    static var _disk: _DiskSupport<Self>? { get }

    /// Support for ``Durable``, or `nil` for other types. Do not implement this property.
    static var _durable: _DurableSupport<Self>? { get }

    /// Support for ``TieredStateMachine``, or `nil` for other types. Do not implement this property.
    static var _tiering: _TieringSupport<Self>? { get }

    /// Support for ``StandbyStateMachine``, or `nil` for other types. Do not implement this property.
    static var _standby: _StandbySupport<Self>? { get }

    /// Rewrites a command when a log of segment format 1 is migrated. Do not implement this method.
    /// - Throws: If the command can no longer be represented. The data directory is then left
    ///   unchanged.
    static func _migrateCommand(_ bytes: [UInt8]) throws(DecodingFailure) -> [UInt8]

}

/// The progress of an incremental snapshot.
public enum CaptureProgress: Sendable, Hashable {
    /// More parts of the snapshot follow.
    case more
    /// The last part of the snapshot has been written.
    case done
    /// Too much of the state has changed since the snapshot began. The member abandons it and retries later.
    case overrun
}
