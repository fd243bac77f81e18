// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// Fills the disks of one group of a settled cluster, deletes three quarters of the data, and expects writes to resume.
final class FullDiskDrill {
    private let cluster: ShardedCluster
    private var lastError: String?

    /// Many times the size of a log segment, as in production.
    static var freeBytes: Int { 2 << 20 }

    init(cluster: ShardedCluster) { self.cluster = cluster }

    /// The group that stores the drill's keys.
    private var owner: GroupNumber { cluster.owner(of: ShardedWorkloads.tagSlots[0]) }

    func run() {
        let group: GroupNumber = owner
        let disks: [SimulatedDisk] = cluster.replicas(of: group).map(\.disk)
        let capacity: Int = (disks.map(\.usedBytes).max() ?? 0) + Self.freeBytes
        for disk in disks { disk.capacity = capacity }
        // Every command is much shorter than a log segment.
        let value: String = String(
            repeating: "x", count: min(cluster.profile.member.segmentBytes / 4, 8000))
        let limit: Int = capacity / value.utf8.count + 100
        var count: Int = 0
        // A refusal can also mean that the log has yet to be compacted.
        while count < limit, succeeds(["SET", key(count), value], withinSeconds: 2) { count += 1 }
        // An automatic rebalance may have moved the keys to disks without a limit.
        if count == limit, cluster.replicas(of: owner).contains(where: { $0.disk.capacity == nil })
        {
            return
        }
        cluster.scheduler.log("the disks of group \(group) are full after \(count) values")
        let isDeleted: Bool = stride(from: 0, through: count, by: 100).allSatisfy { first in
            succeeds(
                ["DEL"] + (first..<first + 100).filter { $0 % 4 != 3 }.map(key), withinSeconds: 10)
        }
        if count < limit, isDeleted, succeeds(["SET", key(0), value], withinSeconds: 20) {
            return cluster.findings.reach(.diskFreed)
        }
        guard !cluster.scheduler.isOver else { return }
        cluster.scheduler.fail(
            SimulationFailure(
                property: "writes resume after most data on a full disk is deleted",
                found:
                    "\(lastError ?? "no error"); \(disks.map(\.usedBytes)) of \(capacity) bytes are used after \(count) writes and a \(isDeleted ? "successful" : "failed") DEL",
                expected: "a successful write within 20 s"))
    }

    private func key(_ number: Int) -> String { "filler:\(number)\(ShardedWorkloads.tags[0])" }

    private func succeeds(_ command: [String], withinSeconds seconds: UInt64) -> Bool {
        let end: MonotonicTime = cluster.scheduler.now + .seconds(seconds)
        while cluster.scheduler.now < end, !cluster.scheduler.isOver {
            let connection: ClientConnection = cluster.connect(to: cluster.nodeIDs[0])
            defer { connection.close() }
            lastError =
                (cluster.call([command], on: connection).first ?? .error("TIMEOUT")).errorCode
            if lastError == nil { return true }
            cluster.scheduler.run(for: .milliseconds(200))
        }
        return false
    }
}
