// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine

/// Decides when a group logs a stamp and when it uploads a segment. It does no I/O.
///
/// A change can be restored once the archives of all groups have a later entry. So every group stamps and uploads until it
/// has passed the cluster's last change, and then rests. The directory keeps the upload interval, and a data group follows it.
struct UploadPacer {
    /// The group at one moment.
    struct Situation {
        /// Monotonic, in milliseconds. The other times are order times.
        var now: Int64
        /// nil if the other groups' progress is unknown.
        var cluster: ArchiveSummary?
        var isSharded: Bool
        /// The times of the newest entry that has been read, and of the newest in the store.
        var logged: Int64
        var archived: Int64?
        /// True if the next segment would have more than stamps.
        var hasNews: Bool
    }

    private let isDirectory: Bool
    private let schedule: ArchiveSchedule
    /// The order time that the archives of all groups have to pass for the sake of this one.
    private(set) var lastChange: Int64 = 0
    /// No earlier change of this group waits to become restorable; nil if none does.
    private(set) var oldestChange: Int64?
    /// The change that the directory's next segment has to cover, and when it was first due.
    private var goal: (time: Int64, since: Int64)?
    private var lastStamp: Int64 = .min / 2
    private var lastUpload: Int64 = .min / 2
    private var hurriesUntil: Int64 = 0

    /// A group stamps its clients' commands only for a minute after a receiver's stamp.
    private static var idleStampInterval: Int64 { 45_000 }

    init(_ group: GroupNumber, _ schedule: ArchiveSchedule) {
        (isDirectory, self.schedule) = (group == .directory, schedule)
    }

    mutating func noteChanges(_ times: ClosedRange<Int64>) {
        lastChange = max(lastChange, times.upperBound)
        oldestChange = min(oldestChange ?? .max, times.lowerBound)
    }

    /// Asks the other groups to pass an entry that is already in the store.
    mutating func noteArchived(_ time: Int64) { lastChange = max(lastChange, time) }

    mutating func noteRestorable(until time: Int64) {
        oldestChange = lastChange < time ? nil : oldestChange.map { max($0, time) }
    }

    mutating func noteUpload(at now: Int64) { (lastUpload, goal) = (now, nil) }

    /// Suspends the upload interval of all groups until a monotonic time.
    mutating func hurry(until time: Int64) { hurriesUntil = max(hurriesUntil, time) }

    func isUrgent(at now: Int64) -> Bool { now < hurriesUntil }

    /// Makes the groups of an idle cluster move on now and then. While one is behind, that shows in the store how long it has been.
    mutating func noteClock(_ time: Int64, in state: Situation) {
        guard isDirectory, state.isSharded, let archived = state.archived,
            let cluster = state.cluster
        else { return }
        let isBehind: Bool = cluster.lag ?? .max > schedule.uploadInterval + 10_000
        let period: Int64 = min(
            schedule.idleInterval, isBehind ? max(30_000, schedule.uploadInterval) : .max)
        if time - max(archived, lastChange) >= period { noteChanges(time...time) }
    }

    mutating func takeStamp(_ state: Situation) -> Bool {
        let pause: Int64 = state.logged <= neededTime(state) ? 250 : Self.idleStampInterval
        guard state.isSharded, state.now >= lastStamp + pause else { return false }
        lastStamp = state.now
        return true
    }

    func wantsUpload(_ state: Situation) -> Bool {
        guard let archived = state.archived, !state.hasNews else { return true }
        guard state.isSharded else { return false }
        return archived <= neededTime(state) && archived < state.logged
            || isDirectory && archived < state.cluster?.awaited ?? 0
    }

    /// A data group is always due, because it uploads only what the directory's archive has passed.
    mutating func isDue(_ state: Situation) -> Bool {
        guard wantsUpload(state) else { return false }
        guard isDirectory else { return true }
        var isUrgent: Bool = isUrgent(at: state.now)
        if state.isSharded, let cluster = state.cluster {
            // A data group that stamps after this segment would have to wait for the next.
            let (time, since): (Int64, Int64) = goal ?? (neededTime(state), state.now)
            goal = (time, since)
            guard cluster.logged > time || state.now >= since + 1000 || state.archived == nil else {
                return false
            }
            isUrgent = isUrgent || cluster.isUrgent
        } else if state.isSharded {
            isUrgent = true
        }
        let shortest: Int64 = min(schedule.uploadInterval, ArchiveSchedule.defaultUploadInterval)
        return state.now >= lastUpload + (isUrgent ? shortest : schedule.uploadInterval)
    }

    private func neededTime(_ state: Situation) -> Int64 {
        max(lastChange, state.cluster?.lastChange ?? .max)
    }
}
