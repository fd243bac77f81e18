// SPDX-License-Identifier: Apache-2.0

/// A report that members have different states after applying the same log.
public struct Divergence: Sendable, Hashable {
    /// The index at which the states were compared.
    public let index: LogIndex
    /// The members whose state differs from this member's.
    public let others: [MemberID]
    /// The last index at which the states were known to be equal.
    public let lastAgreed: LogIndex
    /// Whether a majority of the voters agree on a state that differs from this member's.
    public let isOutvoted: Bool
    /// True if the state checksums were computed from the encoded states. They then also differ if the members'
    /// programs declare different types for the state.
    var comparesEncodings: Bool = false
    /// True if the member's state checksum has matched a majority's since it loaded its state.
    var hasAgreedWithMajority: Bool = false
    /// True if the member keeps its state although a majority has another, because rebuilding the state has not helped.
    var isPersistent: Bool = false
    /// True if the state is in a durable state machine's files, which the program can change outside of commands.
    var isDurable: Bool = false
}

/// Limits how often a member rebuilds a state whose checksum differs from the majority's. If its program only encodes
/// the same state differently, or changes a database when it opens it, no rebuild helps, and the member would rebuild
/// for ever.
struct RebuildLimit: Sendable {
    /// True if the member runs a durable state machine.
    var isDurable: Bool = false
    /// The number of times that the state was rebuilt since its checksum last matched a majority's.
    private var rebuilds: Int = 0

    /// The maximum number of rebuilds of a state that differs from the majority's. One is not enough, because the first
    /// may start from one of the member's own snapshots, which may hold the same wrong state.
    private static let maximum: Int = 2

    /// Counts the rebuild of a state that differs from the majority's, or marks the divergence as
    /// persistent at the limit.
    mutating func review(_ divergence: Divergence) -> Divergence {
        var reviewed: Divergence = divergence
        reviewed.isDurable = isDurable
        guard divergence.isOutvoted, divergence.comparesEncodings || isDurable else {
            return reviewed
        }
        if divergence.hasAgreedWithMajority { rebuilds = 0 }
        if rebuilds < Self.maximum { rebuilds += 1 } else { reviewed.isPersistent = true }
        return reviewed
    }
}

/// Compares this member's state checksums with those of the other members.
///
/// A checksum is taken after the first entry of each period of cluster time. Entry timestamps are the same on all
/// members, so all members choose the same entries without logging anything.
struct StateMarks: Sendable {
    private struct Heard: Sendable {
        let member: MemberID
        var marks: [StateMark] = []
    }

    private let member: MemberID
    private let interval: Int64
    private var period: Int64
    private var own: [StateMark] = []
    private var heard: [Heard] = []
    private var lastAgreed = LogIndex.zero
    private var hasAgreedWithMajority: Bool = false
    /// True once a state checksum was computed by encoding the state, because the machine maintains no hash.
    var comparesEncodings: Bool = false
    private var told: [MemberID] = []
    /// The mismatch of state checksums that the member has yet to report and act on.
    private var found: Divergence?

    /// The number of state checksums kept for each member.
    /// Members can be compared while at most this many checksums apart.
    private static let kept = 64
    /// A state machine that maintains no hash gets a state checksum only once in this many checksum intervals, because
    /// its whole state has to be encoded to compute one.
    private static let longPeriods: Int64 = 30

    /// Creates a member's schedule of state checksums, with one checksum in each `interval` of cluster time.
    /// - Parameter time: The timestamp of the last entry that the state already includes.
    init(of member: MemberID, every interval: Interval, after time: ClusterTime) {
        self.member = member
        self.interval = max(1, Int64(interval.nanoseconds / 1_000_000))
        period = time.milliseconds / self.interval
    }

    /// Decides whether a state checksum is due after an entry with this timestamp.
    /// - Returns: nil if none is due. Otherwise, whether computing it may take as long as writing a snapshot.
    mutating func isDue(at time: ClusterTime) -> Bool? {
        let last = period
        guard time.milliseconds >= (last + 1) * interval else { return nil }
        period = time.milliseconds / interval
        return period / Self.longPeriods > last / Self.longPeriods
    }

    /// Records one of this member's state checksums, and compares it with those already received for the same index.
    mutating func note(_ mark: StateMark, among configuration: Configuration) {
        own.append(mark)
        if own.count > Self.kept { own.removeFirst() }
        compare(mark, among: configuration)
    }

    /// Records another member's state checksum, and compares it with this member's for the same index, if that is known.
    mutating func heard(
        _ mark: StateMark, from member: MemberID, among configuration: Configuration
    ) {
        let place = heard.firstIndex { $0.member == member } ?? heard.count
        if place == heard.count { heard.append(Heard(member: member)) }
        heard[place].marks.append(mark)
        if heard[place].marks.count > Self.kept { heard[place].marks.removeFirst() }
        if let own = own.last(where: { $0.index == mark.index }) {
            compare(own, among: configuration)
        }
    }

    private mutating func compare(_ own: StateMark, among configuration: Configuration) {
        var hashes: [(member: MemberID, hash: UInt64)] = []
        for other in heard {
            guard let mark = other.marks.last(where: { $0.index == own.index }) else { continue }
            hashes.append((other.member, mark.hash))
        }
        let others = hashes.filter { $0.hash != own.hash }.map(\.member)
        let agreesWithMajority: Bool = configuration.quorumSatisfies { voter in
            voter == member || hashes.contains { $0 == (voter, own.hash) }
        }
        if agreesWithMajority { hasAgreedWithMajority = true }
        guard !others.isEmpty else {
            if !hashes.isEmpty { (lastAgreed, told) = (max(lastAgreed, own.index), []) }
            return
        }
        let isOutvoted = hashes.contains { candidate in
            candidate.hash != own.hash
                && configuration.quorumSatisfies { voter in
                    hashes.contains { $0 == (voter, candidate.hash) }
                }
        }
        guard isOutvoted || others != told else { return }
        told = others
        found = Divergence(
            index: own.index, others: others, lastAgreed: lastAgreed, isOutvoted: isOutvoted)
        found?.comparesEncodings = comparesEncodings
        found?.hasAgreedWithMajority = hasAgreedWithMajority
    }

    /// Takes the mismatch of state checksums that has not been reported yet, if any.
    mutating func takeDivergence() -> Divergence? { found.take() }
}

extension Divergence: CustomStringConvertible {
    /// A one-line description for logging.
    public var description: String { record.description }

    var record: LogRecord {
        LogRecord(
            "\(finding); \(advice)",
            ["index": index, "members": LogRecord.list(others), "last_equal_index": lastAgreed])
    }

    private var finding: String {
        guard isOutvoted else { return "state differs between members" }
        return "state differs from the majority; "
            + (isPersistent
                ? "rebuilding did not help, so this member keeps its state" : "rebuilding it")
    }

    private var advice: String {
        let change: String =
            if isDurable {
                "changes its database's schema or hash, for example when it opens the database,"
            } else if comparesEncodings {
                "adds, removes or changes a property of the state"
            } else {
                "changes the state or its hash"
            }
        let upgrade: String =
            "If the members run different programs, check whether one \(change) without a new machine version"
        if isPersistent { return "check that the state machine is deterministic. \(upgrade)" }
        if isOutvoted {
            return
                "check that the state machine is deterministic, and this machine's memory and disk. \(upgrade)"
        }
        return "check that the commands after last_equal_index are deterministic. \(upgrade). "
            + "If no member rebuilds its state, restore a backup of the member whose state you trust"
    }
}
