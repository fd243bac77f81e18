// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft
@testable import RaftSimulation

/// How leaders find out where their logs part from others.
@Suite struct `The judge of how leaders search` {
    private static let ids = (1...UInt64(3)).compactMap { MemberID($0) }

    /// A judge of a leader of term 3 with ten entries, of which its follower has five.
    private static func judge(_ docket: Docket) -> LogChecker {
        var judge = LogChecker(members: ids, docket: docket)
        for (member, count) in [(0, 10), (1, 5)] {
            for index in 1...UInt64(count) {
                let entry = LogEntry(
                    kind: .tick, group: .first, term: Term(1), index: LogIndex(index), time: .zero,
                    commandCount: 0, commands: [])
                let log = judge.ghosts[member].memory.log
                let mark = LogChecker.Mark(after: log[log.count - 1], entry)
                judge.ghosts[member].memory.log.append(mark)
                judge.ghosts[member].durable.log.append(mark)
            }
        }
        return judge
    }

    private static func asks(about previous: [UInt64]) -> String? {
        let docket = Docket()
        var judge = judge(docket)
        for index in previous {
            let progress = Progress(member: ids[1], next: LogIndex(index).next, now: .zero)
            _ = judge.checkSearch(progress, leader: 0, in: Term(3))
        }
        return docket.failure?.property
    }

    @Test func `a leader asks about its last entry, and then where the follower's log ends`() {
        #expect(Self.asks(about: [10, 5]) == nil)
    }

    @Test func `a leader does not go back beyond what the follower has`() {
        #expect(
            Self.asks(about: [10, 4])
                == "a leader sends again nothing that it could know to be there")
    }

    @Test func `a leader does not go back one by one`() {
        #expect(
            Self.asks(about: [10, 9, 8, 7, 6, 5])
                == "a leader finds where logs part with one question a term")
    }
}
