// SPDX-License-Identifier: Apache-2.0

import KVShipping
import SwiftRaftPlatform

/// What the threads share that archive one group, for as long as this node leads it.
final class GroupTask: Sendable {
    enum Activity: String, CaseIterable {
        case log = "write the log to"
        case snapshot = "write a snapshot to"
        case retention = "delete expired objects from"
        case verification = "verify"
        case check = "read from"
    }

    /// Times are monotonic, in milliseconds.
    struct State: Sendable {
        var isActive: Bool = true
        /// True once this node has found that the archive is its cluster's.
        var isOwner: Bool = false
        /// The newest segment that this node knows to be in the store.
        var tail: Segment?
        var progress: ArchiveProgress?
        /// The group's changes before this time can be restored.
        var restorableUntil: Int64 = SystemClock.monotonicMilliseconds
        /// When the task began, as long as no snapshot is known.
        var snapshotTime: Int64 = SystemClock.monotonicMilliseconds
        var needsSnapshot: Bool = false
        /// The gaps in this group, and for the directory those of the whole history.
        var gaps: (own: Int, history: Int) = (0, 0)
        var damagedObjects: Int = 0
        var nextVerification: Int64 = 0
        var errors: Int = 0
        var problems: [Activity: (text: String, loggedAt: Int64)] = [:]

        var isFailing: Bool { problems[.log] != nil || problems[.snapshot] != nil }
    }

    let source: GroupSource
    let schedule: ArchiveSchedule
    let state: Locked<State>

    init(_ source: GroupSource, _ schedule: ArchiveSchedule) {
        (self.source, self.schedule) = (source, schedule)
        state = Locked(
            State(
                nextVerification: SystemClock.monotonicMilliseconds
                    + min(60_000, schedule.verifyInterval)))
    }

    var isActive: Bool { state.withLock { $0.isActive } }

    /// nil until the group's archive has been read, and after the task has ended.
    var report: ArchiveProgress? {
        let now: Int64 = SystemClock.monotonicMilliseconds
        return state.withLock { state in
            guard state.isActive, var progress = state.progress else { return nil }
            (progress.lag, progress.isFailing) = (now - state.restorableUntil, state.isFailing)
            return progress
        }
    }

    func end() { state.withLock { $0.isActive = false } }

    func checkActive() throws {
        guard isActive else {
            throw ArchiveError.unavailable("this node no longer archives the group")
        }
    }

    func openFolder() throws -> GroupFolder {
        GroupFolder(
            store: try source.host.openStore(), history: source.history, group: source.group)
    }

    func log(_ message: String, isWarning: Bool = false, _ detail: (name: String, value: String)) {
        source.host.log(message, isWarning: isWarning, group: source.group, detail: detail)
    }

    /// Counts an error. A lasting one is logged every 30 seconds.
    func fail(_ activity: Activity, _ error: any Error) {
        let (now, text): (Int64, String) = (SystemClock.monotonicMilliseconds, "\(error)")
        let isLogged: Bool = state.withLock { state in
            guard state.isActive else { return false }
            let recent: Int64? = state.problems[activity].flatMap {
                now < $0.loggedAt + ($0.text == text ? 30_000 : 5000) ? $0.loggedAt : nil
            }
            state.errors += 1
            if recent == nil { state.problems[activity] = (text, now) }
            return recent == nil
        }
        if isLogged {
            log("cannot \(activity.rawValue) the archive", isWarning: true, ("error", text))
        }
    }

    func succeed(_ activity: Activity) {
        guard let problem = state.withLock({ $0.problems.removeValue(forKey: activity) }) else {
            return
        }
        log("can \(activity.rawValue) the archive again", ("last_error", problem.text))
    }
}
