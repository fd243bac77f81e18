// SPDX-License-Identifier: Apache-2.0

public import Raft

extension SimulationRecording {
    /// A member's lifecycle state or Raft role.
    public enum State: String, Hashable, Sendable, CaseIterable {
        /// The member's process is not running.
        case down
        /// The member is inspecting its disk.
        case starting
        /// The member is bootstrapping the cluster with the others.
        case founding
        /// The member is reading its log.
        case recovering
        /// The member follows a leader or is waiting for one.
        case follower
        /// The member is running a pre-vote.
        case preCandidate
        /// The member is requesting votes.
        case candidate
        /// The member is the leader.
        case leader
        /// The member has stopped itself.
        case ended
    }

    /// A period that a member spent in one Raft role or lifecycle state.
    public struct StateSpan: Hashable, Sendable {
        /// The member that was in this state.
        public let member: MemberID
        /// The member's Raft role or lifecycle state during the period.
        public let state: State
        /// The member's term, or `nil` if it was not serving.
        public let term: Term?
        /// The leader known to the member, if any.
        public let leader: MemberID?
        /// The time at which the member entered the state.
        public let begin: Interval
        /// The time at which the member left the state, or the recording ended.
        public internal(set) var end: Interval
    }

    /// A sample of a member's log positions.
    public struct Progress: Hashable, Sendable {
        /// The member whose log was sampled.
        public let member: MemberID
        /// The time at which the member's log reached the sampled indexes.
        public let time: Interval
        /// The index of the last entry in memory.
        public let last: LogIndex
        /// The index of the last entry on disk.
        public let durable: LogIndex
        /// The commit index known to the member.
        public let commit: LogIndex
        /// The index of the last applied entry.
        public let applied: LogIndex
    }

    /// The categories into which the timeline sorts messages between members.
    public enum Topic: String, Hashable, Sendable, CaseIterable {
        /// Heartbeats, commit notices and their responses.
        case heartbeat
        /// Appends and their responses.
        case append
        /// Vote and pre-vote requests and their responses.
        case vote
        /// Followers' read index requests and their responses.
        case read
        /// Commands forwarded to the leader, and their responses.
        case forward
        /// Bootstrap messages.
        case founding
    }

    /// A frame from one member to another.
    public struct Message: Hashable, Sendable {
        /// The delivery status of the message.
        public enum Fate: Hashable, Sendable {
            /// The message arrived at this time.
            case arrived(Interval)
            /// The message was lost.
            case lost
            /// The message was in flight when the recording ended.
            case underWay
        }

        /// The member that sent the message.
        public let from: MemberID
        /// The member to which the message was sent.
        public let to: MemberID
        /// The time at which the message was sent.
        public let sent: Interval
        /// The delivery status of the message.
        public internal(set) var fate: Fate
        /// Whether this message is a duplicate that the network created.
        public let isCopy: Bool
        /// The message's category.
        public let topic: Topic
        /// A description of the message, such as `append 12..15`.
        public let text: String
        /// The term in the message, or `nil` if it has none.
        public let term: Term?
        /// The size of the frame in bytes.
        public let byteCount: Int

        /// The arrival time, or `nil` if the message did not arrive.
        public var arrival: Interval? {
            switch fate {
            case .arrived(let time): time
            case .lost, .underWay: nil
            }
        }
    }

    /// A job that a member's disk performed.
    public struct DiskJob: Hashable, Sendable {
        /// The possible outcomes of a disk job.
        public enum Outcome: Hashable, Sendable {
            /// The disk job has not finished.
            case waiting
            /// The disk job succeeded.
            case done
            /// The disk job failed with the given error.
            case failed(String)
            /// The member went down during the disk job.
            case cutOff
        }

        /// The member that owns the disk.
        public let member: MemberID
        /// Whether the job ran on the reader thread, which also handles snapshots, instead of the log thread.
        public let isRead: Bool
        /// A short description of the disk job.
        public let text: String
        /// The time at which the disk job started.
        public let begin: Interval
        /// The time at which the disk job ended, or `nil` if it has not finished.
        public internal(set) var end: Interval?
        /// The job's outcome.
        public internal(set) var outcome: Outcome
    }

    /// A client call.
    public struct Call: Hashable, Sendable {
        /// The kinds of caller that can make a recorded call.
        public enum Caller: Hashable, Sendable {
            /// Test code made the call directly.
            case hand
            /// The client with this number made the call.
            case client(Int)
            /// The server that the workload runs in front of this member made the call. `round` is the id that the
            /// server gave its request.
            case server(round: UInt64)
        }

        /// The call's id.
        public let id: CallID
        /// Who made the call: test code, a simulated client or the member's server.
        public let caller: Caller
        /// The member that received the call.
        public let member: MemberID
        /// Whether the call is a read.
        public let isRead: Bool
        /// A short description of the call.
        public let text: String
        /// The time at which the call was made.
        public let begin: Interval
        /// The end time, or `nil` if the call has not ended.
        public internal(set) var end: Interval?
        /// The call's outcome.
        public internal(set) var outcome: CallOutcome
        /// A short description of the response.
        public internal(set) var answer: String?
    }

    /// A fault and the period for which it lasted.
    public struct FaultSpan: Hashable, Sendable {
        /// A directed link between two members.
        public struct Link: Hashable, Sendable {
            /// The member at the sending end of the link.
            public let from: MemberID
            /// The member at the receiving end of the link.
            public let to: MemberID
        }

        /// A description of the fault.
        public let text: String
        /// The members that the fault affects.
        public let members: [MemberID]
        /// The network links that the fault affects.
        public let links: [Link]
        /// The time at which the fault was injected.
        public let begin: Interval
        /// The time at which the fault ends, or `nil` if it lasts until healed. It equals ``begin``
        /// if the fault is instantaneous.
        public internal(set) var end: Interval?
    }

    /// A notable event to mark on the timeline.
    public struct Note: Hashable, Sendable {
        /// The kinds of notable event.
        public enum Kind: String, Hashable, Sendable, CaseIterable {
            /// A member's process starts.
            case start
            /// A member's process ends.
            case crash
            /// A member becomes leader.
            case election
            /// A follower discards log entries that conflict with the leader's.
            case truncation
            /// A restarted member recovers less of its log than it had written.
            case tailLost
            /// All faults are healed.
            case heal
        }

        /// The time of the event.
        public let time: Interval
        /// The affected member, or `nil` for the whole cluster.
        public let member: MemberID?
        /// The kind of event.
        public let kind: Kind
        /// A short description of the event.
        public let text: String
    }
}
