// SPDX-License-Identifier: Apache-2.0

@testable import Raft

/// The core of member 1, whose disk is instant; a test speaks for voters 2 and 3 and for learners 4 and 5.
struct LoneCore {
    static let voters = (1...UInt64(3)).compactMap { MemberID($0) }
    static let learners = (4...UInt64(5)).compactMap { MemberID($0) }

    var core: RaftCore
    /// All that it has done.
    private(set) var effects: [Effect] = []
    var now = MonotonicTime.zero

    init(_ options: CoreOptions = CoreOptions()) {
        let configuration = Configuration(voters: Self.voters, learners: Self.learners)
        core = RaftCore(
            id: Self.voters[0],
            configurations: ConfigurationHistory(.init(index: .zero, configuration: configuration)),
            options: options, hardState: HardState(), log: TermIndex(), window: [],
            random: SplitMix64(seed: 1), now: .zero)
    }

    mutating func step(_ event: Event) {
        var done = Effects()
        core.step(event, at: now, into: &done)
        effects += done.list
        for case .persist(let request) in done.list { step(.persisted(through: request.token)) }
    }

    mutating func pass(_ time: Interval) {
        now = now + time
        step(.deadlinePassed)
    }

    /// Has it elected for term 1, whose first entry nobody else has yet.
    mutating func elect() {
        pass(core.options.electionTimeoutMaximum)
        let voter = Self.voters[1]
        step(.received(.preVoteReply(PreVoteReply(term: Term(1), isGranted: true)), from: voter))
        step(.receivedPromise(.voteGranted(VoteGranted(term: Term(1))), from: voter))
    }

    /// A member that has all of the log answers the newest heartbeat.
    mutating func hear(_ member: MemberID) {
        let reply = HeartbeatReply(
            term: core.term, round: core.leadership?.reads.started ?? 0,
            received: core.log.lastIndex, durable: core.log.lastIndex,
            promise: core.options.electionTimeoutMinimum)
        step(.received(.heartbeatReply(reply), from: member))
    }
}
