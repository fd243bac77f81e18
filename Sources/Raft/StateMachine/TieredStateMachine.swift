// SPDX-License-Identifier: Apache-2.0

/// A state machine that keeps an index in memory, and moves the values that do not fit to ``ValueFiles``.
///
/// If the node has a ``NodeConfiguration/memoryBudget``, the member creates the state machine with
/// the initializers of this protocol. Its snapshots are then *manifests*, which refer to the value
/// files instead of copying them. Other members and backups get the snapshot with the values filled
/// in, so members with different budgets, or without one, can form a group.
///
/// Where a value is must never affect an output or the state hash. Implement
/// ``StateMachine/beginCapture()`` and ``StateMachine/stateHash`` too. See <doc:LargeStates>.
public protocol TieredStateMachine: StateMachine, ~Copyable {
    /// Creates the state machine in its initial state.
    /// - Parameters:
    ///   - files: The member's value files, which you keep.
    ///   - environment: The external values that the state machine needs.
    init(files: ValueFiles, _ environment: Environment)

    /// Restores the state machine from a snapshot.
    /// - Parameters:
    ///   - reader: The bytes to read. On return, it is positioned after the capture.
    ///   - isManifest: If `true`, the bytes include the addresses and notes of ``ManifestWriter``.
    ///     Otherwise they include the values, which you append to `files` as memory runs out.
    ///   - files: The member's value files, which you keep.
    ///   - environment: The external values that the state machine needs.
    /// - Throws: If the bytes are not a valid capture.
    init(
        restoring reader: inout ByteReader, isManifest: Bool, files: ValueFiles,
        _ environment: Environment
    ) throws(DecodingFailure)

    /// Starts to load from disk the values that a log entry will need, usually before it is committed.
    /// - Parameters:
    ///   - commands: The entry's commands. They may never be applied, so the state must not depend
    ///     on them.
    ///   - now: The entry's cluster time.
    func preload(_ commands: UpcomingCommands, at now: ClusterTime)

    /// Reports memory use, evicts values beyond ``ValueFiles/allowance`` and continues compaction.
    ///
    /// The member calls this method in every event-loop iteration, unless a command or a read is
    /// paused.
    /// - Parameter steps: The approximate step budget. See ``ApplyContext/steps``.
    /// - Returns: Whether more work can be done at once, without waiting for the disk.
    mutating func maintain(_ steps: Int) -> Bool

    /// Removes everything that refers to a value for which ``ValueFiles/isReadable(_:)`` is `false`.
    ///
    /// Only ``DisasterRecovery`` calls this method, if every snapshot has a damaged value. It does
    /// so before it applies the log. Rebuild what you can derive from other values, such as an index.
    /// - Returns: A description of each removed item, for an operator.
    mutating func removeUnreadableValues() -> [String]

    /// The machine version from which members may ask each other for a copy of a damaged value. Every program that
    /// supports this version must implement ``copies(of:)``.
    ///
    /// The default is `nil`: a member that cannot read a value then replaces its whole state. Otherwise the member
    /// repairs just that value, and loads of the value wait for the repair. It asks other members only while this
    /// version or a later one is active.
    static var valueRepairVersion: MachineVersion? { get }

    /// Passes the addresses of the state's values on disk to a search for damaged values, until the search is complete.
    ///
    /// The member also calls this method while a command or a read is paused, and commands can run
    /// between two calls.
    /// - Parameters:
    ///   - search: The search, which also keeps your position.
    ///   - steps: About how many addresses to visit.
    /// - Returns: Whether the search has ended.
    func locate(_ search: ValueSearch, steps: Int) -> Bool

    /// Returns the places where this state may have a copy of a value that another member cannot read from its disk.
    ///
    /// That member's state can be older or newer than this one. This method must not read from the disk. It is also
    /// called on a member without a memory budget, and while a command is paused.
    /// - Parameter locator: Identifies the value, for example by its key. It is the other member's
    ///   ``ValueDescription/locator``, so check its bounds.
    func copies(of locator: [UInt8]) -> [ValueCopy]

    /// Makes the paused command fail at the next ``StateMachine/proceed(_:)``, with the result that
    /// ``StateMachine/skip(_:_:)`` would have had.
    ///
    /// This method is called only in a single-member group, if the command waits for a value that is lost from the
    /// disk.
    /// - Returns: `false` if the command has already changed the state. The member then rebuilds the state without the
    ///   command.
    mutating func abandonCommand() -> Bool
}

extension TieredStateMachine where Self: ~Copyable {
    /// Does nothing, so each command loads its values when it is applied.
    public func preload(_ commands: UpcomingCommands, at now: ClusterTime) {}

    /// Removes nothing, so a directory with a damaged value cannot be recovered.
    public mutating func removeUnreadableValues() -> [String] { [] }

    /// Is `nil`, so a damaged value makes the member replace its whole state.
    public static var valueRepairVersion: MachineVersion? { nil }

    /// Ends the search for damaged values without finding any.
    public func locate(_ search: ValueSearch, steps: Int) -> Bool { true }

    /// Returns no copies, so other members cannot repair a damaged value from this state.
    public func copies(of locator: [UInt8]) -> [ValueCopy] { [] }

    /// Returns `false`, so the member rebuilds its state to abandon a command that waits for a lost value.
    public mutating func abandonCommand() -> Bool { false }

    /// The hooks through which the library calls a tiered state machine.
    public static var _tiering: _TieringSupport<Self>? {
        _TieringSupport(
            create: { files, environment in Self(files: files, environment) },
            restore: { reader, isManifest, files, environment throws(DecodingFailure) in
                try Self(restoring: &reader, isManifest: isManifest, files: files, environment)
            },
            preload: { machine, commands, now in machine.preload(commands, at: now) },
            maintain: { machine, steps in machine.maintain(steps) },
            removeUnreadableValues: { machine in machine.removeUnreadableValues() },
            repairs: valueRepairVersion.map { version in
                _TieringSupport<Self>.Repairs(
                    version: version,
                    locate: { machine, search, steps in machine.locate(search, steps: steps) },
                    copies: { machine, locator in machine.copies(of: locator) },
                    abandon: { machine in machine.abandonCommand() })
            })
    }
}

/// The hooks through which generic state machine code calls a ``TieredStateMachine``.
public struct _TieringSupport<Machine: StateMachine & ~Copyable>: Sendable {
    package typealias Restore =
        @Sendable (inout ByteReader, Bool, ValueFiles, Machine.Environment) throws(DecodingFailure)
        -> Machine

    package struct Repairs: Sendable {
        package let version: MachineVersion
        package let locate: @Sendable (borrowing Machine, ValueSearch, Int) -> Bool
        package let copies: @Sendable (borrowing Machine, [UInt8]) -> [ValueCopy]
        package let abandon: @Sendable (inout Machine) -> Bool
    }

    package let create: @Sendable (ValueFiles, Machine.Environment) -> Machine
    package let restore: Restore
    package let preload: @Sendable (borrowing Machine, UpcomingCommands, ClusterTime) -> Void
    package let maintain: @Sendable (inout Machine, Int) -> Bool
    package let removeUnreadableValues: @Sendable (inout Machine) -> [String]
    package let repairs: Repairs?
}
