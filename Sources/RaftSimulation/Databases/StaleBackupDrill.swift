// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Stops all hosts right after a write, starts one, and requires a backup with all that its stale reads show.
struct StaleBackupDrill {
    let cluster: SimulatedCluster<Durable<SimulatedDatabase>>
    let member: SimulatedMember

    private var group: SimulatedGroup { cluster.group }

    /// Runs the drill on a healed cluster. It leaves the other hosts stopped.
    func run(stoppingBy kind: CrashKind) {
        let write: [CallID] = cluster.propose([1 << 40], on: member.id)
        _ = cluster.run(within: .seconds(2)) { write.allSatisfy(hasEnded) }
        let primary: SimulatedGroup = cluster.world.primary
        for host in primary.members where host.isUp {
            primary.supervisor.takeDown(host, kind, for: nil)
        }
        _ = cluster.run(within: .seconds(10)) { !primary.members.contains(where: \.isUp) }
        let applied: LogIndex = cluster.appliedIndex(of: member.id)
        primary.supervisor.start(member.primary)
        _ = cluster.run(within: .seconds(5)) { member.isServing }

        var seen: (rows: [DatabaseRow], replayEnd: LogIndex?)?
        let read: CallID = cluster.read(.stale, on: member.id) {
            seen = ((try? $0.machine.rows) ?? [], $0.durableReplayEnd)
            return ""
        }
        _ = cluster.run(within: .seconds(5)) { hasEnded(read) }
        guard let seen else { return fail("the stale read is \(cluster.outcome(of: read))") }
        do throws(BackupError) {
            guard try takesSnapshot(replayEnd: seen.replayEnd) else {
                return fail("no snapshot after 5 s")
            }
            let rows: [DatabaseRow] = restoredRows()
            guard rows.starts(with: seen.rows) else {
                return fail("the backup has \(rows.count) of \(seen.rows.count) rows")
            }
            group.databases?.reach(.loneBackup)
        } catch {
            // A follower applies entries before it has synced them, so a crash can leave its log without them.
            let hasLog: Bool =
                group.databases?.checker.hasCommitted(applied, onDiskOf: member) == true
            if hasLog, seen.rows.contains(where: { $0.kind == .command }) {
                fail("\(error), with \(seen.rows.count) rows")
            }
        }
    }

    private func hasEnded(_ call: CallID) -> Bool { cluster.outcome(of: call) != .waiting }

    /// Waits for a snapshot as `RaftNode.snapshot(_:timeout:)` does.
    private func takesSnapshot(replayEnd: LogIndex?) throws(BackupError) -> Bool {
        var wait: SnapshotWait = SnapshotWait(replayEnd: replayEnd)
        for _ in 0..<500 where cluster.failure == nil {
            let status: NodeStatus = member.process.status(
                appliedIndex: member.thread?.schedule.summary.index ?? .zero, stateHash: nil,
                at: member.moment(group.now))
            switch try wait.next(after: status) {
            case .wait: break
            case .request: group.snapshots.startSnapshot(on: member)
            case .done: return true
            }
            cluster.run(for: .milliseconds(10))
        }
        return false
    }

    /// The rows in the member's newest snapshot.
    private func restoredRows() -> [DatabaseRow] {
        let copy: SimulatedDisk = member.disk.clone()
        copy.kill()
        let state: (any RestoredState)? =
            try? group.losses.recover(member, from: copy, inMemory: true)?.state?.restored
        guard let restored = state as? Restored<Durable<SimulatedDatabase>> else { return [] }
        let applier: Applier<Durable<SimulatedDatabase>> = restored.take()
        return (try? applier.machine.machine.rows) ?? []
    }

    private func fail(_ found: String) {
        group.fail(
            "a stale backup on a lone restarted member has what stale reads show",
            found: "on \(member.id): \(found); \(cluster.states)", expected: "a complete backup")
    }
}
