// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The result of a simulation run.
public struct SimulationReport: Sendable, CustomStringConvertible {
    /// The seed of the run.
    public let seed: UInt64
    /// The first property violation, if any.
    public let failure: SimulationFailure?
    /// The most recent lines of the run's event trace.
    public let trace: [String]
    /// A hash of the run's whole event trace, which depends only on the seed, the profile and the code.
    public let traceHash: UInt64
    /// The number of simulated events.
    ///
    /// Events are deliveries of frames, client bytes and connection notices, I/O completions,
    /// calls, and timers that did work.
    public let events: Int
    /// The elapsed virtual time.
    public let virtualTime: Interval
    /// The number of calls that clients made.
    public let callsMade: Int
    /// The number of commands and reads that were answered.
    public let acknowledged: Int
    /// The number of faults injected.
    public let faults: Int
    /// Whether the history checker gave up its search for a valid ordering of the clients' calls.
    public let isUndecided: Bool
    /// The number of times each coverage point was reached, in the order of ``SimulationMark``.
    public let marks: [Int]
    /// How often each coverage point for value files (``ValueMark``) was reached. It is empty in a run without them.
    package var valueMarks: [Int] = []
    /// How often each coverage point for commands that crash members (``CrashMark``) was reached. It is empty in a run
    /// without such commands.
    package var crashMarks: [Int] = []
    /// How often each named coverage point was reached.
    package var points: [String: Int] = [:]
    /// The totals and coverage that a scripted workload reported, or nil if the workload is not a script.
    package var script: ScriptResult?
    /// The id of the hosted Raft group in which a property was violated, or 0 for the primary
    /// group. ``recording`` shows that group.
    var failedGroup: UInt64 = 0
    /// The timeline data of each Raft group in the run, by group id. The primary group has the id 0.
    var groupRecordings: [(group: UInt64, recording: SimulationRecording?)] = []
    /// The data for a timeline of the run, if recording was requested.
    ///
    /// If a property was violated in an additional (hosted) Raft group, it shows that group, and otherwise the primary.
    public internal(set) var recording: SimulationRecording?

    /// The seed and statistics and, after a failure, its cause and the last lines of the trace.
    public var description: String {
        let figures =
            "seed=\(seed) events=\(events) virtual_ms=\(virtualTime.nanoseconds / 1_000_000) "
            + "acknowledged=\(acknowledged) faults=\(faults) trace_hash=\(hexadecimal(traceHash))"
        guard let failure else { return figures }
        return "\(figures)\nFAILED: \(failure)\n" + trace.joined(separator: "\n")
            + "\nfor an HTML timeline: run(recording: SimulationRecording.Limits()).recording?.html(…)"
    }
}

/// A coverage point: a situation that simulations should reach if they explore enough.
public enum SimulationMark: Int, Sendable, CaseIterable {
    /// A member became leader.
    case elected
    /// A follower truncated conflicting entries.
    case truncated
    /// A new leader found a follower that was more than a hundred entries behind.
    case longGap
    /// A new leader found a follower with more than twenty entries that no other member had.
    case longTail
    /// A restarted member recovered less of its log than it had written before it went down.
    case tailLost
    /// A restarted member recovered log writes that had not been synced.
    case tailKept
    /// A member crashed during a log write.
    case crashedWhileWriting
    /// A member crashed during recovery.
    case crashedWhileRecovering
    /// A member crashed while bootstrapping the cluster.
    case crashedWhileFounding
    /// A member crashed during a graceful shutdown.
    case crashedWhileClosing
    /// A serving member was asked to stop.
    case stopped
    /// A member was asked to stop before it was serving.
    case stoppedWhileStarting
    /// A second process was started on a data directory that was in use.
    case startedTwice
    /// A disk operation failed, and the member stopped.
    case diskFailed
    /// Entries were read from disk for a follower.
    case fetchedForFollower
    /// Entries were read from disk to be applied.
    case fetchedToApply
    /// Applying one log entry was spread over several event-loop iterations.
    case appliedInPart
    /// A command that a follower had forwarded to the leader was applied.
    case forwarded
    /// A command ended with an unknown outcome.
    case outcomeUnknown
    /// A proposed command was rejected, so it is known not to have taken effect.
    case rejected
    /// A read was served by a follower.
    case readByFollower
    /// A read failed as unavailable.
    case readUnavailable
    /// A command was withdrawn because its caller gave up before it was sent to a leader.
    case takenBack
    /// A leader was partitioned while it read uncommitted entries from disk.
    case fellReading
    /// A request reached a member that did not know of the latest leader.
    case probedOutOfDate
    /// A caller abandoned a read.
    case readGivenUp
    /// A stale read was served by a member that had not applied all committed entries.
    case readOld
    /// A disk stalled long enough to be reported, and then responded.
    case diskSilent
    /// A tick, which is a log entry without commands that advances cluster time, was committed.
    case ticked
    /// A member prepared a spare log segment file ahead of its use.
    case spareMade
    /// A member wrote a snapshot.
    case snapshotTaken
    /// A member sent more than the first part of a snapshot.
    case snapshotSentInParts
    /// A member that was far behind installed a snapshot from another member.
    case snapshotInstalled
    /// A member lost its stored state and waited for a snapshot.
    case stateMissing
    /// A member started from a snapshot.
    case startedFromSnapshot
    /// A connection broke in the middle of a frame.
    case halfFrameLost
    /// A handshake was refused, or bytes were rejected as invalid frames.
    case handshakeRefused
    /// A member rejected a forged message that no correct peer could have sent.
    case lieRefused
    /// A member dialed one peer and reached a different one.
    case wrongOneFound
    /// A member stopped because it found only members of another cluster.
    case strangersOnly
    /// A connection was closed because its bytes were corrupted in transit.
    case damageCaught
    /// A frame was dropped because a queue was full.
    case frameDropped
    /// A member had to wait before it could send more, because a connection's socket buffer was full.
    case awaitedRoom
    /// A member sent on a connection that it did not know was broken.
    case wroteIntoTheVoid
    /// A new connection from a peer replaced an older one whose failure had not been detected yet.
    case connectionReplaced
    /// Data that a partition held back arrived when the partition healed.
    case heldUntilHealed
    /// A connection timed out after a long time without contact.
    case silenceNoticed
    /// Data that a clogged link held back was delivered all at once.
    case clogReleased
    /// A member was isolated.
    case isolated
    /// The network split into two halves.
    case halved
    /// The network split into two halves that shared one member.
    case bridged
    /// Each member could reach only its neighbors.
    case ringed
    /// A member could reach some members, but not a quorum.
    case leaderLostQuorum
    /// A member could send but not receive.
    case deafened
    /// A member could receive but not send.
    case muted
    /// The link between two members failed in one direction.
    case cutOneWay
    /// A part of the network went down and up in quick succession.
    case flapped
    /// A power failure lost unsynced data.
    case unsyncedLost
    /// A sync failed and dropped its data.
    case syncDropped
    /// A member stopped because a read failed.
    case readFailed
    /// A member found its disk full and kept running.
    case diskWasFull
    /// A full disk had free space again.
    case diskHadRoomAgain
    /// A member deleted its older snapshot to free space.
    case keptOneSnapshot
    /// A member could not start bootstrapping because its disk was full.
    case foundingRefusedForSpace
    /// A member refused to start on a corrupted disk.
    case damageRefused
    /// A member detected corruption while reading old entries.
    case damageFoundReading
    /// Corruption lost no data, because it hit unused bytes or could be repaired.
    case damageHarmless
    /// The cluster refused a member whose disk had been erased.
    case wipedRefused
    /// A fault that destroys data was skipped, because as many members as the fault budget allows had been hit.
    case budgetSpent
    /// A command in a client session was executed.
    case sessionCommand
    /// A retry of a session command received the original output instead of being executed again.
    case repeatAnswered
    /// A session command was refused because its session had ended, and it may have been executed before that.
    case repeatRefused
    /// A session command that had never been executed was refused because its session had ended.
    case firstUseRefused
    /// A session command was refused because it arrived again after its client had acknowledged the output.
    case acknowledgedRefused
    /// A client session was used after more than its lifetime of idleness, and was still open because sessions get a
    /// grace period after a change of leader.
    case sessionSpared
    /// A client session was evicted because the session table was full.
    case sessionCrowdedOut
    /// A client session had ended so long ago that it was no longer known which of its commands had been executed.
    case sessionForgotten
    /// A command with an idempotency token was executed.
    case tokenCommand
    /// A retry of a command with an idempotency token received the original output.
    case tokenRepeatAnswered
    /// A command was refused because its idempotency token had been used for a different command.
    case tokenMismatchRefused
    /// A command was refused because there was no space to remember its idempotency token.
    case tokenRefused
    /// An idempotency token was evicted before the end of its deduplication window.
    case tokenCrowdedOut
    /// An idempotency token was used again after it had been forgotten, so its command was executed again.
    case tokenForgotten
    /// A retry went through another member because the first attempt's member had died.
    case repeatAfterDeath
    /// A server opened, renewed or closed a session on behalf of one of its clients.
    case operationOfServer
    /// A client left its session idle for a while.
    case sessionIdle
    /// A member's clocks started to drift.
    case clockDrifted
    /// A member's wall clock stopped.
    case clockFroze
    /// Wall clocks set cluster time, because no voter in the election had heard from a leader.
    case timeSetByWallClocks
    /// A new leader took cluster time from the voters that elected it.
    case timeTakenFromVoters
    /// A read waited for a log entry to advance cluster time, so that it would not see data that had expired by the
    /// leader's clock.
    case readAwaitedTick
    /// A member raised an alarm because its wall clock was too far from cluster time.
    case clockAlarmRaised
    /// A leader raised the machine version, which selects the state machine's behavior on all members.
    case versionRaised
    /// A member stopped because its program did not support the active machine version.
    case outdatedStopped
    /// A member was downgraded to a program with an older machine version.
    case downgraded
    /// A leadership transfer succeeded.
    case handedOver
    /// A leadership transfer timed out.
    case notHandedOver
    /// A new member was started.
    case memberAdded
    /// A removed member learned of its removal and stopped.
    case memberRemoved
    /// The cluster entered joint consensus.
    case votersReplaced
    /// A membership change was refused.
    case changeRefused
}

extension SimulationMark {
    /// True if reaching this coverage point takes thousands of seeds.
    ///
    /// A sweep of a few hundred seeds does not require such a point. A scripted test reaches it instead.
    var isRare: Bool { self == .damageFoundReading }
}
