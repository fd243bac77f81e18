// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

/// Members whose logs begin after an entry: what came before is committed, and so the same everywhere.
@Suite struct `Compacted logs` {
    private let ids = (1...3).compactMap { MemberID($0) }
    private let now = MonotonicTime(nanoseconds: 1_000_000_000)

    /// A member in term 5 with entries 11 and 12 of term 4, after entry 10 of term 3.
    private func core(_ member: Int = 0) -> RaftCore {
        var log = TermIndex(after: LogEnd(term: Term(3), index: LogIndex(10)))
        log.append(Term(4))
        log.append(Term(4))
        return RaftCore(
            id: ids[member],
            configurations: ConfigurationHistory(
                .init(index: .zero, configuration: Configuration(voters: ids))),
            options: CoreOptions(),
            hardState: HardState(term: Term(5)), log: log, window: [50, 50],
            random: SplitMix64(seed: 1), now: now)
    }

    private func append(
        after index: UInt64, _ term: UInt64, _ terms: [UInt64], to core: inout RaftCore
    ) -> [Effect] {
        let previous = LogEnd(term: Term(term), index: LogIndex(index))
        var effects = Effects()
        core.step(
            .receivedEntries(
                AppendHeader(term: Term(5), previous: previous, commit: .zero, attempt: 1),
                terms.map { EntryStub(term: Term($0), byteCount: 50) }, from: ids[1]),
            at: now, into: &effects)
        return effects.drain()
    }

    @Test func `it begins with all of them committed`() {
        #expect(core().commitIndex == LogIndex(10))
    }

    // Dissertation §5.1.
    @Test func `a log without entries ends, for those who want its vote, where its state does`() {
        let end = LogEnd(term: Term(3), index: LogIndex(10))
        for (theirs, isGranted) in [
            (LogEnd(term: Term(2), index: LogIndex(5)), false), (end, true),
        ] {
            var core = RaftCore(
                id: ids[0], configurations: self.core().configurations, options: CoreOptions(),
                hardState: HardState(term: Term(5)), log: TermIndex(after: end), window: [],
                random: SplitMix64(seed: 1), now: now)
            var effects = Effects()
            let request = PreVoteRequest(prospectiveTerm: Term(6), logEnd: theirs)
            core.step(
                .received(.preVoteRequest(request), from: ids[1]), at: now + .seconds(10),
                into: &effects)
            let grant = Message.preVoteReply(PreVoteReply(term: Term(6), isGranted: true))
            #expect(effects.list.contains(.send(grant, to: ids[1])) == isGranted)
        }
    }

    @Test func `entries that a follower has compacted count as there, and the rest is taken`() {
        var core = core()
        _ = append(after: 5, 1, [1, 2, 2, 3, 3, 4, 4, 5], to: &core)
        #expect(core.log.lastIndex == LogIndex(13))
        #expect(core.log.term(at: LogIndex(13)) == .term(Term(5)))
        #expect(core.matched == LogIndex(13))
    }

    @Test func `a log forgets what it has, up to any entry`() {
        var whole = TermIndex()
        for term: UInt64 in [1, 1, 2, 2, 2, 5] { whole.append(Term(term)) }
        let terms = (0...UInt64(6)).map { whole.term(at: LogIndex($0)) }
        for last in 0...UInt64(6) {
            guard case .term(let term) = terms[Int(last)] else { continue }
            var log = whole
            log.compact(through: LogEnd(term: term, index: LogIndex(last)))
            #expect(log.lastIndex == LogIndex(6) && log.lastTerm == Term(5))
            for index in 0...UInt64(6) {
                #expect(
                    log.term(at: LogIndex(index)) == (index < last ? .compacted : terms[Int(index)])
                )
            }
            log.append(Term(5))
            log.truncate(from: LogIndex(max(last, 2)).next)
            #expect(log.lastIndex == LogIndex(max(last, 2)))
        }
    }

    @Test func `a conflict is looked for above what is compacted, and never below`() {
        var core = core()
        let effects = append(after: 12, 2, [], to: &core)
        let hints = effects.compactMap { effect -> LogEnd? in
            guard case .send(.appendRejected(let rejection), _) = effect else { return nil }
            return rejection.hint
        }
        #expect(hints == [LogEnd(term: Term(3), index: LogIndex(10))])
    }

    @Test
    func `a leader sends a state to a follower that lacks what is compacted, then what follows`() {
        var core = core()
        let later = now + .seconds(10)
        /// The disk is instant.
        func step(_ event: Event) -> [Effect] {
            var effects = Effects()
            core.step(event, at: later, into: &effects)
            let done = effects.drain()
            guard case .persist(let request)? = done.last(where: \.isPersist) else { return done }
            return done + step(.persisted(through: request.token))
        }
        _ = step(.deadlinePassed)
        let vote = PreVoteReply(term: Term(6), isGranted: true)
        _ = step(.received(.preVoteReply(vote), from: ids[1]))
        _ = step(.receivedPromise(.voteGranted(VoteGranted(term: Term(6))), from: ids[1]))
        #expect(core.role == .leader)
        let rejection = AppendRejected(
            term: Term(6), rejected: LogIndex(12),
            hint: LogEnd(term: Term(2), index: LogIndex(6)), attempt: 1)
        let effects = step(.received(.appendRejected(rejection), from: ids[1]))
        #expect(core.leadership?.progress.first { $0.member == ids[1] }?.next == LogIndex(7))
        #expect(!effects.contains { if case .sendEntries = $0 { true } else { false } })
        #expect(effects.contains(.sendSnapshot(to: ids[1])))
        // Said once: whoever sends it knows when it has arrived.
        #expect(step(.deadlinePassed).allSatisfy { $0 != .sendSnapshot(to: ids[1]) })
        let last = LogEnd(term: Term(4), index: LogIndex(11))
        let next = step(.snapshotSent(ids[1], through: last)).compactMap { effect -> LogEnd? in
            guard case .sendEntries(let header, _, _) = effect else { return nil }
            return header.previous
        }
        #expect(next == [last])
    }
}

extension Effect {
    fileprivate var isPersist: Bool { if case .persist = self { true } else { false } }
}
