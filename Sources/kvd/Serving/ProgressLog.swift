// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// Logs what a member is doing while it cannot serve: loading its data, catching up, or waiting for a majority.
///
/// Confined to the loop. It takes no turns while the member serves and knows a leader.
final class ProgressLog: TurnTaker, @unchecked Sendable {
    /// Asks the node for its status.
    typealias Inquiry = (@escaping @Sendable (NodeStatus) -> Void) -> Void

    private enum Stage: Equatable {
        case loading
        /// The node itself logs whom it waits for. It loads again if the cluster starts from a backup.
        case bootstrapping(bytesRead: Int)
        case catchingUp
        case ready
    }

    private let loop: EventLoop
    private let files: POSIXFileSystem
    private let hasConnection: (MemberID) -> Bool
    private let inquire: Inquiry
    private let write: (Log.Level, LogRecord) -> Void
    private var stage = Stage.loading
    private var hasLeader = false
    /// When the current wait began.
    private var since: UInt64
    /// nil while it takes no turns.
    private var nextLook: UInt64?
    /// What the latest line was about, and when it was written.
    private var latest: (topic: String, time: UInt64)?

    private static let second: UInt64 = 1_000_000_000

    init(
        _ files: POSIXFileSystem, loop: EventLoop, hasConnection: @escaping (MemberID) -> Bool,
        inquire: @escaping Inquiry,
        write: @escaping (Log.Level, LogRecord) -> Void
    ) {
        self.files = files
        self.hasConnection = hasConnection
        self.loop = loop
        self.inquire = inquire
        self.write = write
        loop.refreshNow()
        since = loop.now
        updateTurns()
    }

    func stop() { if nextLook.take() != nil { loop.remove(self) } }

    /// Follows the node's events.
    func note(_ event: NodeEvent) {
        if case .waitingForMembers = event { stage = .bootstrapping(bytesRead: files.bytesRead) }
        if case .recovered = event { (stage, since) = (.catchingUp, loop.now) }
        if case .ready = event { stage = .ready }
        if case .roleChanged(let state) = event, hasLeader != (state.leader != nil) {
            (hasLeader, since) = (state.leader != nil, loop.now)
        }
        updateTurns()
    }

    private func updateTurns() {
        let isNeeded = stage != .ready || !hasLeader
        guard isNeeded != (nextLook != nil) else { return }
        nextLook = isNeeded ? loop.now + Self.second / 2 : nil
        latest = nil
        if isNeeded { loop.add(self, phase: .flush) } else { loop.remove(self) }
    }

    func turn(now: UInt64) -> Turn {
        guard let due = nextLook, now >= due else { return Turn(deadline: nextLook) }
        nextLook = now + Self.second / 2
        switch stage {
        case .loading:
            report(
                "loading", every: 5, .info,
                LogRecord(
                    "loading data from disk",
                    [
                        "read_bytes": files.bytesRead, "memory_bytes": ProcessMemory.residentBytes,
                        "elapsed_s": elapsedSeconds,
                    ]))
        case .bootstrapping(let bytesRead):
            if files.bytesRead > bytesRead + (1 << 20) { (stage, since) = (.loading, now) }
        case .catchingUp, .ready: inquire { [self] in report($0) }
        }
        return Turn(deadline: nextLook)
    }

    private var elapsedSeconds: UInt64 { (loop.now - since) / Self.second }

    private func report(_ status: NodeStatus) {
        // A halt has its own log lines.
        if status.halt != nil, status.leader != nil { return }
        // An election takes less than a second. Without members, the node has logged that it waits for a snapshot.
        guard nextLook != nil, elapsedSeconds >= 1, let members = status.configuration?.members
        else { return }
        if status.appliedIndex < status.commitIndex || status.leader != nil {
            let record = LogRecord(
                status.leader == nil ? "replaying the log" : "catching up with the leader",
                [
                    "applied_index": status.appliedIndex, "commit_index": status.commitIndex,
                    "leader": status.leader, "elapsed_s": elapsedSeconds,
                ])
            return report("applying", every: 5, .info, record)
        }
        let missing = members.filter {
            status.voters.contains($0.id) && $0.id != status.member
                && !hasConnection($0.id)
        }
        let unreachable = LogRecord.list(missing.map { "\($0.id)=\($0.address)" })
        let needed = status.voters.count / 2 + 1
        let record = LogRecord(
            status.voters.count - missing.count < needed
                ? "waiting for a majority; start the unreachable members or check the network"
                : "waiting for a leader to be elected",
            [
                "voters": LogRecord.list(status.voters), "needed": needed,
                "unreachable": missing.isEmpty ? nil : unreachable, "elapsed_s": elapsedSeconds,
            ])
        // Members that are started one after the other wait for a few seconds, which is normal.
        let level: Log.Level = elapsedSeconds < 10 ? .info : .warning
        report("\(level) \(unreachable)", every: 60, level, record)
    }

    /// Writes a line if its topic is new, or if the same topic was last logged that long ago.
    private func report(
        _ topic: String, every seconds: UInt64, _ level: Log.Level, _ record: LogRecord
    ) {
        if let latest, latest.topic == topic, loop.now - latest.time < seconds * Self.second {
            return
        }
        latest = (topic, loop.now)
        write(level, record)
    }
}
