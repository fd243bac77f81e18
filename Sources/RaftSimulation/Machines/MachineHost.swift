// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The members' state machines, servers and users, as far as a world that is not generic can see them.
///
/// One call for each entry and each read crosses into generic code; everything else is compiled once.
protocol MachineHost: AnyObject {
    var recorder: SimulationRecorder? { get set }

    /// Adds a member to a hosted group.
    func addMember(_ id: MemberID, running versions: ClosedRange<MachineVersion>)

    /// A member starts with a machine as it is before the first entry, and a server without connections.
    /// - Parameter versions: The machine versions that its program can run.
    func reset(_ member: Int, running versions: ClosedRange<MachineVersion>, at now: MonotonicTime)

    /// Gives a member a machine as it is before the first entry, and keeps its server.
    func renew(_ member: Int, running versions: ClosedRange<MachineVersion>)

    /// A member takes part in a group that begins so, or goes on from what was restored.
    func begin(
        _ member: Int, at origin: Origin, _ state: (any RestoredState)?, values: ValueDirectory?,
        running versions: ClosedRange<MachineVersion>
    ) throws(RaftError)

    /// A member's last capture lies on its disk.
    func rest(_ member: Int, on state: StoredState)

    /// Why a member's machine could not read some of its state there.
    func stateFailure(_ member: Int) -> RaftError?

    /// What makes a member's machine of what a snapshot holds.
    func restoration(running versions: ClosedRange<MachineVersion>, values: ValueDirectory?)
        -> Restoration

    /// Does a slice of what is to be done for a member's snapshot.
    func capture(_ member: Int, _ need: SnapshotNeed) -> CapturedPart?

    /// True if no capture can begin until further iterations have cleared the machine's deferred work.
    func isClearingForCapture(_ member: Int) -> Bool

    /// The machine that never fails begins so.
    func beginReference(at origin: Origin)

    /// Gives that machine the state of a backup.
    func restoreReference(_ state: any RestoredState)

    /// The machine version in force on a member.
    func version(_ member: Int) -> MachineVersion

    /// The versions that the machine declares.
    var machineVersions: ClosedRange<MachineVersion> { get }

    /// Whether bytes are a command of the machine's.
    var commandCheck: CommandCheck { get }

    var inspector: CommandInspector { get }

    /// The commands that a member's state has skipped ahead of their decisions.
    func skipped(on member: Int) -> [CommandPosition]

    /// Makes a member's state that of one which has executed an inert command.
    func forgetSkip(of command: CommandPosition, on member: Int)

    /// Applies an entry, or a part of it; called again with the same one until it is done.
    /// - Returns: nil if there is more of it to do.
    func apply(
        _ entry: LogEntry, on member: Int, awaiting stream: StreamID
    ) throws(RaftError) -> AppliedEntry?

    /// Applies an entry that was just committed to the machine that never fails.
    func commit(_ entry: LogEntry) throws(RaftError) -> ReferenceEntry

    /// The checksum of an output of the entry just applied.
    func digest(ofOutput output: Int, of member: Int) -> UInt32

    /// Keeps the output of a call.
    func keep(_ output: Int, of member: Int, for call: Int)

    /// Evaluates a read on a member's machine as it is.
    func observe(_ call: Int, on member: Int)

    /// The last entry applied on a member, and its time.
    func applied(_ member: Int) -> (index: LogIndex, time: ClusterTime)

    /// A hash of the state on a member.
    func stateHash(_ member: Int) -> UInt64

    /// When a member's machine wants to be woken.
    func nextDeadline(_ member: Int) -> ClusterTime?
    /// Whether a member's state has sessions or tokens.
    func hasSessionClients(_ member: Int) -> Bool

    /// What a client calls next, with a stream of its own.
    func draw(_ client: Int, firstCall: Int, random: SplitMix64) -> DrawnCall

    /// Whether clients want to know what became of one call before they make the next.
    var hasMinds: Bool { get }

    /// A call of a client has ended.
    func tell(_ client: Int, _ call: Int, _ outcome: CallOutcome)

    /// What a call asks, and what it was answered, as far as that is known.
    func words(_ call: Int) -> (command: String?, output: String?)

    // MARK: Value files

    // These call the methods of the same names of a member's `Applier`.
    func hasValueFiles(_ member: Int) -> Bool
    func waitsForValues(_ member: Int) -> Bool
    func preload(_ entries: [LogEntry], on member: Int)
    func finish(_ done: ValueJob.Done, on member: Int, at now: Moment)
    func serveValues(of process: inout Member, on member: Int, isBeingRead: Bool, at now: Moment)
        -> ValueWork

    /// Describes the state of which a member begins a snapshot.
    func capturedState(_ member: Int) -> CapturedState

    /// Why the body of a snapshot is not that of a state; nil if it is.
    func problem(withBody body: [UInt8], of state: CapturedState) -> String?

    // MARK: Log shipping

    func standby(_ member: Int) -> (state: StandbyState, copy: CompletedCopy?)
    func initialState(at origin: Origin) -> [UInt8]?

    // MARK: Sessions

    /// Whether clients with sessions have something to call.
    var hasSessions: Bool { get }

    /// A command with a token, encoded.
    func tokenBatch(
        _ number: Int, _ token: CommandToken
    ) -> (batch: ProposalBatch, digests: [UInt32])

    /// A command of a client with a session, encoded.
    func sessionBatch(
        _ client: Int, _ stamp: SessionStamp
    ) -> (batch: ProposalBatch, digests: [UInt32])

    /// The checksum of what a client's command gives when it is carried out for the so-manieth time.
    func sessionDigest(_ client: Int, times: Int) -> UInt32

    /// What a command of the entry just applied came to.
    func outcome(_ output: Int, of member: Int) -> RecordOutcome

    // MARK: The front

    /// Whether clients are users that talk to servers.
    var hasFront: Bool { get }

    /// Whether a script drives the run.
    var isScripted: Bool { get }

    /// Something happens to a member's server.
    func tell(_ server: Int, _ event: ServerEvent)

    /// Connects the node of a member's new server to its state machine; nil if the server has no node.
    func attachNode(of server: Int) -> NodeCalls?

    /// The applied index and the state hash that a status reports; nil while an entry is partly applied.
    func wholeState(_ member: Int) -> (index: LogIndex, hash: UInt64?)?

    /// The next round that a member's server wants carried out.
    func takeRound(of server: Int) -> ServerRound?

    /// A command of a server's round has ended; an output is that of the entry just applied.
    func finish(_ round: UInt64, ordinal: Int, of server: Int, _ end: ServerCommandEnd)

    /// An operation that a server asked for has ended; an output is that of the entry just applied.
    func finish(operation: UInt64, of server: Int, _ end: ServerCommandEnd)

    /// A read round of a server can be answered, or can't.
    func finishRead(_ round: UInt64, of server: Int, _ error: ReadError?)

    /// What a member's server sends.
    func flush(_ server: Int) -> [ServerOutput]

    /// A user is told something.
    func take(_ event: UserEvent, by user: Int, _ turn: inout UserTurn)

    /// What is wrong with what users saw in a run in which cluster time was so wrong.
    func verdict(within bounds: TimeBounds) -> SimulationFailure?
}

/// What applying one entry gave.
struct AppliedEntry {
    /// The sequences of own commands, in log order; their outputs are kept by position until the next.
    let own: [UInt64]
    let deadline: ClusterTime?
    /// The machine version in force after it.
    let version: MachineVersion
    let stateHash: UInt64
    /// Whether the machine wants a snapshot.
    let wantsSnapshot: Bool
}

/// What applying one entry gives on a machine that never fails nor restarts.
struct ReferenceEntry {
    /// The checksums of all outputs, in log order.
    let outputs: [UInt32]
    /// What all commands came to, in log order.
    let outcomes: [RecordOutcome]
    /// How many bytes the outputs have; none if there are no sessions in it.
    let sizes: [Int]
    /// Whether any of them has to do with sessions.
    let hasSessions: Bool
    let stateHash: UInt64
    /// The hash of the copy that replaces that state, if the entry installs one.
    let installedHash: UInt64?
    /// Whether the group was a standby before the entry, and the source's last entry that it had applied.
    let wasStandby: Bool
    let sourceIndex: LogIndex?
}

/// A call drawn from a workload, encoded.
enum DrawnCall {
    case propose(ProposalBatch, digests: [UInt32])
    case read(ReadConsistency)
    case nothing
}

/// What happens to a server.
enum ServerEvent {
    case turn(MonotonicTime, ClusterTime, refusesGrowth: Bool)
    case ready
    case connected(Int)
    case received([UInt8], on: Int)
    case disconnected(Int)
}

/// What a server wants carried out.
enum ServerRound {
    case operate(UInt64, SessionOperation)
    case propose(UInt64, ProposalBatch, digests: [UInt32])
    case read(UInt64, ReadConsistency, timeout: Interval?)
    case admin(AdminCall)
}

/// How a command of a server's round ended.
enum ServerCommandEnd {
    /// Its output is in this place among those of the entry just applied.
    case output(Int, at: LogIndex)
    case failed(ProposalError)
}
