// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks Raft's safety properties (dissertation, Figure 3.2) against a global view that no member has.
///
/// It tracks the leader of each term, the committed entries, and what each disk would hold after a crash. Every entry
/// has a chain hash of itself and all earlier entries, so two logs can be compared up to any index in O(1).
struct LogChecker {
    /// The checker's summary of a log entry.
    struct Mark: Equatable {
        var chain: UInt64
        var term: Term
        var time: ClusterTime
        /// The total size in bytes of all log entries up to and including this one.
        var logBytes: Int = 0

        static let start = Mark(chain: 0, term: .zero, time: .zero)
    }

    /// What one write to a member's log changes: term and vote, truncation, new entries and commit index.
    struct Job {
        let sequence: UInt64
        let hardState: HardState
        let truncateFrom: LogIndex?
        let appended: [Mark]
        let commit: LogIndex
        let chainAtCommit: UInt64
    }

    /// The checker's copy of a member's log, with the member's term and vote. Element 0 of `log` is a placeholder, so
    /// that positions equal log indexes.
    struct Image {
        var log: [Mark] = [.start]
        var hardState = HardState()

        var lastIndex: LogIndex { LogIndex(UInt64(log.count - 1)) }

        mutating func perform(_ job: Job) {
            if let from = job.truncateFrom { truncate(from: from) }
            log.append(contentsOf: job.appended)
            hardState = job.hardState
        }

        mutating func truncate(from index: LogIndex) {
            log.removeLast(max(0, log.count - Int(index.rawValue)))
        }

        func mark(at index: LogIndex) -> Mark? {
            index.rawValue < log.count ? log[Int(index.rawValue)] : nil
        }
    }

    /// What the checker records about one member, unseen by that member (its ghost state).
    struct Ghost {
        /// The log as the member sees it.
        var memory = Image()
        /// The log as it will be on disk once all submitted log jobs are done.
        var written = Image()
        /// The log that is certain to survive a crash.
        var durable = Image()
        /// The entries that the last iteration has truncated from the in-memory log.
        var replaced: ArraySlice<Mark> = []
        /// The durable log at the time when the disk was wiped.
        var wiped = Image()
        /// The submitted log writes that are not synced yet. Applying them to `durable` gives `written`.
        var jobs = Queue<Job>()
        /// The entries of the in-memory log that no member has committed yet.
        var open = Queue<LogEntry>()
        var commit = LogIndex.zero
        var applied = LogIndex.zero
        /// The leaders of earlier terms whose heartbeats the member must answer in this iteration.
        var uninformed: Set<MemberID> = []
        /// The highest id of any read index request that the member has sent.
        var lastQuestion: UInt64 = 0
        var lastQuestionOfEarlierLives: UInt64 = 0
        /// The deadline of the leadership transfer in progress; nil if there is none.
        var transferDeadline: MonotonicTime?
        /// The last term in which the member has sent TimeoutNow.
        var toldSuccessorIn: Term?
        /// The configurations in the in-memory log, oldest first.
        var electorates: [Electorate] = []
        /// True if the last iteration has appended a configuration.
        var isReconfigured = false
        /// True if the member has stopped permanently.
        var isLost = false
    }

    /// A committed entry.
    struct Committed {
        let mark: Mark
        /// The term of the leader that committed the entry, which may be later than the entry's own term.
        let committedIn: Term
        let checksum: UInt32
        var stateHash: UInt64?
    }

    /// Every member that the group has had or may add, by position.
    private(set) var members: [MemberID]
    /// The cluster time before the first entry.
    var startTime: ClusterTime = .zero
    /// The committed configurations, oldest first.
    var electorates: [Electorate]
    var ghosts: [Ghost]
    /// The committed entries by index. Position 0 is a placeholder before the first entry.
    var committed = [Committed(mark: .start, committedIn: .zero, checksum: 0, stateHash: nil)]
    let docket: Docket
    /// The hashes of the states that a standby cluster has copied from its source, by the index of the installing
    /// entry. A member has the old state at that index until it reloads. Never iterated.
    var installedHashes: [LogIndex: UInt64] = [:]
    /// The leader of each term. Never iterated.
    var leaders: [Term: MemberID] = [:]
    /// The first entry that any member had at each index, for checking log matching. `otherSeen` has the chain hashes
    /// of the entries of other terms at the same index.
    var firstSeen: [Mark] = [.start]
    var otherSeen: [LogEnd: UInt64] = [:]
    /// The candidate for which each member has voted in each term. The key holds the term and the voter's position in
    /// `members`.
    var votes: [LogEnd: MemberID] = [:]
    /// The last log term and index that each candidate has sent in its vote request. The key holds the election's term
    /// and the candidate's position in `members`.
    var requests: [LogEnd: LogEnd] = [:]
    /// Each leader's search for where each follower's log diverges, at `leader * members.count + follower`.
    var searches: [Search]
    /// The votes of members that had heard from no leader since they started, and so did not know
    /// the cluster time. Never iterated.
    var ignorantVotes: Set<LogEnd> = []
    /// The highest log index that a leader has told a follower is durable on the leader's disk, by term and follower.
    /// Never iterated.
    var syncNotices: [LogEnd: LogIndex] = [:]
    /// The number of TimeoutNow messages that leaders have sent.
    var successorsTold = 0

    /// - Parameter founders: The initial members; nil if all members are.
    init(members: [MemberID], founders: [MemberID]? = nil, docket: Docket) {
        self.docket = docket
        self.members = members
        electorates = [Electorate(founders: founders ?? members)]
        ghosts = Array(repeating: Ghost(electorates: electorates), count: members.count)
        searches = Array(repeating: Search(), count: members.count * members.count)
    }

    /// Starts the committed log of a group that is restored from a backup, with a placeholder for each covered entry.
    mutating func begin(withBackupAt origin: Origin) {
        let mark: Mark = Mark(chain: 1, term: origin.last.term, time: origin.time)
        let count: Int = Int(origin.last.index.rawValue)
        firstSeen += repeatElement(mark, count: count)
        committed += repeatElement(
            Committed(mark: mark, committedIn: mark.term, checksum: 0, stateHash: nil), count: count
        )
    }

    mutating func addMember(_ id: MemberID) {
        for leader in members.indices.reversed() {
            searches.insert(Search(), at: (leader + 1) * members.count)
        }
        members.append(id)
        searches += members.map { _ in Search() }
        ghosts.append(Ghost(electorates: electorates))
    }

    /// The last committed entry.
    var lastCommitted: LogIndex { LogIndex(UInt64(committed.count - 1)) }

    mutating func fail(_ property: String, found: String, expected: String) {
        docket.note(property, found: found, expected: expected)
    }
}

extension LogChecker.Mark {
    init(after previous: Self, _ entry: LogEntry) {
        var hash =
            previous.chain ^ (UInt64(entry.checksum) << 32 | entry.term.rawValue & 0xFFFF_FFFF)
        hash = (hash ^ (hash >> 30)) &* 0xBF58_476D_1CE4_E5B9
        hash = (hash ^ (hash >> 27)) &* 0x94D0_49BB_1331_11EB
        self.init(chain: hash ^ (hash >> 31), term: entry.term, time: entry.time)
        logBytes = previous.logBytes + entry.bytes.count
    }
}
