// SPDX-License-Identifier: Apache-2.0

/// A state machine that keeps its state in files of its own, such as an embedded database.
///
/// Run it as `RaftNode<Durable<YourMachine>>`. The node gives it a directory, and opens, uses and releases one instance at
/// a time, on a thread that may block. After a restart, it applies only the commands after its last ``commit(metadata:)``.
///
/// Throw only for a fault of this member, such as an I/O error: the member then stops. Return an invalid command's
/// error in its output. If the files are corrupt, throw a ``RaftError`` with the code ``RaftError/Code/logDamaged``, from
/// any method or query, and the member rebuilds them. See <doc:DurableStates>.
public protocol DurableStateMachine: AnyObject, SendableMetatype {
    /// A client request.
    associatedtype Command: Codable & Sendable
    /// The result of a command, including any failure that is the same on all members.
    associatedtype Output: Codable & Sendable
    /// The external values that the state machine is opened with.
    associatedtype Environment: Sendable = Void

    // MARK: Required

    /// Opens the state as of its last commit, or creates the initial state in an empty directory.
    /// - Parameters:
    ///   - directory: The path under which to keep all files. The library may empty it while no instance is open.
    ///   - environment: The external values that the state machine needs.
    /// - Throws: If the files cannot be opened.
    init(directory: String, _ environment: Environment) throws

    /// Applies one command in the open transaction.
    /// - Parameters:
    ///   - command: A command that the state does not reflect yet.
    ///   - context: The command's cluster time and position in the log.
    /// - Throws: If this member cannot apply it. The instance is then released without a commit, and the member stops.
    ///   Throw a ``RaftError`` for a fault of this member. Another error can count as a crash at this command; see
    ///   <doc:DurableStates>.
    func apply(_ command: Command, _ context: ApplyContext) throws -> Output

    /// Commits the open transaction and the library's metadata, atomically.
    ///
    /// The metadata holds the position in the log and the replies for retries. A power cut may undo the latest
    /// transactions, but never a part of one.
    /// - Parameter metadata: The values to store. Delete a key whose value is `nil`, if it exists.
    ///   Other keys keep their values.
    /// - Throws: If the transaction cannot be committed.
    func commit(metadata: [(key: Int64, value: [UInt8]?)]) throws

    /// Returns the value that was last committed for a key of the library's metadata, or `nil` if there is none.
    /// - Throws: If it cannot be read.
    func metadata(for key: Int64) throws -> [UInt8]?

    /// Starts a snapshot of the current state. It may include the metadata.
    ///
    /// The node calls the result between later transactions, whose changes must not appear in it. It releases the
    /// result before it starts another snapshot, and before it releases the state machine.
    /// - Throws: If the state cannot be read now. The member then keeps serving, warns, and tries again later. It does
    ///   the same if the result throws.
    func snapshot() throws -> SnapshotParts

    /// Creates the files of a state from a snapshot. The library then opens and syncs them.
    /// - Parameters:
    ///   - nextPart: Returns the same parts as the result of ``snapshot()`` did. It throws if the member is stopping.
    ///   - directory: An empty directory.
    ///   - environment: The external values that the state machine needs.
    /// - Throws: If the files cannot be written.
    static func restore(
        _ nextPart: SnapshotParts, into directory: String, _ environment: Environment) throws

    // MARK: Optional

    /// Opens a transaction, for any number of changes and one commit. The default implementation does nothing.
    /// - Throws: If the transaction cannot be opened.
    func beginTransaction() throws

    /// A hash of the state without the metadata, which members compare. It is read after every commit. The default is `nil`.
    var stateHash: UInt64? { get }

    /// Returns the hash that members compare. Implement it instead of ``stateHash`` if reading the hash can fail.
    /// - Throws: If the hash cannot be read.
    func readStateHash() throws -> UInt64?

    // MARK: Upgrades

    /// The machine versions that this program supports; see ``StateMachine/machineVersions``. The
    /// active version is ``ApplyContext/version``.
    static var machineVersions: ClosedRange<MachineVersion> { get }

    /// Returns the lowest machine version that can run a command. See ``StateMachine/requiredVersion(of:)``.
    static func requiredVersion(of command: Command) -> MachineVersion

    // MARK: Crashing commands

    /// Names a command at which members crash, and says whether it may be skipped. See <doc:CrashingCommands>.
    static func label(of command: Command) -> CommandLabel

    /// Returns the output of a command that the group has decided to skip, because it crashes members.
    ///
    /// It is static, because a skipped command changes no state. A restart may call it again.
    /// - Parameters:
    ///   - command: The command that crashed the members.
    ///   - context: The command's cluster time and position in the log.
    /// - Returns: An output that reports the failure, also to retries. With `nil`, the default, callers get
    ///   ``ProposalError/Rejection/malformed``.
    static func skip(_ command: Command, _ context: ApplyContext) -> Output?
}

/// Returns the next part of a snapshot, or `nil` after the last one.
///
/// Each part is held in memory, so keep it near a megabyte or below.
/// - Throws: If the part cannot be read.
public typealias SnapshotParts = () throws -> [UInt8]?

extension DurableStateMachine {
    /// Does nothing, which suits a state machine that needs no call to open a transaction.
    public func beginTransaction() throws {}

    /// Always `nil`, so members do not compare their states.
    public var stateHash: UInt64? { nil }

    /// Returns ``stateHash``.
    public func readStateHash() throws -> UInt64? { stateHash }

    /// By default, the state machine supports only machine version 1.
    public static var machineVersions: ClosedRange<MachineVersion> { .first ... .first }

    /// Returns the first machine version, so every command is accepted.
    public static func requiredVersion(of command: Command) -> MachineVersion { .first }

    /// Returns a skippable label with the name of the command's enum case, or else of its type.
    public static func label(of command: Command) -> CommandLabel { CommandLabel(naming: command) }

    /// Returns `nil`, so a skipped command is rejected.
    public static func skip(_ command: Command, _ context: ApplyContext) -> Output? { nil }
}
