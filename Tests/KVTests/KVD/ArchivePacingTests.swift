// SPDX-License-Identifier: Apache-2.0

import KVShipping
import Testing

@testable import KVArchive

@Suite struct ArchivePacingTests {
    private let schedule = ArchiveSchedule(
        retention: 86_400_000, snapshotInterval: 1, verifyInterval: 0, uploadInterval: 60_000)

    private func progress(_ group: UInt16, until: Int64, lastChange: Int64 = 0) -> ArchiveProgress {
        var progress = ArchiveProgress(group: group)
        (progress.restorable, progress.logged, progress.lastChange) = (0...until, until, lastChange)
        return progress
    }

    private func summary(_ reports: [ArchiveProgress]) -> ArchiveSummary {
        var board = ArchiveBoard()
        board.add(reports, epoch: 1, at: 0)
        return board.summary(of: reports.map(\.group), at: 0)
    }

    @Test func theGroupThatIsFurthestBehindDecidesTheRestorableTime() {
        var board = ArchiveBoard()
        board.add([progress(0, until: 90), progress(1, until: 50)], epoch: 1, at: 0)
        #expect(board.summary(of: [0, 1, 2], at: 0).lag == nil)
        board.add([progress(0, until: 95), progress(2, until: 92)], epoch: 1, at: 30_000)
        let summary: ArchiveSummary = board.summary(of: [0, 1, 2], at: 30_000)
        #expect(summary.restorableUntil == 50 && summary.lag == 30_000 && summary.slowest == 1)
    }

    @Test func aReportWithAnImpossibleTimeIsIgnored() {
        #expect(summary([progress(0, until: 1, lastChange: .max)]).restorableUntil == nil)
    }

    @Test func aGroupUploadsStampsOnlyUntilItHasPassedTheLastChange() {
        var pacer = UploadPacer(1, schedule)
        var state = UploadPacer.Situation(
            now: 0, cluster: summary([progress(2, until: 100, lastChange: 99)]), isSharded: true,
            logged: 150, archived: 100, hasNews: false)
        _ = pacer.takeStamp(state)
        state.now = 10_000
        #expect([pacer.takeStamp(state), pacer.isDue(state)] == [false, false])
        state.cluster?.lastChange = 200
        #expect([pacer.takeStamp(state), pacer.isDue(state)] == [true, true])
    }

    @Test func theDirectoryKeepsTheIntervalAndWaitsForTheOtherGroupsStamps() {
        var pacer = UploadPacer(0, schedule)
        var state = UploadPacer.Situation(
            now: 0, cluster: summary([progress(1, until: 100, lastChange: 200)]), isSharded: true,
            logged: 210, archived: 110, hasNews: false)
        var answers: [Bool] = [pacer.isDue(state)]
        state.cluster?.logged = 205
        answers.append(pacer.isDue(state))
        pacer.noteUpload(at: 0)
        for now: Int64 in [59_000, 60_000] {
            state.now = now
            answers.append(pacer.isDue(state))
        }
        #expect(answers == [false, true, false, true])
    }
}
