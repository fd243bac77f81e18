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
}

/// Compares this member's state with the others', after the first entry of every few seconds.
///
/// The entries' times decide which they are, so that all members choose the same ones and nothing is logged for it.
struct StateMarks: Sendable {
    private struct Heard: Sendable {
        let member: MemberID
        var marks: [StateMark] = []
    }

    private let interval: Int64
    private var period: Int64
    private var own: [StateMark] = []
    private var heard: [Heard] = []
    private var lastAgreed = LogIndex.zero
    private var told: [MemberID] = []
    /// What is to be told, and acted upon.
    private var found: Divergence?

    /// How many marks are kept of each member: others may be as far ahead or behind.
    private static let kept = 64
    /// After how many periods a state is compared that has no hash at hand.
    private static let longPeriods: Int64 = 30

    /// - Parameter time: That of the entry before the first.
    init(every interval: Interval, after time: ClusterTime) {
        self.interval = max(1, Int64(interval.nanoseconds / 1_000_000))
        period = time.milliseconds / self.interval
    }

    /// Whether the state is to be compared after an entry of this time.
    /// - Returns: Nil if not; else whether that may take as long as writing a snapshot does.
    mutating func isDue(at time: ClusterTime) -> Bool? {
        let last = period
        guard time.milliseconds >= (last + 1) * interval else { return nil }
        period = time.milliseconds / interval
        return period / Self.longPeriods > last / Self.longPeriods
    }

    /// Takes in what this member's state was.
    mutating func note(_ mark: StateMark, among configuration: Configuration) {
        own.append(mark)
        if own.count > Self.kept { own.removeFirst() }
        compare(mark, among: configuration)
    }

    /// Takes in what another member says that its state was.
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
    }

    /// Takes what is new to tell.
    mutating func takeDivergence() -> Divergence? { found.take() }
}

extension Divergence: CustomStringConvertible {
    /// A one-line description for logging.
    public var description: String { record.description }

    var record: LogRecord {
        LogRecord(
            isOutvoted
                ? "state differs from the majority; rebuilding it; check this machine's memory and disk;"
                    + " if it happens on several members, check that the state machine is deterministic"
                : "state differs between members; if none of them rebuilds its state, check that the"
                    + " commands after last_equal_index are deterministic, then restore a backup of"
                    + " the member whose state you trust",
            ["index": index, "members": LogRecord.list(others), "last_equal_index": lastAgreed])
    }
}

// Whether this member's state is that of the others.
extension Replica {
    /// An entry was applied: after some of them the state is compared.
    /// - Parameter digest: What the state is then; nil if it has no hash at hand, and is not to be written.
    mutating func compareState(
        after entry: LogEntry, _ digest: (_ mayTakeLong: Bool) -> StateDigest?, at now: Moment
    ) {
        guard let mayTakeLong = marks.isDue(at: entry.time), let digest = digest(mayTakeLong)
        else { return }
        switch digest {
        case .hash(let hash): note(StateMark(index: entry.index, hash: hash), at: now)
        case .frozen(let hash): output.readerJobs.append(.digest(entry.index, hash))
        }
    }

    /// This member's state after an entry is known.
    mutating func note(_ mark: StateMark, at now: Moment) {
        marks.note(mark, among: core.configuration)
        // Whoever reads old entries has nothing to say that is news to anybody.
        guard followsLeader else { return }
        for peer in core.configuration.members where peer.id != member {
            send(.stateMark(mark), to: peer.id, at: now)
        }
    }
}
