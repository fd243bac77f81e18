// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The non-generic interface to the members' state machines, their servers and the servers' clients.
///
/// Only one call per entry or read crosses into generic code. The rest of the simulator is compiled once.
protocol MachineHost: AnyObject {
    var recorder: SimulationRecorder? { get set }

    /// Creates the state machine of a new member of one of the additional Raft groups that share the hosts' processes.
    func addMember(_ id: MemberID, running versions: ClosedRange<MachineVersion>)

    /// Gives a starting member a state machine in its initial state, and a server without connections.
    /// - Parameter versions: The machine versions that its program can run.
    func reset(_ member: Int, running versions: ClosedRange<MachineVersion>, at now: MonotonicTime)

    /// Gives a member a state machine in its initial state, and keeps its server.
    func renew(_ member: Int, running versions: ClosedRange<MachineVersion>)

    /// Starts a member's state machine from a restored snapshot, or from the group's initial state if `state` is nil.
    func begin(
        _ member: Int, at origin: Origin, _ state: (any RestoredState)?, values: ValueDirectory?,
        running versions: ClosedRange<MachineVersion>
    ) throws(RaftError)

    /// Tells a member's state machine that its last snapshot is on disk, and can be read from there.
    func rest(_ member: Int, on state: StoredState)

    /// The error with which a member's state machine has failed to read its state from disk, if any.
    func stateFailure(_ member: Int) -> RaftError?

    /// Returns the functions with which recovery restores a state machine from a snapshot.
    func restoration(running versions: ClosedRange<MachineVersion>, values: ValueDirectory?)
        -> Restoration

    /// Performs the next slice of work on a member's snapshot.
    func capture(_ member: Int, _ need: SnapshotNeed) -> CapturedPart?

    /// True if no snapshot can begin until further iterations have cleared the state machine's deferred work.
    func isClearingForCapture(_ member: Int) -> Bool

    /// Starts the reference machine, which never fails, from the group's initial state.
    func beginReference(at origin: Origin)

    /// Gives the reference machine the state of a backup.
    func restoreReference(_ state: any RestoredState)

    /// The machine version in force on a member.
    func version(_ member: Int) -> MachineVersion

    /// The machine versions that the state machine type declares.
    var machineVersions: ClosedRange<MachineVersion> { get }

    /// Tests whether bytes are a valid command of the state machine.
    var commandCheck: CommandCheck { get }

    var inspector: CommandInspector { get }

    /// The commands that a member's state machine has skipped because they crash members. Each stays listed until the
    /// member applies the later entry that records the decision to skip it.
    func skipped(on member: Int) -> [CommandPosition]

    /// Makes a member forget that it has skipped a crashing command, as if it had executed it. Use it only for a
    /// command that changes no state, for which both are the same.
    func forgetSkip(of command: CommandPosition, on member: Int)

    /// Applies an entry, or a part of it. Call it again with the same entry until that entry is complete.
    /// - Returns: nil if the entry is not complete yet.
    func apply(
        _ entry: LogEntry, on member: Int, awaiting stream: StreamID
    ) throws(RaftError) -> AppliedEntry?

    /// Applies a newly committed entry to the reference machine.
    func commit(_ entry: LogEntry) throws(RaftError) -> ReferenceEntry

    /// The checksum of one output of the entry that a member has just applied. `output` is its position among that
    /// entry's outputs.
    func digest(ofOutput output: Int, of member: Int) -> UInt32

    /// Stores an output of the entry just applied as the result of a call, so that its caller can look it up.
    func keep(_ output: Int, of member: Int, for call: Int)

    /// Evaluates a read on a member's current state.
    func observe(_ call: Int, on member: Int)

    /// The last entry applied on a member, and its time.
    func applied(_ member: Int) -> (index: LogIndex, time: ClusterTime)

    /// A hash of the state on a member.
    func stateHash(_ member: Int) -> UInt64

    /// The next deadline of a member's state machine.
    func nextDeadline(_ member: Int) -> ClusterTime?
    /// Whether a member's state has client sessions or idempotency tokens.
    func hasSessionClients(_ member: Int) -> Bool

    /// Draws a client's next call from the given random stream.
    func draw(_ client: Int, firstCall: Int, random: SplitMix64) -> DrawnCall

    /// Whether clients are stateful, and need the outcome of each call before they make the next.
    var hasMinds: Bool { get }

    /// Passes the outcome of a call to a stateful client.
    func tell(_ client: Int, _ call: Int, _ outcome: CallOutcome)

    /// Descriptions of a call's command and output, where they are known.
    func words(_ call: Int) -> (command: String?, output: String?)

    // MARK: Value files

    // These call the methods of the same names of a member's `Applier`.
    func hasValueFiles(_ member: Int) -> Bool
    func waitsForValues(_ member: Int) -> Bool
    func preload(_ entries: [LogEntry], on member: Int)
    func finish(_ done: ValueJob.Done, on member: Int, at now: Moment)
    func serveValues(of process: inout Member, on member: Int, isBeingRead: Bool, at now: Moment)
        -> ValueWork

    /// Records the state hash and sessions of a member that begins a snapshot, to check the finished snapshot against.
    func capturedState(_ member: Int) -> CapturedState

    /// Describes how the body of a snapshot differs from the state recorded when it began; nil if it matches.
    func problem(withBody body: [UInt8], of state: CapturedState) -> String?

    // MARK: Log shipping

    func standby(_ member: Int) -> (state: StandbyState, copy: CompletedCopy?)
    func initialState(at origin: Origin) -> [UInt8]?

    // MARK: Sessions

    /// Whether the workload has commands for session clients.
    var hasSessions: Bool { get }

    /// Encodes the workload command with this number under an idempotency token.
    func tokenBatch(_ number: Int, _ token: CommandToken) -> ProposalBatch

    /// Encodes a session client's command with its session id and sequence number.
    func sessionBatch(_ client: Int, _ stamp: SessionStamp) -> ProposalBatch

    /// The expected checksum of the output for the nth execution of a client's command.
    func sessionDigest(_ client: Int, times: Int) -> UInt32

    /// The outcome of a command of the entry just applied.
    func outcome(_ output: Int, of member: Int) -> RecordOutcome

    // MARK: The front

    /// Whether clients connect to simulated servers, instead of calling members directly.
    var hasFront: Bool { get }

    /// Whether the workload is a script that drives the run itself, instead of clients that draw random calls.
    var isScripted: Bool { get }

    /// Delivers an event to a member's server.
    func tell(_ server: Int, _ event: ServerEvent)

    /// Connects the simulated `RaftNode` of a member's new server to its state machine; nil if the server has no node.
    func attachNode(of server: Int) -> NodeCalls?

    /// The applied index and the state hash to put into a member's `NodeStatus`; nil while an entry is partly applied.
    func wholeState(_ member: Int) -> (index: LogIndex, hash: UInt64?)?

    /// Takes the next request that a member's server has for its member, such as a batch of commands or a read.
    func takeRound(of server: Int) -> ServerRound?

    /// Gives a server the result of the command at position `ordinal` in its batch `round`. An output is given as its
    /// position among the outputs of the entry just applied.
    func finish(_ round: UInt64, ordinal: Int, of server: Int, _ end: ServerCommandEnd)

    /// Gives a server the result of its request to open, renew or close a session. An output is given as its position
    /// among the outputs of the entry just applied.
    func finish(operation: UInt64, of server: Int, _ end: ServerCommandEnd)

    /// Lets a server answer the batch of reads `round`, or fails that batch with an error.
    func finishRead(_ round: UInt64, of server: Int, _ error: ReadError?)

    /// Takes the pending output of a member's server.
    func flush(_ server: Int) -> [ServerOutput]

    /// Delivers an event to a simulated client of the servers, which adds its actions to `turn`.
    func take(_ event: UserEvent, by user: Int, _ turn: inout UserTurn)

    /// Checks the history that the servers' clients observed, allowing for the given error of cluster time.
    func verdict(within bounds: TimeBounds) -> SimulationFailure?
}

/// The result of applying one entry on a member.
struct AppliedEntry {
    /// The sequence numbers of the entry's commands that this member proposed, in log order.
    ///
    /// Until the next entry is applied, their outputs can be looked up by their positions in this array.
    let own: [UInt64]
    /// The sequence number of the entry's last record that this member proposed. It can be later than those in `own`,
    /// because a part of a large command has no output.
    let lastSequence: UInt64?
    let deadline: ClusterTime?
    /// The machine version in force after the entry.
    let version: MachineVersion
    let stateHash: UInt64
    /// Whether the state machine has requested a snapshot.
    let wantsSnapshot: Bool
}

/// The result of applying one entry on the reference machine, which never fails or restarts.
struct ReferenceEntry {
    /// The checksums of all outputs, in log order.
    let outputs: [UInt32]
    /// The outcomes of all commands, in log order.
    let outcomes: [RecordOutcome]
    /// The sizes of the outputs in bytes; empty unless `hasSessions` is true.
    let sizes: [Int]
    /// Whether any command of the entry involves a session or an idempotency token.
    let hasSessions: Bool
    let stateHash: UInt64
    /// The hash of the state that a standby has copied from its source cluster, if the entry installs such a copy.
    let installedHash: UInt64?
    /// Whether the group was a standby of another cluster before the entry. If so, `sourceIndex` is the last entry of
    /// that cluster that it had applied.
    let wasStandby: Bool
    let sourceIndex: LogIndex?
}

/// A call drawn from a workload, encoded.
enum DrawnCall {
    case propose(ProposalBatch)
    case read(ReadConsistency)
    case nothing
}

/// An event for a server.
enum ServerEvent {
    case turn(MonotonicTime, ClusterTime, refusesGrowth: Bool)
    case ready
    case connected(Int)
    case received([UInt8], on: Int)
    case disconnected(Int)
}

/// A request from a server to its member.
enum ServerRound {
    case operate(UInt64, SessionOperation)
    case propose(UInt64, ProposalBatch)
    case read(UInt64, ReadConsistency, timeout: Interval?)
    case admin(AdminCall)
}

/// How a command that a server has proposed ended.
enum ServerCommandEnd {
    /// The command has an output, which is at this position among the outputs of the entry just applied.
    case output(Int, at: LogIndex)
    case failed(ProposalError)
}
