// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `Containment: what a member can prove` {
    private static let command = CommandPosition(index: LogIndex(10), offset: 1)

    /// The history after runs that end in these ways. A run without a horizon obtains the read index 20.
    private func history(_ runs: (RunEnd.Kind, atCommand: Bool, applied: UInt64)...) -> CrashHistory
    {
        var history = CrashHistory(isNewMember: true)
        for (kind, atCommand, applied) in runs {
            var end = RunEnd()
            (end.kind, end.position) = (kind, atCommand ? Self.command : nil)
            (end.horizon, end.applied) = (history.horizon ?? LogIndex(20), LogIndex(applied))
            history.record(end)
        }
        return history
    }

    private let trap = (RunEnd.Kind.trapped, atCommand: true, applied: UInt64(9))

    @Test func `the second death at a command halts the member`() {
        #expect(history(trap).suspects.map(\.halts) == [false])
        #expect(history(trap, trap).suspects.map(\.halts) == [true])
        #expect(history(trap, trap).suspects.map(\.neverCompleted) == [true])
    }

    @Test func `an earlier run that applied the entry, or may have, rules out the proof`() {
        for earlier in [(RunEnd.Kind.stopped, UInt64(10)), (.killed, 0), (.interrupted, 9)] {
            let run = (earlier.0, atCommand: false, applied: earlier.1)
            #expect(history(run, trap, trap).suspects.map(\.neverCompleted) == [false])
            #expect(history(trap, run, trap, trap).suspects.map(\.neverCompleted) == [false])
        }
        var rolledBack = history(trap, trap)
        rolledBack.recordUnknownRuns()
        #expect(rolledBack.suspects.map(\.neverCompleted) == [false])
    }

    @Test func `another group's crash is not counted`() {
        #expect(history((.interrupted, true, 9), (.idle, true, 9)).suspects.isEmpty)
    }

    @Test func `restarting a halted member allows one more try, and keeps the proof`() {
        for kind in [RunEnd.Kind.stopped, .killed] {
            #expect(history(trap, trap, (kind, false, 9)).suspects.map(\.mayRetry) == [true])
            let again = history(trap, trap, (kind, false, 9), trap).suspects
            #expect(again.map { [$0.mayRetry, $0.neverCompleted] } == [[false, true]])
        }
    }

    @Test func `after a trap outside an entry's commands, watchers do not see that entry`() {
        var (history, end) = (CrashHistory(isNewMember: true), RunEnd())
        (end.kind, end.position, end.applied) = (
            .trapped, CommandPosition(endOf: LogIndex(7)), LogIndex(7)
        )
        history.record(end)
        var gate = ApplyGate(decisions: SkipDecisions(), suspects: history.suspects, skipped: [])
        #expect(gate.precautions(for: LogIndex(7), commit: LogIndex(9))?.isUnwatched == true)
        #expect(gate.precautions(for: LogIndex(8), commit: LogIndex(9)) == nil)
    }

    @Test func `a member that traps while it names the command leaves it alone`() {
        #expect(history(trap, trap).suspects.map(\.isUntouchable) == [false])
        #expect(history(trap, trap, trap).suspects.map(\.isUntouchable) == [true])
    }
}
