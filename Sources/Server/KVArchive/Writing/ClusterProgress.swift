// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import Raft
import SwiftRaftPlatform

/// What a node knows about the archives of all groups, from the directory's `ArchiveBoard`. It is thread-safe.
final class ClusterProgress: Sendable {
    /// Times are monotonic, in milliseconds.
    private struct State: Sendable {
        /// nil unless the cluster is a primary whose nodes all report their progress.
        var history: History?
        var nextDescription: Int64 = 0
        var predatesBoard: Bool = false
        var summary: ArchiveSummary?
        /// The writes before this time can be restored.
        var confirmedUntil: Int64 = 0
        /// The newest order time that is known to be restorable.
        var restorableTime: Int64?
    }

    private let host: any ArchiveHost
    private let state: Locked<State> = Locked(State())

    init(_ host: any ArchiveHost) { self.host = host }

    var history: History? { state.withLock { $0.history } }
    var restorableTime: Int64? { state.withLock { $0.restorableTime } }

    /// True while the cluster runs a machine version without the board.
    var predatesBoard: Bool { state.withLock { $0.predatesBoard } }

    /// The age of the oldest write that may not be restorable. It rises while any group fails to report.
    var lag: Int64 {
        let now: Int64 = SystemClock.monotonicMilliseconds
        return state.withLock { $0.history == nil ? 0 : now - $0.confirmedUntil }
    }

    /// True while the groups are archiving a change, so that they should hear of each other sooner.
    var isBusy: Bool {
        lag < 5000
            && state.withLock {
                $0.summary.map { $0.lastChange >= $0.restorableUntil ?? 0 } ?? false
            }
    }

    /// - Returns: nil if the groups cannot hear of each other, so that each has to assume that the others change.
    func summary(of history: History) -> ArchiveSummary? {
        state.withLock { $0.history == history ? $0.summary : nil }
    }

    /// Takes the newest restorable time from the store, for as long as the groups' reports give none.
    func note(restorableTime time: Int64?) {
        state.withLock { if $0.summary?.restorableUntil == nil { $0.restorableTime = time } }
    }

    /// Sends the reports of this node's groups, and gets the summary of all.
    func exchange(_ tasks: [GroupTask]) throws {
        let now: Int64 = SystemClock.monotonicMilliseconds
        if now >= state.withLock({ $0.nextDescription }) { try refreshHistory(at: now) }
        guard let history, let leader = host.directoryLeader() else { return }
        let reports: [ArchiveProgress] = tasks.filter { $0.source.history == history }.compactMap(
            \.report)
        let request: ShipRequest = .read(
            cluster: history.cluster, group: .directory, node: leader,
            .archiveProgress(reports, epoch: history.epoch))
        let summary: ArchiveSummary = try GroupShipment(host.ask(request)).bytes.decoded()
        state.withLock { state in
            state.summary = summary
            state.restorableTime = summary.restorableUntil ?? state.restorableTime
            if let lag = summary.lag { state.confirmedUntil = now - lag }
        }
    }

    private func refreshHistory(at now: Int64) throws {
        let description: ClusterDescription = try host.describe()
        let predatesBoard: Bool =
            description.machineVersion < StoreFeature.release4Commands.version.rawValue
        let hasBoard: Bool = description.record.phase == .primary && !predatesBoard
        let history: History? = hasBoard ? host.ownHistory(in: description) : nil
        state.withLock { state in
            if state.history != history { state = State(history: history, confirmedUntil: now) }
            (state.nextDescription, state.predatesBoard) = (now + 1000, predatesBoard)
        }
    }
}
